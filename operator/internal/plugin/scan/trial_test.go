package scan

import (
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/operator/api/v1alpha1"
)

func TestTrial(t *testing.T) {
	t.Run("a new Policy observes", func(t *testing.T) {
		for policy, extends := range map[string]string{"": "nats", "default": "default"} {
			p := scanned(t, Request{Sets: []string{"db"}, Policy: policy, Observe: true}, set("db", "image: nats"))[0].Plan
			require.Equal(t, v1alpha1.PolicySpec{PolicyRules: v1alpha1.PolicyRules{Extends: extends}, Mode: v1alpha1.PolicyObserve}, p.Create.Spec)
			require.Equal(t, map[string]string{v1alpha1.LabelPolicy: "db-guard"}, p.Labels())
		}
	})
	t.Run("it ends no guard", func(t *testing.T) {
		guarded := set("db", "image: nats")
		guarded.SetLabels(map[string]string{v1alpha1.LabelPolicy: "default"})
		require.Contains(t, scanned(t, Request{Sets: []string{"db"}, Observe: true}, guarded)[0].Plan.Problem, "it is guarded already")
	})
}
