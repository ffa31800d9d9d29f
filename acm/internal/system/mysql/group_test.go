package mysql

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/collect/ask"
	ct "assent.dev/assent/acm/internal/collect/collecttest"
	"assent.dev/assent/acm/internal/facts"
	"assent.dev/assent/acm/internal/system/mysql/client"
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

func TestDI17_AnOnlineMemberMayHaveALongQueue(t *testing.T) {
	require.GreaterOrEqual(t, *replay.Facts(t, "queue", nil).Members["db-2"].Lag, 20.0)
}

func TestDI17_ARecoveringMemberVotesAndIsNotCaughtUp(t *testing.T) {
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

func TestDI21_AnExpelledPrimaryIsNotBelieved(t *testing.T) {
	f := replay.Facts(t, "steady", func(a answers) { alone(a, "db-1", "db-2") })
	require.Equal(t, "db-1", ct.Leader(f))
	require.True(t, ct.IsNot(f.Members["db-0"].Healthy))
	require.Equal(t, false, ct.Raw(f, "split"))
}

func TestDI20_TwoGroupsAreSeen(t *testing.T) {
	f := replay.Facts(t, "steady", func(a answers) {
		alone(a, "db-0")
		alone(a, "db-1", "db-2")
	})
	require.Equal(t, true, ct.Raw(f, "split"))
}

func TestDI20_TheFirstMemberHasEveryTransactionAndNotOnlyTheMost(t *testing.T) {
	require.Equal(t, "db-0", ct.Raw(replay.Facts(t, "outage", nil), "first"), "of two equal ones the lower server_id")
	const errant = ",bbbbbbbb-bbbb-bbbb-bbbb-bbbbbbbbbbbb:1-1000"
	require.Equal(t, "db-1", ct.Raw(replay.Facts(t, "outage", func(a answers) { a["db-1"].Value.Transactions += errant }), "first"))
	require.Nil(t, ct.Raw(replay.Facts(t, "outage", func(a answers) { a["db-2"].Value.Transactions += errant }), "first"))
}
