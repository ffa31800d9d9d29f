package takeover

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/spodstate"
)

// A StatefulSet knows only the pod db-1 with the PVC data-db-1. So before the move, each pod like db-1-i1 is renamed, one at a time.
// The set still runs meanwhile, and its policy decides when a pod stops:
//
//  1. Create the PVC data-db-1 for the pod's PV. Add the finalizer to the Pod, and write spec.restart.
//  2. The operator deletes the Pod once the policy approves. The finalizer keeps the operator from recreating it.
//  3. Bind the PV to the new PVC, and create the StatefulPod db-1.
//  4. Delete the old StatefulPod and PVC, and remove the finalizer last. Until then the Pod records what is left to do.

// originalName returns the name that a StatefulSet gives to the pod of the StatefulPod's index.
func originalName(v *view, s *v1alpha1.StatefulPod) string {
	return v1alpha1.PodName(v.name, s.Spec.Index, 0)
}

// swappedPods returns the StatefulPods that have to be renamed.
func swappedPods(v *view) (swapped []*v1alpha1.StatefulPod) {
	for i := range v.statefulPods.Items {
		if s := &v.statefulPods.Items[i]; s.Spec.Incarnation > 0 {
			swapped = append(swapped, s)
		}
	}
	return swapped
}

// checkRename notes what the rename of the pod does, and adds a refusal for each obstacle.
func checkRename(v *view, s *v1alpha1.StatefulPod, r *report) {
	name := originalName(v, s)
	if s.Spec.Hostname != name {
		r.addNote("The hostname %s becomes %s. If the application has stored the old one, change it there after the restart.", s.Name, name)
	}
	if v.set.Spec.Paused != "" {
		r.addNote("spec.paused does not hold the restart of %s. The StatefulSet stays paused.", s.Name)
	}
	for _, rename := range pvcRenames(v, s) {
		checkPVCRename(v, rename, r)
	}
}

// requestRename prepares all that could fail once the pod is down, and then asks for its restart.
func requestRename(v *view, s *v1alpha1.StatefulPod, pod *corev1.Pod) step {
	if next := createRenamedPVCs(v, pvcRenames(v, s)); !next.isZero() {
		return next
	}
	var writes []write
	if !hasFinalizer(pod) {
		writes = patchWrites(pod, func(p *corev1.Pod) { p.Finalizers = append(p.Finalizers, finalizer) })
	}
	next := restartStep(v, s, pod)
	next.writes = append(writes, next.writes...)
	return next
}

// continueRestart returns the next step of a restart that was requested, or the zero step if there is none.
// It runs before the checks, because no refusal may leave a pod stopped.
func continueRestart(v *view) step {
	for i := range v.pods.Items {
		if pod := &v.pods.Items[i]; hasFinalizer(pod) && pod.DeletionTimestamp != nil {
			return replaceStoppedPod(v, pod)
		}
	}
	restart := ownRestart(v)
	if restart == nil {
		return step{}
	}
	s := spodstate.NewestByIndex(v.statefulPods.Items)[restart.Indices[0]]
	if s == nil {
		return step{}
	}
	pod := findByName(v.pods.Items, s.Name)
	canRequest := pod != nil && pod.DeletionTimestamp == nil && canBeRenamed(v, s)
	// If somebody removes the finalizer too early, the operator recreates a Pod whose PVC has lost its PV.
	if canRequest && (restartID(pod) == restart.ID || slices.ContainsFunc(pvcRenames(v, s), pvcRename.isDone)) {
		return requestRename(v, s, pod)
	}
	if isGated(v, s) && pod.DeletionTimestamp == nil && restartID(pod) == restart.ID {
		return restartStep(v, s, pod)
	}
	isOpen := func(o v1alpha1.Operation) bool { return o.Spec.Target.Restart == restart.ID && !o.Ended() }
	if pod == nil || !s.Status.Available || slices.ContainsFunc(v.operations.Items, isOpen) {
		return step{waitsFor: fmt.Sprintf("pod %s to be available (see kubectl assent why %[1]s; to go on without that, remove spec.restart)", s.Name)}
	}
	return step{}
}

// canBeRenamed reports whether the StatefulPod is a swapped one whose Pod would return on its PVCs. That is not so during a scale-in,
// a disruption or a further swap.
func canBeRenamed(v *view, s *v1alpha1.StatefulPod) bool {
	if s == nil || v.set == nil || v.set.DeletionTimestamp != nil {
		return false
	}
	isNewest := spodstate.NewestByIndex(v.statefulPods.Items)[s.Spec.Index].Name == s.Name
	hasVolumes := !slices.ContainsFunc(pvcRenames(v, s), pvcRename.lacksVolume)
	return s.Spec.Incarnation > 0 && s.Spec.State == v1alpha1.Running && isNewest && hasVolumes
}

