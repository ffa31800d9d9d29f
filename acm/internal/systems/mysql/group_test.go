package mysql

import (
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	ct "assent.dev/assent/acm/internal/systems/common/collecttest"
	"assent.dev/assent/acm/internal/systems/common/match"
	"assent.dev/assent/acm/internal/systems/mysql/client"
)

const network = "127.0.71"

// The answers in testdata are those of real servers: see real_test.go.
var replay = ct.Replay[client.State]{Kind: Kind(""), Network: network, Recordings: ct.Recordings{
	Exact: []string{"server_id"},
	// After the comma come the transactions that a member has received, if it has any yet. A member is in the
	// state ERROR only until its agent takes it OFFLINE.
	Random: regexp.MustCompile(`,$|^(ERROR|OFFLINE)$`),
}}

type answers = map[string]ask.Answer[client.State]

func TestTheFactsThatTheBundleEvaluates(t *testing.T) {
	replay.ForBundle(t, "mysql", func(m *facts.Member) bool { return ct.Is(m.CaughtUp) })
}

func TestAnOnlineMemberMayHaveALongQueue(t *testing.T) {
	require.GreaterOrEqual(t, *replay.Facts(t, "queue", nil).Members["db-2"].Lag, 20.0)
}

func TestARecoveringMemberVotesAndIsNotCaughtUp(t *testing.T) {
	m := replay.Facts(t, "recovering", nil).Members["db-2"]
	require.True(t, ct.Is(m.Healthy) && ct.Is(m.Voter) && ct.IsNot(m.CaughtUp), "%+v", m)
}

func TestAPrimaryWithoutAMajorityLeadsNothing(t *testing.T) {
	f := replay.Facts(t, "no_majority", func(a answers) { require.True(t, a["db-0"].Value.Own().Primary) })
	require.Equal(t, &facts.Election{Since: f.Election.Since}, f.Election)
	require.Zero(t, ct.Healthy(f))
	require.Equal(t, []any{"db-0"}, ct.Raw(f, "group"), "nobody may begin another group yet")
}

// alone makes the pods a group of their own, whose primary is the first of them.
func alone(a answers, pods ...string) {
	var members []client.Member
	for i, pod := range pods {
		members = append(members, client.Member{UUID: a[pod].Value.UUID, State: client.Online, Primary: i == 0})
	}
	for _, pod := range pods {
		a[pod].Value.Members = members
	}
}

func TestAnExpelledPrimaryIsNotBelieved(t *testing.T) {
	f := replay.Facts(t, "steady", func(a answers) { alone(a, "db-1", "db-2") })
	require.Equal(t, "db-1", ct.Leader(f))
	require.True(t, ct.IsNot(f.Members["db-0"].Healthy))
	require.Equal(t, false, ct.Raw(f, "split"))
}

func TestTwoGroupsAreSeen(t *testing.T) {
	f := replay.Facts(t, "steady", func(a answers) {
		alone(a, "db-0")
		alone(a, "db-1", "db-2")
	})
	require.Equal(t, true, ct.Raw(f, "split"))
}

func TestTheFirstMemberHasEveryTransactionAndNotOnlyTheMost(t *testing.T) {
	require.Equal(t, "db-0", ct.Raw(replay.Facts(t, "outage", nil), "first"), "of two equal ones the lower server_id")
	const errant = ",bbbbbbbb-bbbb-bbbb-bbbb-bbbbbbbbbbbb:1-1000"
	require.Equal(t, "db-1", ct.Raw(replay.Facts(t, "outage", func(a answers) { a["db-1"].Value.Transactions += errant }), "first"))
	require.Nil(t, ct.Raw(replay.Facts(t, "outage", func(a answers) { a["db-2"].Value.Transactions += errant }), "first"))
}

// watch gives one collector the steady group again and again, at a second and after a change.
func watch(t *testing.T) func(second int64, change func(answers)) *facts.Facts {
	collector := replay.Recorder(t)
	return func(second int64, change func(answers)) *facts.Facts {
		var a answers
		replay.Read(t, "steady", &a)
		change(a)
		return collector.Facts(nil, a, time.Unix(ct.ReplayedAt+second, 0))
	}
}

// unlabeled takes db-2 out of the application, and lets db-1 see its member in the state.
func unlabeled(state string) func(answers) {
	return func(a answers) {
		for i, m := range a["db-1"].Value.Members {
			if m.UUID == a["db-2"].Value.UUID {
				a["db-1"].Value.Members[i].State = state
			}
		}
		delete(a, "db-2")
	}
}

func expelled(a answers) {
	alone(a, "db-0", "db-1")
	delete(a, "db-2")
}

func counts(f *facts.Facts) []int { return []int{ct.Voters(f), ct.Healthy(f), ct.CaughtUp(f)} }

func TestAMemberWithoutAPodCounts(t *testing.T) {
	at := watch(t)
	f := at(0, unlabeled(client.Online))
	require.Equal(t, []int{3, 3, 3}, counts(f))
	require.Len(t, ct.Raw(f, "members"), 3, "its queue counts, too")
	require.Equal(t, []int{3, 3, 2}, counts(at(1, unlabeled(client.Recovering))))
	require.Equal(t, []int{3, 2, 2}, counts(at(2, unlabeled("UNREACHABLE"))))
	require.Equal(t, []int{3, 2, 2}, counts(at(2+match.MissedSeconds-1, expelled)), "it may return")
	require.Equal(t, []int{2, 2, 2}, counts(at(2+match.MissedSeconds, expelled)), "it was removed")
}

func TestAPrimaryWithoutAPodLeads(t *testing.T) {
	f := replay.Facts(t, "steady", func(a answers) { delete(a, "db-0") })
	require.Regexp(t, "^member-", ct.Leader(f))
	require.Equal(t, facts.RoleLeader, f.Members[ct.Leader(f)].Role)
}

func TestNobodyMissesAMemberThatWasScaledIn(t *testing.T) {
	at := watch(t)
	at(0, func(answers) {})
	at(1, unlabeled(client.Online))
	require.Equal(t, []int{3, 2, 2}, counts(at(2, unlabeled("UNREACHABLE"))), "the group still counts it")
	require.Equal(t, []int{2, 2, 2}, counts(at(3, expelled)))
}

func TestAMemberOfAPodIsCountedOnce(t *testing.T) {
	silent := func(a answers) { a["db-2"] = ask.Answer[client.State]{Failure: "no answer"} }
	at := watch(t)
	require.Len(t, at(0, silent).Members, 3, "it has never answered")
	at(1, unlabeled(client.Online))
	require.Len(t, at(2, func(answers) {}).Members, 3, "its pod has got the label")
	require.Len(t, at(3, silent).Members, 3)
}

func TestEachMemberHasAPosition(t *testing.T) {
	require.Positive(t, ct.Position(replay.Facts(t, "steady", nil)))
}
