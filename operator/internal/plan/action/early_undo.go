package action

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/inplace"
)

// podPoll is how often an awaited pod is read from the cache. The controller does not watch pods, since few actions need them.
const podPoll = time.Second

// AwaitedPods returns the names of the pods whose start begins an undo. Read them after the Operations, or they may be the old pods.
func (in Input) AwaitedPods() (names []string) {
	for _, r := range in.Records() {
		if in.awaitsPod(&r, in.stepOf(&r)) {
			names = append(names, r.Pod)
		}
	}
	return names
}

// awaitsPod reports whether the record's undo begins as soon as the step's pod runs. The step may be nil.
func (in Input) awaitsPod(r *v1alpha1.ActionRecord, step *v1alpha1.InstanceStatus) bool {
	if r.UndoingSince != nil || step == nil || !hasRestartedPod(step) {
		return false
	}
	// The Policy's current value counts too, so that an edit frees a step that is already stuck.
	current := in.actionFor(r.Need)
	policyUndoesEarly := current != nil && current.UndoWhen == v1alpha1.UndoPodRunning
	return r.UndoWhen == v1alpha1.UndoPodRunning || policyUndoesEarly
}

// hasRestartedPod reports whether the step has deleted or updated its pod, and only waits for the pod to be available.
func hasRestartedPod(step *v1alpha1.InstanceStatus) bool {
	return step.State == v1alpha1.Verifying && (step.Stage == v1alpha1.StageRemove || step.Stage == v1alpha1.StageUpdate)
}

// newContainersRun reports whether the pod's new containers have started. The pod may be nil.
func newContainersRun(pod *corev1.Pod, now time.Time) bool {
	if pod == nil || pod.DeletionTimestamp != nil || pod.Status.Phase != corev1.PodRunning {
		return false
	}
	// After an update in place, the old containers run until the node has replaced them.
	behind, _ := inplace.PendingChange(pod, now)
	return behind == ""
}
