package decision

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestObserved(t *testing.T) {
	for name, unknown := range map[string]bool{"a later reason is an unknown fact": true, "all facts are known": false} {
		t.Run(name, func(t *testing.T) {
			j := Judgement{Verdict: Defer, Reasons: []Reason{{Code: "db.lagging"}, {Code: "db.silent", UnknownFact: unknown}}}
			require.Equal(t, unknown, j.Observed().Warnings[0].UnknownFact)
		})
	}
}
