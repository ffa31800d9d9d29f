package election

import (
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/facts"
)

func TestSinceIsWhenThisLeaderOrItsAbsenceWasFirstSeen(t *testing.T) {
	var e Tracker
	for _, step := range []struct {
		leader     string
		term       int64
		inProgress bool
		now        float64
		want       facts.Election
		why        string
	}{
		{"a", 1, true, 10, facts.Election{Leader: "a", Since: 10}, "who leads needs no election"},
		{"a", 1, false, 11, facts.Election{Leader: "a", Since: 10}, "still the same"},
		{"a", 2, false, 12, facts.Election{Leader: "a", Since: 12}, "elected anew"},
		{"", 2, true, 13, facts.Election{InProgress: true, Since: 13}, "nobody leads"},
		{"", 3, false, 14, facts.Election{Since: 13}, "still nobody, whatever the term"},
		{"b", 3, false, 15, facts.Election{Leader: "b", Since: 15}, "another one"},
	} {
		require.Equal(t, step.want, *e.Observe(step.leader, step.term, step.inProgress, step.now), step.why)
	}
	require.Nil(t, e.Lose())
	require.Equal(t, 17.0, e.Observe("b", 3, false, 17).Since, "nobody knows what was between")
}
