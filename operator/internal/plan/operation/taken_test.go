package operation

import (
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/operator/api/v1alpha1"
)

// Asking would be useless: the StatefulPod could not be created under that name.
func TestNameTaken(t *testing.T) {
	w := app().set("db", 2, "r1").running("db", "r1", 0)
	w.StatefulPods[0].OwnerReferences = nil
	op := w.addOperation("db", v1alpha1.ScaleOut, 1, "r1", 0, 1)
	require.Equal(t, []string{"db-1"}, asks(w.step()))
	require.Equal(t, []string{"db-0 Waiting pod.busy", "db-1 Waiting acm.not_asked"}, states(Plan{}, w, op))
}
