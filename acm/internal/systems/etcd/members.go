package etcd

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/lag"
	"assent.dev/assent/acm/internal/systems/common/match"
)

// cluster combines the answers of one collection.
type cluster struct {
	answers map[string]*answer
	// leader is the answer of the member that leads; nil if there is none.
	leader *answer
	// registered is the member list, by ID; nil if no member returned one.
	registered map[uint64]*pb.Member
	// podOf has the pod of each member ID.
	podOf   map[uint64]string
	corrupt map[uint64]bool
	// goal is the leader's index of some seconds ago. It is set if leader is.
	goal lag.Goal[uint64]
}

// buildFacts converts the answers to facts.
func (c *Collector) buildFacts(pods *facts.Table[facts.Pod], answers map[string]*answer, now time.Time) *facts.Facts {
	c.dropMixedClusters(answers)
	k := &cluster{answers: answers, leader: leaderOf(answers), corrupt: corruptIn(answers)}
	k.chooseMemberList()
	k.matchPods(c.known, pods)
	c.indexes.Begin(now)
	if k.leader != nil { // the index goes on from one leader to the next
		clusterID := strconv.FormatUint(k.leader.status.GetHeader().GetClusterId(), 16)
		k.goal = c.indexes.Goal(clusterID, k.leader.status.GetRaftIndex())
	}
	f := &facts.Facts{Replace: true, Members: map[string]*facts.Member{}, Raw: k.rawFacts()}
	for pod, a := range answers {
		f.Members[pod] = k.buildMember(a)
		if c.mixed[pod] && k.registered != nil && k.registered[k.idOf(pod)] == nil {
			f.Members[pod].Voter = nil
			f.Members[pod].Unknown["voter"] = match.OtherCluster
		}
	}
	for id, m := range k.registered {
		if k.podOf[id] == "" && !isUnstartedLearner(m) {
			f.Members[k.rowName(id, m)] = podlessMember(m)
		}
	}
	f.Election = c.observeElection(k, decision.Unix(now))
	c.conditions.setConditions(f, k, c.hasLoggedIn.Load(), now)
	f.WarmingUp = c.indexes.WarmingUp()
	return f
}

// dropMixedClusters discards all answers when they come from different clusters. A member may have begun a new cluster,
// or a foreign pod may have a deleted pod's address. It also updates c.mixed, the pods that have answered beside another cluster.
func (c *Collector) dropMixedClusters(answers map[string]*answer) {
	several := match.HasSeveralClusters(answers, func(a *answer) string {
		if a.status == nil {
			return ""
		}
		return strconv.FormatUint(a.status.GetHeader().GetClusterId(), 16)
	})
	answered := map[string]bool{}
	for pod, a := range answers {
		answered[pod] = a.status != nil
		if several && answered[pod] {
			a.status = nil
			a.members = nil
			a.failure = match.SeveralClusters
		}
	}
	c.mixed.Observe(answered, several)
}

// leaderOf returns the member that reports itself as leader at the highest term of all answers, or nil.
func leaderOf(answers map[string]*answer) *answer {
	var leader *answer
	var term uint64
	for _, a := range answers {
		if a.status == nil {
			continue
		}
		term = max(term, a.status.RaftTerm)
		if a.reportsLeadership() && (leader == nil || a.status.RaftTerm > leader.status.RaftTerm) {
			leader = a
		}
	}
	if leader == nil || leader.status.RaftTerm < term {
		return nil
	}
	return leader
}

// memberID returns the ID of the member that has answered, or 0 without an answer.
func (a *answer) memberID() uint64 {
	if a.status == nil {
		return 0
	}
	return a.status.GetHeader().GetMemberId()
}

func (a *answer) reportsLeadership() bool {
	return a.memberID() != 0 && a.status.GetLeader() == a.memberID()
}

// chooseMemberList sets k.registered to the leader's member list, or else to that of the member that has applied most.
func (k *cluster) chooseMemberList() {
	source := k.leader
	if source == nil || source.members == nil {
		source = nil
		for _, a := range k.answers {
			if a.status == nil || a.members == nil {
				continue
			}
			if source == nil || a.status.RaftAppliedIndex > source.status.RaftAppliedIndex {
				source = a
			}
		}
	}
	if source == nil {
		return
	}
	k.registered = map[uint64]*pb.Member{}
	for _, m := range source.members.Members {
		k.registered[m.GetID()] = m
	}
}

// matchPods finds the pods of the members: by their answers, then by name, then by peer URL.
func (k *cluster) matchPods(known map[string]uint64, pods *facts.Table[facts.Pod]) {
	k.podOf = match.ByAnswer(known, k.answers, (*answer).memberID)
	// A silent pod whose member was removed may have been announced as a new member.
	maps.DeleteFunc(k.podOf, func(id uint64, pod string) bool { return k.registered[id] == nil && k.answers[pod].status == nil })
	match.ByAddress(k.podOf, pods, k.registered, func(id uint64) []string { return []string{k.registered[id].GetName()} })
	match.ByAddress(k.podOf, pods, k.registered, func(id uint64) []string { return k.registered[id].GetPeerURLs() })
}

// idOf returns the ID of the pod's member, or 0 if it has none.
func (k *cluster) idOf(pod string) uint64 {
	for id, p := range k.podOf {
		if p == pod {
			return id
		}
	}
	return 0
}

