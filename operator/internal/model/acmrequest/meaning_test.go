package acmrequest

import (
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/operator/api/v1alpha1"
)

func TestMeaningOf(t *testing.T) {
	for name, c := range map[string]struct {
		reason v1alpha1.Reason
		want   Meaning
	}{
		"a declaration": {
			v1alpha1.Reason{Code: "window.closed", Ends: v1alpha1.EndsWithRepair, Cost: v1alpha1.CostsData},
			Meaning{Ends: v1alpha1.EndsWithRepair, Cost: v1alpha1.CostsData},
		},
		"a final hold needs a decision": {v1alpha1.Reason{Code: "quorum.majority", Kind: v1alpha1.KindFinal}, Meaning{Ends: v1alpha1.EndsWithDecision}},
		"a pause is planned":            {v1alpha1.Reason{Code: CodePaused}, Meaning{Ends: v1alpha1.EndsAsPlanned}},
		"a code says nothing":           {v1alpha1.Reason{Code: "window.closed"}, Meaning{}},
	} {
		require.Equal(t, c.want, MeaningOf(c.reason), name)
	}
}
