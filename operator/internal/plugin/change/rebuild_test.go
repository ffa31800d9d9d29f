package change

import (
	"io"
	"testing"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plugin/look"
)

// setWithRebuilds has the pods db-0 and db-1, each with a rebuild, and db-2 without one.
func setWithRebuilds(firstHasStarted bool) *look.Set {
	set := &look.Set{LiStatefulSet: &v1alpha1.LiStatefulSet{ObjectMeta: metav1.ObjectMeta{Name: "db"}}}
	rebuilds := []*v1alpha1.Rebuild{{ID: "first", Started: firstHasStarted}, {ID: "second"}, nil}
	for index, r := range rebuilds {
		set.StatefulPods = append(set.StatefulPods, v1alpha1.StatefulPod{
			ObjectMeta: metav1.ObjectMeta{Name: v1alpha1.PodName("db", int32(index), 0)},
			Spec:       v1alpha1.StatefulPodSpec{Rebuild: r},
		})
	}
	return set
}

func TestCancelRebuild(t *testing.T) {
	for name, c := range map[string]struct {
		started  bool
		canceled []string
	}{
		"one that has started calls off those that wait": {true, []string{"first", "second"}},
		"one that waits leaves the others alone":         {false, []string{"first"}},
	} {
		t.Run(name, func(t *testing.T) {
			r := Rebuilder{Pod: "db-0", Cancel: true, Out: io.Discard}
			rebuilds, err := r.chooseRebuilds(t.Context(), setWithRebuilds(c.started))
			require.NoError(t, err)
			var canceled []string
			for _, f := range rebuilds {
				require.True(t, f.request.Cancel)
				canceled = append(canceled, f.request.ID)
			}
			require.Equal(t, c.canceled, canceled)
		})
	}
}
