package cause

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/operator/api/v1alpha1"
)

func TestFinishScaleIn(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Input)
		// leaves is the only pod that gets the offer.
		leaves string
	}{
		"from zero":       {func(*Input) {}, "db-2"},
		"ordinals.start":  {func(in *Input) { in.Set.Spec.Ordinals = &v1alpha1.Ordinals{Start: 1} }, "db-3"},
		"reservedIndices": {func(in *Input) { in.Set.Spec.ReservedIndices = []int32{0, 3} }, "db-4"},
		"scaleIn.indices": {func(in *Input) {
			in.Set.Spec.ScaleIn = &v1alpha1.ScaleInRules{Indices: []int32{1}}
			in.Set.Status.EverAvailable = "0-2"
		}, "db-1"},
		"StatefulSet with ordinals.start": {func(in *Input) {
			labeled(in)
			in.Set.Spec.Guards.Indices = "1-3"
		}, "db-3"},
	} {
		t.Run(name, func(t *testing.T) {
			in := rollout().with(c.change)
			in.Set.Spec.Replicas = new(int32(3))
			for index := range 5 {
				pod := fmt.Sprint("db-", index)
				command := finishScaleIn(situation{Input: in, pod: pod}).Command
				if pod == c.leaves {
					require.Contains(t, command, `{"replicas":2}`)
				} else {
					require.Empty(t, command, pod)
				}
			}
		})
	}
}
