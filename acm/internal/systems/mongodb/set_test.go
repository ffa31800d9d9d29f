package mongodb

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	ct "assent.dev/assent/acm/internal/systems/common/collecttest"
	"assent.dev/assent/acm/internal/systems/mongodb/client"
)

const network = "127.0.73"

// The answers in testdata are those of real servers: see real_test.go.
var replay = ct.Replay[member]{Kind: Kind(""), Network: network, Recordings: ct.Recordings{
	Random: regexp.MustCompile(`-[[:xdigit:]]{8}$`), Exact: []string{"health", "votes", "priority", "write_majority"}, NonZero: []string{"term", "version"},
}}

type answers = map[string]ask.Answer[member]

func TestTheFactsThatTheBundleEvaluates(t *testing.T) {
	replay.ForBundle(t, "mongodb", func(m *facts.Member) bool { return ct.Is(m.Healthy) && m.Role != facts.RoleLearner })
}

// configured is the primary's entry for a pod. The agents have added the members in any order.
func configured(a answers, pod string) *client.Configured {
	for i, m := range a["db-0"].Value.Config.Members {
		if m.Host == a[pod].Value.Own().Host {
			return &a["db-0"].Value.Config.Members[i]
		}
	}
	return nil
}

func TestAPrimaryWithoutAMajorityLeadsNothing(t *testing.T) {
	f := replay.Facts(t, "primary_alone", func(a answers) { require.Equal(t, client.Primary, a["db-0"].Value.State) })
	require.Equal(t, &facts.Election{Since: f.Election.Since}, f.Election)
	require.True(t, ct.Is(f.Members["db-1"].Voter), "a member that is down is found by its address")
}

func TestAPrimaryOfAnEarlierTermIsNotBelieved(t *testing.T) {
	require.Empty(t, ct.Leader(replay.Facts(t, "steady", func(a answers) { a["db-1"].Value.Term++ })))
}

func TestASecondaryMayBeFarBehind(t *testing.T) {
	require.Greater(t, *replay.Facts(t, "behind", nil).Members["db-1"].Lag, 10.0)
	delayed := replay.Facts(t, "behind", func(a answers) { configured(a, "db-1").Delay = 3600 })
	require.Zero(t, *delayed.Members["db-1"].Lag)
	require.Equal(t, []string{"db-0", "db-2"}, delayed.Shards["data"].InSync)
	require.Equal(t, []string{"db-0", "db-2"}, delayed.Shards["data"].Replicas, "or it would be left alone for a day, to catch up")
}

func TestAMemberInItsInitialSyncIsWellAndHasNothing(t *testing.T) {
	m := replay.Facts(t, "initial_sync", nil).Members["db-3"]
	require.True(t, ct.Is(m.Healthy) && ct.IsNot(m.CaughtUp) && m.Lag == nil, "%+v", m)
}

func TestARemovedServerAnswersWithAnErrorAndIsWell(t *testing.T) {
	f := replay.Facts(t, "removed", nil)
	require.True(t, ct.Is(f.Members["db-3"].Healthy) && ct.IsNot(f.Members["db-3"].Voter))
	require.NotContains(t, ct.Raw(f, "hosts"), "db-3")
}

func TestAnIdleDumpAndALockAreBackups(t *testing.T) {
	require.Equal(t, map[string]any{"db-1": "fsyncLock", "db-2": "mongodump"}, ct.Raw(replay.Facts(t, "backups", nil), "backups"))
}

func TestAMemberWithoutAPodVotesByThePrimarysWord(t *testing.T) {
	m := replay.Facts(t, "steady", func(a answers) { delete(a, "db-2") }).Members[network+".3:27017"]
	require.True(t, ct.Is(m.Voter) && ct.Is(m.Healthy), "%+v", m)
}

func TestAnArbiterVotesWithoutDataOrLogin(t *testing.T) {
	f := replay.Facts(t, "steady", func(a answers) {
		configured(a, "db-2").Arbiter = true
		a["db-2"] = ask.Answer[member]{Failure: "Authentication failed"}
	})
	require.Equal(t, facts.RoleArbiter, f.Members["db-2"].Role)
	require.Equal(t, &facts.Shard{Leader: "db-0", Replicas: []string{"db-0", "db-1"}, InSync: []string{"db-0", "db-1"}, MinInSync: 2}, f.Shards["data"])
}

func TestASecondaryWithoutAPriorityCannotTakeOver(t *testing.T) {
	f := replay.Facts(t, "steady", func(a answers) { configured(a, "db-1").Priority = 0 })
	require.Equal(t, map[string]any{"data": map[string]any{"voters": []any{"db-0", "db-1", "db-2"}, "candidates": []any{"db-2"}}}, ct.Raw(f, "sets"))
}

func TestEachOfTwoReplicaSetsOfOneNameIsJudgedByItself(t *testing.T) {
	f := replay.Facts(t, "two_sets", nil)
	require.Equal(t, map[facts.Role]int{facts.RoleLeader: 2, facts.RoleFollower: 2}, ct.Roles(f))
	require.Len(t, ct.Raw(f, "hosts"), 4)
	require.Len(t, f.Shards, 2)

	for _, primary := range []string{"db-0", "db-2"} {
		f = replay.Facts(t, "two_sets", func(a answers) { a[primary] = ask.Answer[member]{Refused: "nothing listens"} })
		require.Empty(t, ct.Leader(f))
		require.Nil(t, f.Shards)
		require.Equal(t, 4, ct.Voters(f))
	}
}

func TestTheMembersOfASetThatHasFallenSilentAreNotRemoved(t *testing.T) {
	var a answers
	replay.Read(t, "two_sets", &a)
	all, pods := &replicaSets{hosts: map[string]string{}}, ct.PodsOf(a)
	all.buildFacts(pods, a, 1)
	a["db-2"], a["db-3"] = ask.Answer[member]{Refused: "nothing listens"}, ask.Answer[member]{Failure: "no answer"}
	for now := range 2 {
		f := all.buildFacts(pods, a, float64(2+now))
		require.Nil(t, ct.Raw(f, "hosts"))
		require.Nil(t, f.Election)
	}
	delete(a, "db-2")
	delete(a, "db-3")
	require.Equal(t, &facts.Election{Leader: "db-0", Since: 1}, all.buildFacts(ct.PodsOf(a), a, 4).Election, "until its pods are gone")
}
