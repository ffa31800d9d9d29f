package listatefulset

import (
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

// requestDrain is the maintenance controller's write for db-0.
func (w *world) requestDrain() *world {
	w.Indexes[0].Spec.Maintenance = []v1alpha1.MaintenanceWish{{Node: "n1"}}
	w.Indexes[0].Generation++
	return w
}

// drainShows gives db-0 a disruption with that state, or without a status.
func (w *world) drainShows(state v1alpha1.InstanceState) *world {
	op := operation("db-0-dis-1", v1alpha1.Disrupt, "db-0", state, "quorum.majority", "too few voters")
	op.CreationTimestamp.Time = noon
	if state == "" {
		op.Status = v1alpha1.OperationStatus{}
	}
	w.Operations = []v1alpha1.Operation{op}
	return w
}

// grantDrain stores the grant of that disruption.
func (w *world) grantDrain() *world {
	w.Pods[0].UID = "old"
	w.StatefulPods[0].Spec.Grant = &v1alpha1.Grant{Operation: "db-0-dis-1", Type: v1alpha1.Disrupt, Stage: v1alpha1.StageRemove, Decision: "d1", PodUID: "old"}
	return w
}

func TestFleetingStatus(t *testing.T) {
	for name, c := range map[string]struct {
		change   func(*world)
		fleeting bool
	}{
		"a drain is requested":        {func(w *world) { w.requestDrain() }, true},
		"its Operation has no status": {func(w *world) { w.drainShows("") }, true},
		"its step waits":              {func(w *world) { w.drainShows(v1alpha1.Waiting) }, false},
		"its step is denied":          {func(w *world) { w.drainShows(v1alpha1.Denied) }, false},
		"its grant is not shown yet":  {func(w *world) { w.drainShows(v1alpha1.Waiting).grantDrain() }, true},
		"its pod stops":               {func(w *world) { w.drainShows(v1alpha1.Acting).grantDrain() }, false},
		"its grant has finished":      {func(w *world) { w.drainShows(v1alpha1.Verifying) }, true},
		"the set is edited meanwhile": {func(w *world) { w.requestDrain().replicas(4) }, false},
		"a Ready set loses a pod": {func(w *world) {
			w.requestDrain()
			w.Pods[1].Status.Conditions[0].Status = corev1.ConditionFalse
		}, false},
		"a rollout has no status": {func(w *world) { w.drainShows("").Operations[0].Spec.Type = v1alpha1.Deployment }, false},
	} {
		t.Run(name, func(t *testing.T) {
			w := set("db", 3, "db:1").settle()
			c.change(w)
			p := Make(w.Input)
			require.NotEqual(t, w.Set.Status, p.Status)
			require.Equal(t, c.fleeting, p.StatusTransient)
		})
	}
}
