package etcd

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/collectorapi"
	ct "assent.dev/assent/acm/internal/systems/common/collecttest"
)

const network = "127.0.66"

// responses are a member's, as they are recorded.
type responses struct {
	Status  *pb.StatusResponse
	Members *pb.MemberListResponse
}

// The answers in testdata are those of real members: see real_test.go.
var replay = ct.Replay[responses]{
	// The leader sets the storage version some time after it is elected.
	Recordings: ct.Recordings{Ignored: []string{"storageVersion"}},
	Network:    network,
	Kind: func(a decision.ApplicationRef, settings map[string]any) collectorapi.Collector {
		c := Kind("")(a, settings).(*Collector)
		return &ask.Each[responses]{
			Query: func(ctx context.Context, p *facts.Pod) (*responses, error) {
				a, err := c.queryMember(ctx, p)
				if err != nil {
					return nil, err
				}
				return &responses{a.status, a.members}, nil
			},
			Facts: func(s *facts.Snapshot, recorded map[string]ask.Answer[responses], now time.Time) *facts.Facts {
				answers := map[string]*answer{}
				for pod, a := range recorded {
					answers[pod] = &answer{pod: pod, refused: a.Refused, failure: a.Failure}
					if a.Value != nil {
						answers[pod].status, answers[pod].members = a.Value.Status, a.Value.Members
					}
				}
				return c.buildFacts(s.Pods(), answers, now)
			},
			Free: c.Close,
		}
	},
}

func TestRecordedAnswers(t *testing.T) {
	t.Run("all follow one leader", func(t *testing.T) {
		f := replay.Facts(t, "steady", nil)
		require.Equal(t, map[facts.Role]int{facts.RoleLeader: 1, facts.RoleFollower: 2}, ct.Roles(f))
		require.Equal(t, facts.RoleLeader, f.Members[ct.Leader(f)].Role)
		require.Equal(t, []int{3, 3, 3}, []int{ct.Healthy(f), ct.CaughtUp(f), ct.Voters(f)})
		require.Len(t, f.Members["etcd-0"].History, 1)
		require.NotEqual(t, "0", f.Members["etcd-0"].History[0])
		require.Equal(t, f.Members["etcd-0"].History, f.Members["etcd-1"].History)
	})
	t.Run("a killed member is a voter that is down", func(t *testing.T) {
		f := replay.Facts(t, "one_killed", nil)
		require.NotEmpty(t, ct.Leader(f))
		require.Equal(t, []int{2, 2, 3}, []int{ct.Healthy(f), ct.CaughtUp(f), ct.Voters(f)})
	})
	t.Run("a learner does not vote", func(t *testing.T) {
		f := replay.Facts(t, "learner", nil)
		require.Equal(t, facts.RoleLearner, f.Members["etcd-3"].Role)
		require.Equal(t, []int{4, 3}, []int{ct.Healthy(f), ct.Voters(f)})
	})
	t.Run("without a majority there is no leader and no election", func(t *testing.T) {
		f := replay.Facts(t, "no_majority", nil)
		require.Equal(t, &facts.Election{Since: ct.ReplayedAt}, f.Election)
		require.Contains(t, f.Members["etcd-0"].Unknown["caught_up"], "no leader")
	})
}
