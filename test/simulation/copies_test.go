package simulation

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/test/simulation/kubernetes"
)

func TestRetiredDisksOfGuardedPods(t *testing.T) {
	t.Run("a drained only pod holds the node until each PVC is deleted", func(t *testing.T) {
		f := newCopiesFixture(t, 1, diskLayout{guarded: true, replicas: 1, volumes: []shape{localByHostname, localByHostname}})
		node := f.drainNodeOf("db-0")
		f.retire(node)
		f.requireHeld(node)
		require.Equal(t, "Denied", f.answer(node))
		f.giveUp("data-db-0")
		f.requireHeld(node)
		f.giveUp("wal-db-0")
		f.awaitClear(node)
	})
	t.Run("a drained member with consent is rebuilt", func(t *testing.T) {
		f := newCopiesFixture(t, 1, diskLayout{guarded: true, replicas: 3, rebuilds: true})
		node := f.drainNodeOf("db-1")
		require.Nil(t, f.watch.statefulPod("db-1").Spec.Rebuild)
		f.retire(node)
		f.awaitClear(node)
		require.True(t, readyPod(f.pod("db-1")))
		require.Equal(t, v1alpha1.RebuildCompleted, f.watch.statefulPod("db-1").Status.Rebuild.Phase)
		f.remove(t.Context(), node)
		f.settle(t.Context(), t, patience)
	})
	t.Run("the proof of an approved drain covers the loss", func(t *testing.T) {
		f := newCopiesFixture(t, 1, diskLayout{guarded: true, replicas: 3})
		node := f.drainNodeOf("db-1")
		f.retire(node)
		f.awaitClear(node)
	})
	t.Run("an approved loss lapses while no other member is available", func(t *testing.T) {
		f := newCopiesFixture(t, 1, diskLayout{guarded: true, replicas: 2})
		node := f.pod("db-1").Spec.NodeName
		f.retire(node)
		f.awaitClear(node)
		f.nodes.crash(t.Context(), f.pod("db-0"), time.Minute)
		f.requireHeld(node)
		f.awaitClear(node)
	})
	t.Run("an approved loss outlasts an update of the Pending pod", func(t *testing.T) {
		f := newCopiesFixture(t, 1, diskLayout{guarded: true, replicas: 3})
		node := f.pod("db-1").Spec.NodeName
		f.retire(node)
		f.awaitClear(node)
		f.await("a Pending pod", func() bool { return f.pod("db-1") != nil })
		f.guarded.roll(t.Context(), "v2")
		f.runFor(30 * time.Second)
		require.Equal(t, "db:v2", f.pod("db-1").Spec.Containers[0].Image)
		require.True(t, f.mayBeDeleted(node), f.statusOf(node))
	})
	t.Run("a zonal disk waits for the successor of its only node", func(t *testing.T) {
		ctx := t.Context()
		w := begin(t, 1, "default")
		w.zonalDisks = true
		for i := 3; i < machines; i++ {
			w.remove(ctx, fmt.Sprint("n", i))
		}
		w.addStorage()
		w.createGuarded(ctx, kubernetes.UnavailableFirst, nil)
		w.settle(ctx, t, patience)
		w.during(ctx, t, 2*copyTakes, func() {})
		pvcs := w.claimUIDs()
		for _, node := range objects[*corev1.Node](w, nodeKind) {
			w.mark(ctx, node.Name, "permanent")
			w.until(ctx, t, "a clear node", func() bool { return w.answer(node.Name) == "Clear" })
			w.remove(ctx, node.Name)
			w.addMachine(ctx, node.Name+"-new", node.Labels[corev1.LabelTopologyZone])
			w.settle(ctx, t, patience)
		}
		require.Equal(t, pvcs, w.claimUIDs())
	})
}

func TestRetiredDisksOfLiStatefulSets(t *testing.T) {
	t.Run("a drained only pod is not swapped", func(t *testing.T) {
		f := newCopiesFixture(t, 1, diskLayout{replicas: 1, deletesPVCs: true})
		node := f.drainNodeOf("db-0")
		f.retire(node)
		f.requireHeld(node)
	})
	t.Run("an only pod is not removed before its replacement starts", func(t *testing.T) {
		f := newCopiesFixture(t, 1, diskLayout{replicas: 1, removesFirst: true})
		f.retire("n0")
		f.requireHeld("n0")
	})
	t.Run("the PVC that a swap leaves behind holds nothing", func(t *testing.T) {
		f := newCopiesFixture(t, 1, diskLayout{replicas: 3})
		node := f.drainNodeOf("db-1")
		f.retire(node)
		f.awaitClear(node)
		require.NotNil(t, f.claim("data-db-1"))
	})
}

