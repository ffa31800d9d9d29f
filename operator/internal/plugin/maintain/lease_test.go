package maintain

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/upgrade"
)

// hurriedClock lets each wait pass at once. onWait is what happens meanwhile.
type hurriedClock struct {
	*clocktesting.FakeClock
	onWait func()
}

func (c *hurriedClock) After(d time.Duration) <-chan time.Time {
	over := c.FakeClock.After(d)
	c.Step(d)
	c.onWait()
	return over
}

// heldLease returns an upgrade of the node n1, and its Lease.
func heldLease(t *testing.T) (*Upgrade, *lease, *hurriedClock) {
	scheme := runtime.NewScheme()
	require.NoError(t, clientgoscheme.AddToScheme(scheme))
	require.NoError(t, v1alpha1.AddToScheme(scheme))
	n := &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: "n1", UID: "n1", Labels: map[string]string{"pool": "db", "zone": "a"}},
		Status:     corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}},
	}
	clock := &hurriedClock{clocktesting.NewFakeClock(time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)), func() {}}
	u := &Upgrade{
		Client: fake.NewClientBuilder().WithScheme(scheme).WithObjects(n).Build(), Clock: clock, Out: io.Discard,
		Namespace: "assent-system", Selector: labels.SelectorFromSet(labels.Set{"pool": "db"}), MaxNodes: intstr.FromInt(1), Deadline: time.Hour,
	}
	l, err := u.acquireLease(t.Context(), newProgress(u))
	require.NoError(t, err)
	return u, l, clock
}

// unreachableClient fails each update.
type unreachableClient struct{ client.Client }

func (unreachableClient) Update(context.Context, client.Object, ...client.UpdateOption) error {
	return apierrors.NewServiceUnavailable("away")
}

func TestLeaseOfALargePool(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	var daemonSets []upgrade.DaemonSet
	for i := range 12 {
		daemonSets = append(daemonSets, upgrade.DaemonSet{Name: fmt.Sprint("DaemonSet kube-system/agent-", i), Placement: random.Uint32()})
	}
	for workloadsPerNode, fits := range map[int]bool{3: true, 20: false} {
		var state upgrade.State
		for i := range 2000 {
			uid := fmt.Sprintf("%016x-%016x", random.Uint64(), random.Uint64())
			m := upgrade.Member{Name: fmt.Sprintf("pool-db-%08x", random.Uint32()), UID: types.UID(uid), Stage: upgrade.Done, DaemonSets: daemonSets}
			for range workloadsPerNode {
				w := upgrade.Workload{APIVersion: "apps/v1", Kind: "Deployment", Namespace: fmt.Sprint("team-", random.IntN(500)), Name: fmt.Sprintf("app-%06x", random.IntN(1<<24))}
				m.Moved = append(m.Moved, upgrade.MovedWorkload{Workload: w, Ready: 1 + i%5})
			}
			state.Members = append(state.Members, m)
		}
		u, l, _ := heldLease(t)
		require.NoError(t, l.storeState(t.Context(), state))
		t.Log(len(l.object.Annotations[v1alpha1.AnnotationMaintain]), "bytes")
		require.NoError(t, apivalidation.ValidateAnnotationsSize(l.object.Annotations))
		stored, err := u.readState(t.Context())
		require.NoError(t, err)
		require.Equal(t, !fits, stored.LacksBaselines)
		if !fits {
			state = state.WithoutBaselines()
		}
		require.Equal(t, state, *stored)
	}
}

func TestLease(t *testing.T) {
	t.Run("a second run is refused while the first renews", func(t *testing.T) {
		u, first, clock := heldLease(t)
		clock.onWait = func() { require.NoError(t, first.renewLease(t.Context())) }
		_, err := u.Run(t.Context())
		require.ErrorContains(t, err, "another run of maintain")
		require.ErrorContains(t, u.Cancel(t.Context()), "another run of maintain")
	})
	t.Run("a run that has lost it changes no node", func(t *testing.T) {
		u, first, clock := heldLease(t)
		r := &run{Upgrade: u, lease: first, progress: newProgress(u), needsSurvey: true}
		require.NoError(t, r.beginUpgrade(t.Context()))
		clock.Step(time.Second)
		second, err := u.acquireLease(t.Context(), newProgress(u))
		require.NoError(t, err)

		_, err = r.reconcile(t.Context())
		require.ErrorIs(t, err, errLeaseLost)
		require.Empty(t, r.state.TakenNodes())
		require.ErrorIs(t, first.keepRenewed(t.Context()), errLeaseLost)
		require.NoError(t, first.releaseLease(t.Context(), true))
		require.NoError(t, second.renewLease(t.Context()), "the first run has deleted the second run's Lease")
	})
	t.Run("a write whose answer was lost does not lose it", func(t *testing.T) {
		_, l, _ := heldLease(t)
		before := l.object
		require.NoError(t, l.renewLease(t.Context()))
		l.object = before
		require.NoError(t, l.renewLease(t.Context()))
	})
	t.Run("a run that is cut off stops before another may start", func(t *testing.T) {
		u, l, clock := heldLease(t)
		running := upgrade.State{Members: []upgrade.Member{{Stage: upgrade.Running}}}
		require.NoError(t, l.storeState(t.Context(), running))
		began := clock.Now()
		u.Client = unreachableClient{u.Client}
		require.ErrorContains(t, l.keepRenewed(t.Context()), "could not be renewed")
		require.Greater(t, clock.Since(began), upgrade.MaxOutage)
		require.Less(t, clock.Since(began), time.Duration(*l.object.Spec.LeaseDurationSeconds)*time.Second)
	})
	t.Run("another selector for the same node is refused, and leaves no Lease", func(t *testing.T) {
		u, _, _ := heldLease(t)
		other := *u
		other.Selector = labels.SelectorFromSet(labels.Set{"zone": "a"})
		_, err := other.Run(t.Context())
		require.ErrorContains(t, err, `node n1 is in the upgrade with -l "pool=db"`)
		require.True(t, apierrors.IsNotFound(u.Client.Get(t.Context(), other.leaseKey(), &coordinationv1.Lease{})))
	})
}
