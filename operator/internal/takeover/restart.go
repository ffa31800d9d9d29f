package takeover

import (
	"fmt"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/podstate"
)

// A StatefulSet has one template and one name for each index, and sets no readiness gate. give-back restarts each pod that differs
// while the set still runs. So the policy approves each restart, and the pod keeps its PVs.

// restartPrefix begins the id of each restart that give-back requests.
const restartPrefix = commandGiveBack + "-"

// runsCanary reports whether the pod belongs to a canary whose template is not the set's.
func runsCanary(v *view, s *v1alpha1.StatefulPod) bool {
	e := desiredIndex(v, s.Spec.Index)
	return e.Canary != "" && e.Revision != v.set.Status.UpdateRevision
}

// isGated reports whether the Pod has the readiness gate of spec.trafficDrain.
func isGated(v *view, s *v1alpha1.StatefulPod) bool {
	pod := findByName(v.pods.Items, s.Name)
	return pod != nil && podstate.Gated(pod)
}

// findPod returns the first StatefulPod that matches, or nil.
func findPod(v *view, matches func(*view, *v1alpha1.StatefulPod) bool) *v1alpha1.StatefulPod {
	for i := range v.statefulPods.Items {
		if s := &v.statefulPods.Items[i]; matches(v, s) {
			return s
		}
	}
	return nil
}

// canRemoveCanaries reports whether canaries have to go. That waits for no rollout, since the rollout of a broken canary never ends.
func canRemoveCanaries(v *view) bool {
	isObserved := v.set.Status.ObservedGeneration == v.set.Generation
	return isObserved && len(v.set.Spec.Canaries) > 0 && findPod(v, runsCanary) != nil
}

// noteRestarts names each restart that give-back causes, with its reason.
func noteRestarts(v *view, next *appsv1.StatefulSet, r *report) {
	for _, s := range v.statefulPods.Items {
		pod := findByName(v.pods.Items, s.Name)
		// The rollout of a canary may not have reached the pod yet.
		leavesCanary := runsCanary(v, &s) && pod != nil && pod.Labels[v1alpha1.LabelRevision] != v.set.Status.UpdateRevision
		if leavesCanary {
			r.addNote("Pod %s restarts with its data and the set's template%s, since a StatefulSet has no canary. To keep the version of %s, promote that canary first.",
				s.Name, describeNewImages(pod, &next.Spec.Template.Spec), desiredIndex(v, s.Spec.Index).Canary)
		}
		isUpdated := leavesCanary || (isOutdated(v, &s) && !runsCanary(v, &s) && v.set.Spec.TrafficDrain == nil)
		isRecreated := isUpdated && v.set.Spec.Update != v1alpha1.UpdateInPlaceIfPossible
		switch {
		case s.Spec.Incarnation > 0:
			r.addNote("Pod %s restarts as %s with its data, since a StatefulSet has one name for each index.", s.Name, originalName(v, &s))
		case isGated(v, &s) && !isRecreated:
			r.addNote("Pod %s restarts with its data and without the readiness gate of spec.trafficDrain, which a StatefulSet does not set.", s.Name)
		}
	}
}

// describeNewImages returns the images that the spec would change in the Pod, as " (db:2 becomes db:1)", or "" if there is none.
func describeNewImages(pod *corev1.Pod, spec *corev1.PodSpec) string {
	var changes []string
	for _, now := range pod.Spec.Containers {
		for _, next := range spec.Containers {
			if next.Name == now.Name && next.Image != now.Image {
				changes = append(changes, now.Image+" becomes "+next.Image)
			}
		}
	}
	if len(changes) == 0 {
		return ""
	}
	return " (" + strings.Join(changes, ", ") + ")"
}

// beginRestart returns the next step towards a restart or a rename, or the zero step if none is needed. The set must have passed the checks.
// Gates come last, because every other restart removes the pod's gate too.
func beginRestart(v *view) step {
	if v.set == nil {
		return step{}
	}
	canary := findPod(v, runsCanary)
	swapped := swappedPods(v)
	gated := findPod(v, isGated)
	if canary == nil && len(swapped) == 0 && gated == nil {
		return prepareScaledInPVCs(v)
	}
	dropFields := patchWrites(v.set, func(set *v1alpha1.LiStatefulSet) {
		set.Spec.Canaries = nil
		set.Spec.TrafficDrain = nil
	})
	switch {
	case len(dropFields) > 0:
		return step{writes: dropFields}
	case canary != nil:
		return step{waitsFor: "the operator to take " + canary.Name + " out of its canary"}
	case len(swapped) > 0:
		return requestRename(v, swapped[0], findByName(v.pods.Items, swapped[0].Name))
	}
	return restartStep(v, gated, findByName(v.pods.Items, gated.Name))
}

// restartStep writes spec.restart for one pod, and waits for the approval.
func restartStep(v *view, s *v1alpha1.StatefulPod, pod *corev1.Pod) step {
	writes := patchWrites(v.set, func(set *v1alpha1.LiStatefulSet) {
		set.Spec.Restart = &v1alpha1.Restart{ID: restartID(pod), Indices: []int32{s.Spec.Index}}
	})
	return step{writes: writes, waitsFor: fmt.Sprintf("the policy to approve the restart of %s (see kubectl assent why %[1]s)", s.Name)}
}

// restartID is the same in each run, and differs for each Pod. So no run restarts a Pod twice.
func restartID(pod *corev1.Pod) string { return restartPrefix + string(pod.UID) }

// ownRestart returns the set's spec.restart if this command has written it, or else nil.
func ownRestart(v *view) *v1alpha1.Restart {
	if v.set == nil || v.set.DeletionTimestamp != nil {
		return nil
	}
	r := v.set.Spec.Restart
	if r == nil || !strings.HasPrefix(r.ID, restartPrefix) || len(r.Indices) != 1 {
		return nil
	}
	return r
}