// replaceStoppedPod returns the next step for a deleted Pod that has the finalizer.
func replaceStoppedPod(v *view, pod *corev1.Pod) step {
	old := findByName(v.statefulPods.Items, pod.Name)
	index, _ := v1alpha1.IndexOf(pod.Labels)
	renamed := findByName(v.statefulPods.Items, v1alpha1.PodName(v.name, index, 0))
	switch {
	case renamed != nil:
		return step{writes: removeReplaced(v, pod, old, renamed)}
	case !canBeRenamed(v, old):
		return step{writes: callOffRename(v, pod)}
	case ptr.Deref(pod.DeletionGracePeriodSeconds, 0) > 0:
		// The kubelet deletes a Pod once more, without a grace period, when its containers have stopped and its volumes are unmounted.
		return step{waitsFor: "pod " + pod.Name + " to stop"}
	}
	renames := pvcRenames(v, old)
	if next := createRenamedPVCs(v, renames); !next.isZero() {
		return next
	}
	if next := bindRenamedPVCs(v, index, renames); !next.isZero() {
		return next
	}
	return step{writes: []write{createWrite(toRenamedStatefulPod(v, old))}}
}

// toRenamedStatefulPod returns the StatefulPod that takes the place of a swapped one. Like that of a take-over, it needs no grant to run.
func toRenamedStatefulPod(v *view, old *v1alpha1.StatefulPod) *v1alpha1.StatefulPod {
	s := &v1alpha1.StatefulPod{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: old.Namespace, Name: originalName(v, old), OwnerReferences: old.OwnerReferences,
			Labels: mergeMaps(old.Labels, identityLabels(v.set, old.Spec.Index)),
		},
		Spec: *old.Spec.DeepCopy(),
	}
	s.Spec.Incarnation = 0
	s.Spec.Hostname = ""
	s.Spec.ClaimsFrom = ""
	s.Spec.Grant = nil
	s.Spec.Parameters = nil
	// Only the old status says that the data is bound to a node that the pod is to avoid.
	s.Spec.AvoidNodes = slices.DeleteFunc(s.Spec.AvoidNodes, func(node string) bool { return node == old.Status.Node })
	// Somebody may have deleted the Pod before the approval. It then needs no further restart.
	if restart := ownRestart(v); restart != nil && restart.Indices[0] == s.Spec.Index {
		s.Spec.Restart = restart.ID
	}
	return s
}

// removeReplaced returns the next writes that delete what the renamed StatefulPod has replaced. old is nil once it is deleted.
func removeReplaced(v *view, pod *corev1.Pod, old, renamed *v1alpha1.StatefulPod) []write {
	switch {
	case !renamed.Status.EverAvailable:
		return []write{markEverAvailable(renamed.DeepCopy())}
	case old != nil && len(old.OwnerReferences) > 0:
		// The admission policy assent-made-by-the-operator lets nobody else delete a StatefulPod that has an owner.
		// The set does not adopt it again, because its index is taken.
		return patchWrites(old, func(s *v1alpha1.StatefulPod) { s.OwnerReferences = nil })
	case old != nil:
		return []write{deleteWrite(old)}
	}
	return append(deleteReplacedPVCs(v, pod, renamed), removeFinalizer(pod)...)
}

// withdrawRename returns the writes that call off the renames of Pods that still run. An approved restart then brings the pod back
// under its present name, and does not leave it stopped until the next run.
func withdrawRename(v *view) (writes []write) {
	for i := range v.pods.Items {
		if pod := &v.pods.Items[i]; pod.DeletionTimestamp == nil {
			writes = append(writes, callOffRename(v, pod)...)
		}
	}
	return writes
}

// callOffRename returns the writes that delete the new PVCs that have not got their PVs, and then remove the Pod's finalizer. Such a PVC
// would keep a later pod of its name Pending for ever, once a scale-in has deleted the PV.
func callOffRename(v *view, pod *corev1.Pod) (writes []write) {
	if s := findByName(v.statefulPods.Items, pod.Name); s != nil && v.set != nil {
		for _, rename := range pvcRenames(v, s) {
			if rename.isPending() {
				writes = append(writes, rename.discardWrite())
			}
		}
	}
	return append(writes, removeFinalizer(pod)...)
}
