package cause

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/workload"
)

// This file finds out when a rollout is at fault, and builds the command that takes it back.

// startupTime is how long an updated pod may be unready before its update counts as a likely cause.
const startupTime = 2 * time.Minute

// rolloutIsUnfinished reports whether there is a revision to go back to.
func (in *Input) rolloutIsUnfinished() bool {
	to := in.Set.Status.UndoRevision()
	return to != "" && to != in.Set.Status.UpdateRevision
}

// isUpdated reports whether the pod has the revision of a rollout that is not finished.
func (in *Input) isUpdated(pod string) bool {
	p := in.statefulPod(pod)
	return p != nil && in.rolloutIsUnfinished() && p.Status.PodRevision == in.Set.Status.UpdateRevision
}

// takesLongToStart reports whether the pod has been waiting for startupTime to become Ready after its update.
func (s situation) takesLongToStart() bool {
	runs := s.livePod != nil && s.livePod.Status.Phase == corev1.PodRunning && s.livePod.DeletionTimestamp == nil
	isVerifying := s.step.State == v1alpha1.Verifying && s.step.Since != nil
	return runs && isVerifying && s.isUpdated(s.pod) && s.owedUndoIndex() < 0 && s.Now.Sub(s.step.Since.Time) >= startupTime
}

// blameUpdate offers going back if all sick members are updated ones, and nothing else explains their sickness. That is the first
// command only with evidence: a member that is merely not well yet may be copying its data.
func (f *Finder) blameUpdate() {
	var sick []string
	for pod, c := range f.faults {
		if !c.advice.podDown || c.endsByItself() {
			continue
		}
		sickness := f.in.Unhealthy[pod]
		if !c.mayComeFromTemplate() || !f.in.isUpdated(pod) || f.in.wasDownBeforeUpdate(pod) || sickness.DiskFails || sickness.NeedsRebuild {
			return
		}
		sick = append(sick, pod)
	}
	finding := "; only the updated member is sick"
	if len(sick) > 1 {
		finding = "; only updated members are sick"
	}
	for _, pod := range sick {
		c := f.faults[pod]
		if c.showsBadRelease() {
			c.Message += finding
			c.advice.endsWhen += ", for example after a rollback or a newer fix"
			c.advice.ways = slices.Insert(slices.Clone(c.advice.ways), 0, undoBadUpdate)
		} else {
			c.advice.ways = slices.Insert(slices.Clone(c.advice.ways), 0, undoIfAtFault)
		}
		f.faults[pod] = c
	}
}

// endsByItself reports whether the cause is a member's condition that needs nobody.
func (c Cause) endsByItself() bool {
	return c.at.condition != nil && c.at.condition.Ends == v1alpha1.ConditionEndsByItself
}

// showsBadRelease reports whether Kubernetes or the member itself says that the updated pod fails.
func (c Cause) showsBadRelease() bool {
	if c.Code != CodeNotReady && c.Code != CodeMemberDown {
		return true
	}
	pod := c.at.podNamed(c.at.pod)
	return pod != nil && slices.ContainsFunc(pod.Status.ContainerStatuses, keepsCrashing)
}

// keepsCrashing reports whether a container that runs for now has crashed repeatedly, or has run out of memory.
func keepsCrashing(s corev1.ContainerStatus) bool {
	ended := s.LastTerminationState.Terminated
	return ended != nil && (ended.Reason == "OOMKilled" || (ended.ExitCode != 0 && s.RestartCount > 1))
}

// wasDownBeforeUpdate reports whether the pod has been down since it had the revision that an undo would go back to.
func (in *Input) wasDownBeforeUpdate(pod string) bool {
	status := &in.statefulPod(pod).Status
	leftOldRevision := func(i v1alpha1.OperationInstance) bool {
		return i.Pod == pod && i.RevisionFrom == in.Set.Status.UndoRevision()
	}
	return !status.Available && slices.ContainsFunc(in.Operations, func(op *v1alpha1.Operation) bool {
		return op.Spec.Cause == v1alpha1.CauseRollout && status.Since.Before(&op.CreationTimestamp) && slices.ContainsFunc(op.Spec.Instances, leftOldRevision)
	})
}

// mayComeFromTemplate reports whether the cause is a fault of a pod that another template could repair.
func (c Cause) mayComeFromTemplate() bool {
	if condition := c.at.condition; condition != nil {
		return c.advice.podDown && condition.Ends == v1alpha1.ConditionEndsWithConfiguration && !strings.HasPrefix(condition.Name, diskPrefix)
	}
	return c.advice.podDown && slices.Contains([]string{CodeNotReady, CodeMemberDown, CodeCrashes, CodeImage, CodeUnschedulable}, c.Code)
}

// undoBadUpdate offers going back as the repair.
func undoBadUpdate(s situation) Way {
	if !s.pluginSupportsKind() {
		return Way{}
	}
	return s.undoRollout("go back to revision " + s.Set.Status.UndoRevision() + ", which reaches " + s.pod + " first")
}

func undoIfAtFault(s situation) Way {
	return undoBadUpdate(s).onlyIf("the log shows that the release is at fault")
}

// undoRollout returns the command that goes back to the previous spec.
func (s situation) undoRollout(does string) Way {
	if before := s.replicasBeforeRollout(); before > 0 {
		does += fmt.Sprintf(", and to %d pods", before)
	}
	return s.editWorkload(does, "assent", "undo", s.Set.Name)
}

// replicasBeforeRollout returns the replicas from before the edit of the unfinished rollout, or 0 if that edit has not changed them.
func (in *Input) replicasBeforeRollout() int32 {
	before := in.Set.Status.PreviousSpec
	if before == nil || !in.rolloutIsUnfinished() || before.Replicas == workload.Replicas(in.Set) {
		return 0
	}
	return before.Replicas
}

// podsAddedByRollout counts the pods that the edit of the unfinished rollout has added.
func (in *Input) podsAddedByRollout() int {
	before := in.replicasBeforeRollout()
	if before == 0 {
		return 0
	}
	return int(max(0, in.Set.Status.Replicas-before))
}

// goingBackWouldWait reports whether pods have been updated, so that going back would wait for the step's reason too. It would not if
// that reason is about an updated member: that one goes back first.
func (s situation) goingBackWouldWait() bool {
	return int(s.Set.Status.UpdatedReplicas) > s.podsAddedByRollout() && !s.isUpdated(s.stepReason.Subject)
}

// podNamed returns the Pod, or nil if it does not exist or was not read.
func (in *Input) podNamed(name string) *corev1.Pod {
	at := slices.IndexFunc(in.Pods, func(p corev1.Pod) bool { return p.Name == name })
	if at < 0 {
		return nil
	}
	return &in.Pods[at]
}
