package podindex

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/spodstate"
)

// A disruption has been in a state since noon, and its request has just left the spec.
func TestPostponedLedger(t *testing.T) {
	for name, c := range map[string]struct {
		state     v1alpha1.InstanceState
		change    func(*world)
		postponed bool
	}{
		"the pod is on its way": {v1alpha1.Verifying, func(*world) {}, true},
		"the pod takes long":    {v1alpha1.Verifying, func(w *world) { w.Now = noon.Add(spodstate.UsualMove) }, false},
		"the step waits":        {v1alpha1.Waiting, func(*world) {}, false},
		"the step has ended":    {v1alpha1.Succeeded, func(*world) {}, false},
		"an edit is reserved":   {v1alpha1.Verifying, func(w *world) { w.present("r2", 1) }, false},
		"another pod fails":     {v1alpha1.Verifying, func(w *world) { w.StatefulPods[1].Status.Available = false }, false},
	} {
		t.Run(name, func(t *testing.T) {
			w := running().on("n1", "temporary", 0)
			w.store(Make(w.Input))
			w.end(w.Operations[0].Name, c.state)
			w.Operations[0].Status.State = string(c.state)
			w.Operations[0].Status.Since = &metav1.Time{Time: noon}
			w.Index.Spec.Maintenance = nil
			w.Index.Generation++
			c.change(w)

			var want time.Time
			if c.postponed {
				want = noon.Add(spodstate.UsualMove)
			}
			p := Make(w.Input)
			require.Equal(t, want, p.StatusNotBefore)
			require.Equal(t, w.Index.Generation, p.Status.ObservedGeneration)
		})
	}
}

func TestALargeBlockPostponesItsCountsToo(t *testing.T) {
	indices := make([]int32, v1alpha1.BlockSize)
	for i := range indices {
		indices[i] = int32(i)
	}
	w := block("db", 0).present("r1", indices...).pods("r1", indices...).on("n1", "temporary", 0)
	w.store(Make(w.Input))
	w.end(w.Operations[0].Name, v1alpha1.Verifying)
	w.Operations[0].Status.State = string(v1alpha1.Verifying)
	w.Operations[0].Status.Since = &metav1.Time{Time: noon}
	w.Index.Spec.Maintenance = nil
	w.Index.Generation++
	w.StatefulPods[1].Status.Available = false
	require.Equal(t, noon.Add(spodstate.UsualMove), Make(w.Input).StatusNotBefore)

	w.present("r2", 2)
	require.Zero(t, Make(w.Input).StatusNotBefore, "a reservation never waits")
}