func TestRetiredDisksOfSetsAtZero(t *testing.T) {
	for name, guarded := range map[string]bool{"guarded": true, "LiStatefulSet": false} {
		t.Run(name, func(t *testing.T) {
			f := newCopiesFixture(t, 1, diskLayout{guarded: guarded, replicas: 3})
			node := f.pod("db-1").Spec.NodeName
			f.scaleTo(0)
			f.await("no StatefulPod", func() bool { return len(f.API.Objects(statefulPodKind)) == 0 })
			f.retire(node)
			f.requireHeld(node)
			f.giveUp("data-db-1")
			f.awaitClear(node)
		})
	}
}

// People drain, mark, reopen and delete nodes in any order, and stop and start the set. Nobody gives data up.
func TestLastCopySimulation(t *testing.T) {
	const actions = 10
	for _, seed := range seeds(t) {
		t.Run(fmt.Sprintf("seed-%d", seed), func(t *testing.T) {
			t.Parallel()
			layout := diskLayoutOf(seed)
			f := newCopiesFixture(t, seed, layout)
			f.faults = Faults{Refuse: 20, Lose: 20, Late: 30, Crash: 10, Drop: 30, Double: 50, HandOver: 2}
			for range actions {
				f.actAtRandom()
				for range f.Rand.IntN(200) {
					f.skipWait()
					f.Step(t.Context())
					f.requireInvariants(t)
					f.afterStep()
				}
			}
		})
	}
}

// lastingShapes are all shapes that keep data.
var lastingShapes = []shape{network, zonal, localByHostname, localByProvider, localByUnknownLabel, hostPathInPV, hostPathInPod}

func diskLayoutOf(seed uint64) diskLayout {
	random := rand.New(rand.NewPCG(seed, 2))
	layout := diskLayout{guarded: seed%3 != 0, replicas: 1 + random.Int32N(3), sentinels: random.IntN(4) == 0}
	layout.volumes = []shape{lastingShapes[random.IntN(len(lastingShapes))]}
	if random.IntN(2) == 0 {
		second := []shape{network, zonal, localByHostname, localByProvider, hostPathInPV, ephemeral}
		layout.volumes = append(layout.volumes, second[random.IntN(len(second))])
	}
	if layout.guarded {
		// etcd needs three members to spare one, and the model of a rebuild knows only PVs that belong to one node.
		layout.rebuilds = layout.replicas == 3 && !slices.ContainsFunc(layout.volumes, shape.isFolder) && random.IntN(3) > 0
		return layout
	}
	layout.removesFirst = random.IntN(2) == 0
	layout.deletesPVCs = random.IntN(3) == 0
	return layout
}

// actAtRandom does one thing to the set, or to a node that has a disk.
func (f *copiesFixture) actAtRandom() {
	ctx := f.t.Context()
	layout := f.layout
	nodes := slices.Collect(maps.Values(f.origins))
	for place := range f.copies {
		nodes = append(nodes, place.node)
	}
	for _, pod := range f.members() {
		nodes = append(nodes, pod.Spec.NodeName)
	}
	nodes = slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(nodes))), func(node string) bool { return f.machine(node) == nil })
	if len(nodes) == 0 {
		return
	}
	node := nodes[f.Rand.IntN(len(nodes))]
	// With whenScaled: Delete, a scale-in gives the data up. Rebuilds use the policy etcd, whose invariant always requires a majority.
	// Pods with a hostPath that nothing pins may return from zero on other nodes, which Kubernetes decides alone.
	isUnpinned := layout.replicas > 1 && slices.ContainsFunc(layout.volumes, shape.isFolder)
	mayStop := !layout.deletesPVCs && !layout.rebuilds && !isUnpinned
	switch choice := f.Rand.IntN(10); {
	case f.mayBeDeleted(node) && f.chance(700):
		f.remove(ctx, node)
	case choice < 2:
		f.startDrain(node)
	case choice == 2:
		f.mark(ctx, node, "temporary")
	case choice == 3:
		f.mark(ctx, node, "")
	case choice == 4 && mayStop:
		f.scaleTo(0)
	case choice == 5:
		f.scaleTo(layout.replicas)
	default:
		f.retire(node)
	}
}
