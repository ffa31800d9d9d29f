package etcd

import (
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"assent.dev/assent/acm/internal/model/facts"
)

// Whatever a member answers becomes facts that can be written down, and never makes a member healthy that did not answer.
func FuzzAnswer(f *testing.F) {
	f.Add(uint64(2), uint64(1), uint64(5), uint64(100), uint64(90), "", "pod-1", "http://pod-1.etcd.default.svc:2380", false)
	f.Add(uint64(0), uint64(0), uint64(0), uint64(0), uint64(0), "memberID:2 alarm:NOSPACE", "", "%", true)
	f.Add(uint64(1), uint64(1), ^uint64(0), ^uint64(0), uint64(1), "memberID:99999999999999999999 alarm:CORRUPT", "pod-2", "http://[::1", false)
	f.Fuzz(func(t *testing.T, id, leader, term, committed, applied uint64, failure, name, peer string, learner bool) {
		list := registered("pod-0")
		list.Members = append(list.Members, &pb.Member{ID: id, Name: name, PeerURLs: []string{peer}, IsLearner: learner})
		odd := &answer{pod: "pod-1", members: list, status: &pb.StatusResponse{
			Header: &pb.ResponseHeader{MemberId: id}, Leader: leader, RaftTerm: term, RaftIndex: committed, RaftAppliedIndex: applied,
			Errors: []string{failure}, IsLearner: learner,
		}}
		c := collector()
		for now := range int64(2) {
			found := factsOf(c, now, says(0, 1, 5, 1000, 1000, registered("pod-0")), odd, silent(2), gone(3))
			require.Nil(t, found.Members["pod-2"].Healthy)
			require.False(t, *found.Members["pod-3"].Healthy)
			leaders := 0
			for pod, m := range found.Members {
				require.False(t, m.Lag != nil && *m.Lag < 0, pod)
				if m.Role == facts.RoleLeader {
					leaders++
				}
			}
			require.LessOrEqual(t, leaders, 1)
			s := facts.NewStore(nil).Apply(facts.Changes{Reports: []facts.Report{{Collector: "etcd", OK: true, Facts: found}}})
			text, err := s.MarshalJSON()
			require.NoError(t, err)
			_, err = facts.FromJSON(text)
			require.NoError(t, err)
		}
	})
}
