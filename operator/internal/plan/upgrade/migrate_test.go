package upgrade

import (
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
)

// oldUpgrade has the Nodes as an earlier version left them: n0 is done, the command of n1 was cut off, and n2 is still to come.
func oldUpgrade() []corev1.Node {
	nodes := readyNodes(3)
	nodes[1].Spec.Unschedulable = true
	nodes[1].Annotations = map[string]string{
		"assent.dev/maintain": `{"stage":"running","id":"maintain-1","bootID":"first"}`, "assent.dev/maintenance": "temporary", "assent.dev/maintenance-id": "maintain-1",
	}
	nodes[2].Annotations = map[string]string{"assent.dev/maintain": `{"stage":"pending"}`}
	for i := 1; i < 3; i++ {
		nodes[i].Spec.Taints = []corev1.Taint{{Key: "assent.dev/maintain", Effect: corev1.TaintEffectPreferNoSchedule}}
	}
	return nodes
}

func TestMigrateUpgrade(t *testing.T) {
	t.Run("is resumed", func(t *testing.T) {
		f := newFixture(t, oldUpgrade(), 1, Request{})
		f.answerClear("n1")
		f.endJob("n1", "")
		f.answerClear("n2")
		require.Equal(t, []string{"command n1", "command n2"}, f.started)
		for _, n := range f.Nodes {
			require.Empty(t, n.Spec.Taints)
		}
	})
	t.Run("is canceled", func(t *testing.T) {
		for _, n := range oldUpgrade() {
			r, err := RecordOf(&n)
			require.NoError(t, err)
			next := AbandonedNode(&n, r, r.Stage.CommandBegan())
			require.Empty(t, next.Annotations)
			require.Empty(t, next.Spec.Taints)
			require.Equal(t, n.Name == "n1", next.Spec.Unschedulable)
		}
	})
}
