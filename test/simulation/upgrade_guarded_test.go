//go:build integration

package simulation

import (
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/test/harness/released"
	"assent.dev/assent/test/simulation/kubernetes"
)

// guardedResumable is an operation on a labeled StatefulSet of three, under the policy etcd.
type guardedResumable struct {
	localDisks, deletesPVCs bool
	// rebuilds adds a model of the PVs and their data.
	rebuilds bool
	// start is the user's edit. attend is what people do from then on, and may be nil. It may read only the objects, since it
	// begins after any write.
	start, attend func(*rebuildWorld)
	// images are the pods in the end. The pods in deleted are deleted once, and the others never.
	images  map[string]string
	deleted []string
	// lostPVC is gone or new in the end.
	lostPVC string
}

var guardedResumables = map[string]guardedResumable{
	"guarded-rolling-update": {
		start:  func(w *rebuildWorld) { w.guarded.roll(w.t.Context(), "v2") },
		images: threeAt("v2"), deleted: []string{"db-0", "db-1", "db-2"},
	},
	"guarded-scale-in-that-deletes-the-pvc": {
		deletesPVCs: true,
		start:       func(w *rebuildWorld) { w.guarded.scale(w.t.Context(), 2) },
		images:      map[string]string{"db-0": "v1", "db-1": "v1"}, deleted: []string{"db-2"}, lostPVC: "data-db-2",
	},
	"guarded-drain": {
		start:  func(w *rebuildWorld) { w.taint(w.t.Context(), "n1", corev1.TaintNodeUnschedulable) },
		attend: evictFromClosedNode,
		images: threeAt("v1"), deleted: []string{"db-1"},
	},
	"guarded-two-nodes-in-turn": {
		localDisks: true,
		start: func(w *rebuildWorld) {
			w.mark(w.t.Context(), "n1", "temporary")
			w.mark(w.t.Context(), "n2", "temporary")
		},
		attend: reopenClearNodes,
		images: threeAt("v1"), deleted: []string{"db-1", "db-2"},
	},
	"guarded-rebuild": {
		localDisks: true, rebuilds: true,
		start:  func(w *rebuildWorld) { w.request("db-1") },
		attend: awaitEndOfRetention,
		images: threeAt("v1"), deleted: []string{"db-1"}, lostPVC: "data-db-1",
	},
}

func evictFromClosedNode(w *rebuildWorld) {
	if pod := w.pod("db-1"); pod != nil && pod.Spec.NodeName == "n1" {
		w.guarded.evict(pod, patience)
	}
	w.await("an empty node", func() bool { return len(w.podsOn("n1")) == 0 })
	w.settle(w.t.Context(), w.t, patience)
	w.Clock.Step(wishesLast)
}

func reopenClearNodes(w *rebuildWorld) {
	w.await("both nodes to have had their turn", func() bool {
		for _, node := range []string{"n1", "n2"} {
			if w.closed(node) && cleared(node)(w.World) {
				require.Empty(w.t, w.podsOn(node))
				w.mark(w.t.Context(), node, "")
			}
		}
		return !w.closed("n1") && !w.closed("n2")
	})
	w.await("the end of the turns", func() bool {
		return w.machine("n1").Annotations[v1alpha1.AnnotationTurn]+w.machine("n2").Annotations[v1alpha1.AnnotationTurn] == ""
	})
}

// awaitEndOfRetention requires that the old PV stays for as long as the rebuild says, and is deleted then.
func awaitEndOfRetention(w *rebuildWorld) {
	if pod := w.pod("db-1"); pod != nil && w.storage.hasJustCopied(pod) { // a recording does not show the data on a volume
		w.storage.fill(pod)
	}
	w.awaitPhase("db-1", v1alpha1.RebuildCompleted)
	w.rest(w.t.Context(), w.t)
	until := w.watch.statefulPod("db-1").Spec.Rebuild.RetainUntil.Time
	if w.Clock.Now().Before(until) {
		require.NotNil(w.t, w.nodes.volume(w.oldVolumes["data-db-1"]), "%s", w.Tail(60))
		w.Clock.SetTime(until)
	}
	w.await("the end of the old PV", func() bool { return w.nodes.volume(w.oldVolumes["data-db-1"]) == nil })
	w.oldVolumes["data-db-1"] = w.claim("data-db-1").Spec.VolumeName
	w.requireAsBefore()
}

func (s guardedResumable) emptyWorld(t *testing.T, seed uint64) *World {
	bundles := shipped
	if s.rebuilds {
		bundles = rejoining
	}
	w := beginWith(t, seed, "etcd", bundles)
	w.localDisks = s.localDisks
	w.nodes.placesByOrdinal = true
	if s.rebuilds {
		w.addStorage()
	}
	return w
}

func (s guardedResumable) play(t *testing.T, w *World, beforeEdit func()) {
	w.createGuarded(t.Context(), kubernetes.UnavailableFirst, func(spec *appsv1.StatefulSetSpec) {
		if s.deletesPVCs {
			spec.PersistentVolumeClaimRetentionPolicy.WhenScaled = kubernetes.Delete
		}
	})
	w.settle(t.Context(), t, patience)
	w.rest(t.Context(), t)
	finish := s.finisherFor(t, w)
	beforeEdit()
	finish(released.Change{})
}

func (s guardedResumable) restore(t *testing.T, w *World) finisher {
	w.addKubernetes(t.Context(), kubernetes.UnavailableFirst)
	w.guarded.setDue = true
	w.guarded.pdbsDue = true
	if s.rebuilds {
		for _, pod := range w.guarded.pods() {
			w.storage.fill(pod)
		}
		w.storage.watch.consented[w.claim(s.lostPVC).UID] = true
	}
	return s.finisherFor(t, w)
}

// finisherFor notes the Pods and volumes of the idle set, to compare them with those in the end.
func (s guardedResumable) finisherFor(t *testing.T, world *World) finisher {
	w := &rebuildWorld{World: world, t: t}
	w.oldVolumes = w.volumesByClaim()
	pods, pvcs := w.podUIDs(), w.claimUIDs()
	return func(last released.Change) {
		if last.Edits == 0 {
			s.start(w)
		}
		if s.attend != nil {
			s.attend(w)
		}
		w.settle(t.Context(), t, patience)
		w.rest(t.Context(), t)
		w.requireInvariants(t)
		require.Equal(t, s.images, w.images(), "%s", w.Tail(120))
		require.Equal(t, len(s.deleted), last.Deletions+w.watch.deletions, "%s", w.Tail(120))
		for _, name := range slices.Sorted(maps.Keys(pods)) {
			require.Equal(t, slices.Contains(s.deleted, name), pods[name] != w.podUIDs()[name], "whether %s is deleted\n%s", name, w.Tail(120))
		}
		for _, name := range slices.Sorted(maps.Keys(pvcs)) {
			require.Equal(t, name == s.lostPVC, pvcs[name] != w.claimUIDs()[name], "whether %s is deleted\n%s", name, w.Tail(120))
		}
	}
}
