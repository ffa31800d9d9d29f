package elasticsearch

import (
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/facts"
	ct "assent.dev/assent/acm/internal/systems/common/collecttest"
)

func TestOnlyTheVotingConfigurationVotes(t *testing.T) {
	f := newFake(t, 3)
	f.voters, f.retired = []int{0}, []int{2}
	found := f.collect(pods(3))
	require.Equal(t, 1, ct.Voters(found))
	require.True(t, *found.Members["es-0"].Voter)
	require.Equal(t, facts.RoleFollower, found.Members["es-1"].Role, "it is master-eligible all the same")
	require.Equal(t, []any{"es-2"}, ct.Raw(found, "voting_exclusions"))
	require.Equal(t, []any{"es-1", "es-2"}, ct.Raw(found, "spares"))
	require.Equal(t, []any{"gone"}, voting{Exclusions: []exclusion{{ID: "gone", Name: "_absent_"}}}.excludedNames())

	f.voters = []int{}
	require.Equal(t, 3, ct.Voters(f.collect(pods(3))), "a server that has no voting configuration")
}

func TestAVoterWithoutAPodCounts(t *testing.T) {
	f := newFake(t, 3)
	found := f.collect(pods(2))
	require.Equal(t, []int{3, 3, 3}, []int{ct.Voters(found), ct.Healthy(found), ct.CaughtUp(found)})

	f.master[2] = -1
	found = f.collect(pods(2))
	require.Equal(t, 3, ct.Voters(found))
	require.False(t, *found.Members[id(2)].Healthy)
	require.Equal(t, []any{id(2)}, ct.Raw(found, "absent_voters"))
}

func TestAVoterThatIsDownIsCountedOnce(t *testing.T) {
	f := newFake(t, 3)
	f.master[2] = -1
	found := f.collect(pods(3, 2))
	require.Len(t, found.Members, 3)
	require.Nil(t, found.Members["es-2"].Voter, "it never told its ID, and an unknown vote counts")

	f.master[2] = 0
	require.False(t, *f.collect(pods(4, 3)).Members["es-3"].Voter, "all voters are elsewhere")

	f.master[2] = -1
	found = f.collect(pods(3, 2))
	require.Len(t, found.Members, 3)
	require.True(t, *found.Members["es-2"].Voter)
}

func TestVotingOnlyAndExcludedNodesCannotTakeOver(t *testing.T) {
	f := newFake(t, 7)
	f.roles[1], f.roles[2], f.roles[6] = []string{"master", "voting_only"}, []string{"data"}, []string{"master", "voting_only"}
	f.voters, f.retired = []int{0, 1, 4, 5, 6}, []int{3}
	require.Equal(t, []any{"es-4", "es-5"}, ct.Raw(f.collect(pods(5)), "successors"), "es-5 and es-6 have no pod")
}
