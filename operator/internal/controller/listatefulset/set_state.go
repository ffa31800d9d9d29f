package listatefulset

import (
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"assent.dev/assent/operator/internal/kube"
	plan "assent.dev/assent/operator/internal/plan/listatefulset"
)

// Changes of pods and Operations only change the status. They are batched for gatherForPod for each pod, within these bounds,
// since a large set changes all the time.
const (
	gatherForPod  = 5 * time.Millisecond
	gatherAtLeast = 200 * time.Millisecond
	maxGather     = 10 * time.Second
)

// transientDelay is how long a status that is expected to be short-lived has to last before it is written.
const transientDelay = 2 * time.Second

// setState is what the controller keeps of one set.
type setState struct {
	// marked has the UIDs of the PVCs whose metadata this process has set. It sets a PVC's metadata only once, even if somebody
	// removes that metadata. Only Reconcile uses the map.
	marked map[types.UID]bool
	// pods is the set's size at the last reconcile.
	pods atomic.Int64
	// blocks are the idle blocks.
	blocks kube.Blocks[*plan.Block]
	// transientSince is when a transient status first differed from the stored one; zero if none waits to be written. Only Reconcile uses it.
	transientSince time.Time
}

// transientDelayLeft returns how much longer the next status may stay unwritten; zero unless it is transient.
func (m *setState) transientDelayLeft(now time.Time, transient bool) time.Duration {
	if !transient {
		m.transientSince = time.Time{}
		return 0
	}
	if m.transientSince.IsZero() {
		m.transientSince = now
	}
	return max(0, transientDelay-now.Sub(m.transientSince))
}

func (c *Controller) stateOf(key types.NamespacedName) *setState {
	if m, known := c.states.Load(key); known {
		return m.(*setState)
	}
	m, _ := c.states.LoadOrStore(key, &setState{marked: map[types.UID]bool{}})
	return m.(*setState)
}

// gatherFor returns how long changes of the set are batched before a reconcile. That grows with its size.
func (c *Controller) gatherFor(_ client.Object, r reconcile.Request) time.Duration {
	return min(max(gatherAtLeast, time.Duration(c.stateOf(r.NamespacedName).pods.Load())*gatherForPod), maxGather)
}

func (c *Controller) forgetSet(key types.NamespacedName) {
	c.states.Delete(key)
	c.limiter.Forget(key)
	c.deps.Metrics.ForgetSet(key.Namespace, key.Name)
}
