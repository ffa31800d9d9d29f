package decision

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyPreferencesGiveWay(t *testing.T) {
	wish := map[string]any{"code": "shop.sale", "message": "a sale runs", "kind": "preference"}
	quorum := map[string]any{"code": "quorum.majority", "message": "too few"}
	judge := func(left float64, o Outcome) Judgement {
		q := &Question{Now: 1000, Operation: Operation{Deadline: new(1000 + left)}}
		o.Approve = true
		return Combine(q.GiveWay(o), nil)
	}
	require.Equal(t, Defer, judge(601, Outcome{Defer: []any{wish}}).Verdict)
	near := judge(600, Outcome{Defer: []any{wish}})
	require.Equal(t, Approve, near.Verdict)
	require.Equal(t, "a sale runs (does not count: the node is about to go)", near.Warnings[0].Message)
	require.Equal(t, "a sale runs", wish["message"], "the engine may keep its values")
	require.Equal(t, Defer, judge(-1, Outcome{Defer: []any{wish, quorum}}).Verdict)
	require.Equal(t, Defer, judge(0, Outcome{Defer: []any{map[string]any{"kind": "preference"}}}).Verdict, "a malformed reason never disappears")
	require.Equal(t, Deny, judge(0, Outcome{Deny: []any{wish}}).Verdict)
	require.Equal(t, Defer, Combine(new(Question).GiveWay(Outcome{Defer: []any{wish}, Approve: true}), nil).Verdict, "without a deadline")
}