// rowName names a registered member that has no pod.
func (k *cluster) rowName(id uint64, m *pb.Member) string {
	name := m.GetName()
	if name == "" {
		return fmt.Sprintf("member-%x", id)
	}
	if k.answers[name] != nil {
		return fmt.Sprintf("%s@%x", name, id)
	}
	return name
}

// isUnstartedLearner reports whether the member is a learner that has never run. It has no vote and no data, so it does not count as down.
func isUnstartedLearner(m *pb.Member) bool { return m.GetIsLearner() && len(m.GetClientURLs()) == 0 }

// podlessMember returns the row of a registered member that no pod runs. It counts as down.
func podlessMember(m *pb.Member) *facts.Member {
	role := facts.Role("")
	if m.GetIsLearner() {
		role = facts.RoleLearner
	}
	return &facts.Member{
		Role: role, Voter: new(!m.GetIsLearner()), Healthy: new(false), CaughtUp: new(false),
		Unknown: map[string]string{"lag": "no pod runs this member"},
	}
}

// buildMember returns the row of one pod.
func (k *cluster) buildMember(a *answer) *facts.Member {
	m := &facts.Member{Unknown: map[string]string{}}
	k.setVoter(m, a)
	if a.status != nil {
		k.setStatus(m, a)
	} else {
		ask.Answer[answer]{Refused: a.refused, Failure: a.failure}.FillUnanswered(m, "role", "lag")
	}
	return m
}

// setVoter sets whether the pod's member votes: by the member list, or without one by the member's own status.
func (k *cluster) setVoter(m *facts.Member, a *answer) {
	registered := k.registered[k.idOf(a.pod)]
	switch {
	case registered != nil:
		m.Voter = new(!registered.GetIsLearner())
	case k.registered != nil:
		m.Voter = new(false)
	case a.status != nil:
		m.Voter = new(!a.status.GetIsLearner())
	default:
		m.Unknown["voter"] = "no member returned the member list"
	}
}

// followsLeader reports whether a member that has answered names the leader, or there is none.
// A member that is cut off still answers, and has no lag while nobody writes.
func (k *cluster) followsLeader(a *answer) bool {
	return k.leader == nil || a.status.GetLeader() == k.leader.memberID()
}

// setStatus sets the health, role and lag of a member that has answered.
func (k *cluster) setStatus(m *facts.Member, a *answer) {
	follows := k.followsLeader(a)
	m.History = []string{strconv.FormatUint(a.status.GetHeader().GetClusterId(), 16)}
	m.Healthy = new(follows && !k.corrupt[a.memberID()])
	if k.corrupt[a.memberID()] {
		m.DiskError = "etcd has raised the alarm CORRUPT"
	}
	switch {
	case a.status.GetIsLearner():
		m.Role = facts.RoleLearner
	case a == k.leader:
		m.Role = facts.RoleLeader
	default:
		m.Role = facts.RoleFollower
	}
	if k.leader == nil {
		m.SetUnknown("there is no leader to compare with", "lag", "caught_up")
		return
	}
	entries := max(0, float64(k.leader.status.GetRaftIndex())-float64(a.status.GetRaftAppliedIndex()))
	m.Lag = &entries
	reached := entries == 0 || a.status.GetRaftAppliedIndex() >= k.goal.Position
	m.CaughtUp = new(follows && k.goal.CaughtUp(reached, entries <= usualLag))
}

var corruptPattern = regexp.MustCompile(`memberID:(\d+)\s+alarm:CORRUPT`)

// corruptIn returns the members for which any member reports the alarm CORRUPT. A member with the alarm NOSPACE is healthy:
// it votes and has all data.
func corruptIn(answers map[string]*answer) map[uint64]bool {
	corrupt := map[uint64]bool{}
	for _, a := range answers {
		for _, text := range a.status.GetErrors() {
			for _, found := range corruptPattern.FindAllStringSubmatch(text, -1) {
				id, err := strconv.ParseUint(found[1], 10, 64)
				if err == nil {
					corrupt[id] = true
				}
			}
		}
	}
	return corrupt
}

// rawFacts returns each member's status and the cluster's member list, for a bundle's own rules. The list is absent if no member
// returned one.
func (k *cluster) rawFacts() map[string]any {
	members := map[string]any{}
	for pod, a := range k.answers {
		if a.status == nil {
			continue
		}
		members[pod] = map[string]any{
			"version": a.status.GetVersion(), "db_size": float64(a.status.GetDbSize()), "raft_term": float64(a.status.GetRaftTerm()),
			"errors": ask.List(a.status.GetErrors()),
		}
	}
	raw := map[string]any{"members": members}
	if k.registered != nil {
		raw["registered"] = k.rawMemberList()
	}
	return raw
}

// rawMemberList returns the member list, sorted by ID.
func (k *cluster) rawMemberList() []any {
	list := make([]any, 0, len(k.registered))
	for _, id := range slices.Sorted(maps.Keys(k.registered)) {
		m := k.registered[id]
		row := map[string]any{
			"id": strconv.FormatUint(id, 16), "name": m.GetName(), "peer_urls": ask.List(m.GetPeerURLs()), "learner": m.GetIsLearner(),
			"started": len(m.GetClientURLs()) > 0,
		}
		if pod := k.podOf[id]; pod != "" {
			row["pod"] = pod
		}
		list = append(list, row)
	}
	return list
}
