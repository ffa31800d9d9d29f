package operation

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"assent.dev/assent/operator/api/v1alpha1"
	plan "assent.dev/assent/operator/internal/plan/operation"
)

// goesDown makes a Pod unready, and tells the controller as its watch would.
func (b *bench) goesDown(name string) {
	before := b.podNamed(name)
	b.ready(name, false)
	b.c.countChange(before, b.podNamed(name))
}

// reads says whether a reconcile lists anything.
func (b *bench) reads() (listed bool) {
	b.c.deps.Cached = &reader{Reader: b.Client, meanwhile: func() { listed = true }}
	_, err := b.c.Reconcile(b.Context(), reconcile.Request{NamespacedName: app})
	require.NoError(b, err)
	return listed
}

func TestPace(t *testing.T) {
	t.Run("full cap delays reconciles", func(t *testing.T) {
		for name, cause := range map[string]func(*bench){
			"a surprise": func(b *bench) { b.goesDown("db-0") },
			"time":       func(b *bench) { b.pass(fullDelay) },
			"an end": func(b *bench) {
				before, now := b.statefulPodNamed("db-2"), b.statefulPodNamed("db-2")
				now.Status.Finished = now.Spec.Grant.Decision
				b.c.countChange(before, now)
			},
		} {
			b := approvedFleet(t, 3)
			b.reconcile()
			b.goesDown("db-2")
			require.False(t, b.reads(), "the pod goes as granted")
			cause(b)
			require.True(t, b.reads(), name)
		}
	})

	t.Run("lost pod stops a grant at once", func(t *testing.T) {
		b := approvedFleet(t, fewPods+1)
		b.reconcile()
		for _, want := range []bool{true, false} {
			allowed, err := b.c.StillAllows(t.Context(), app, "d2")
			require.NoError(t, err)
			require.Equal(t, want, allowed)
			b.goesDown("db-0")
		}
	})

	t.Run("reconciles per rollout do not grow with size", func(t *testing.T) {
		for _, pods := range []int{200, 1000, 10_000} {
			in := plan.Input{Indexes: []v1alpha1.PodIndex{{Spec: v1alpha1.PodIndexSpec{Indices: make([]v1alpha1.StagedIndex, pods)}}}}
			planned := plan.Plan{Full: true, Grants: make([]plan.Grant, pods/20)}
			var p pace
			reconciles := 0
			for range pods {
				if p.remainingDelay(noon, noon) == 0 {
					reconciles++
					p.resetCounts()
					p.startDelay(noon, in, planned)
				}
				p.ended.Add(1)
			}
			require.Equal(t, 40, reconciles, "%d pods", pods)
		}
	})

	t.Run("delay does not postpone the heartbeat", func(t *testing.T) {
		var p pace
		p.startDelay(noon, plan.Input{}, plan.Plan{Full: true})
		require.Equal(t, fullDelay, p.remainingDelay(noon, noon))
		require.Equal(t, fullDelay/2, p.remainingDelay(noon, noon.Add(fullDelay/2-plan.Heartbeat)))
	})

	t.Run("status writes per reconcile are bounded", func(t *testing.T) {
		b := newBench(t)
		var p plan.Plan
		for block := range 40 {
			op := &v1alpha1.Operation{Spec: v1alpha1.OperationSpec{Instances: make([]v1alpha1.OperationInstance, v1alpha1.BlockSize)}}
			op.Name, op.Status.Progress = strconv.Itoa(block), "0/256"
			p.Statuses = append(p.Statuses, plan.StatusWrite{Operation: op})
		}
		p.Statuses[20].Operation.Status.Progress, p.Statuses[30].Urgent = "7/256", true
		for _, want := range [][]string{{"30"}, {"0", "20", "30"}} {
			due, wait := b.c.dueStatuses(p)
			var names []string
			for _, s := range due {
				names = append(names, s.Operation.Name)
			}
			require.Equal(t, want, names)
			require.Positive(t, wait, "the others follow")
			b.pass(time.Minute)
		}
	})
}
