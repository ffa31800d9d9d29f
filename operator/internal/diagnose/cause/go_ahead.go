package cause

import (
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/plan/guard"
)

// The commands of this file let a held step go on with the rights of the role edit. Each covers one pod or one check, so the application
// stays guarded.

// goAhead returns the command that completes the step and gives up the least protection. It returns none if the platform's floor holds the
// step.
func goAhead(s situation) Way {
	switch {
	case s.step == nil, heldByFloor(s.step):
		return Way{}
	case s.needsChoiceOfData() && s.isRebuild():
		return liftOneCheck(s)
	case s.awaitsConsentToLoss():
		return acceptLossOfMember(s)
	case s.awaitsRollbackApproval():
		return deletePod(s).withRisk(s.worstCost())
	case s.isRebuild(): // deleting the Pod rebuilds nothing
		return forceRelease(s)
	case s.op.Spec.Type == v1alpha1.SwapPods && slices.ContainsFunc(s.step.Reasons, isOnlyCopy): // no Policy lifts that
		return giveUpDisk(s)
	}
	forOnePod := consentToStep(s)
	if s.endsWithDelete() {
		forOnePod = deletePod(s).withRisk(s.worstCost())
	}
	if s.needsChoiceOfData() {
		return s.chooseData(forOnePod)
	}
	// A setting lets the policy judge the other pods of a rollout. A drain, or a pod that is down, needs only its own step.
	concernsOnePod := s.op.Spec.Type == v1alpha1.Disrupt || s.isUnavailable(s.pod)
	bySetting := liftOneCheck(s)
	if bySetting.Command == "" || (concernsOnePod && s.endsWithDelete()) {
		return forOnePod
	}
	return bySetting
}

func isOnlyCopy(r v1alpha1.Reason) bool { return acmrequest.SystemCode(r) == acmrequest.CodeOnlyCopy }

func heldByFloor(step *v1alpha1.InstanceStatus) bool {
	return slices.ContainsFunc(step.Reasons, func(r v1alpha1.Reason) bool { return r.Kind == v1alpha1.KindFloor })
}

// endsWithDelete reports whether deleting the pod is all that the step does. A LiStatefulSet would restore the pod as it was,
// and so would the operator while it holds a scale-in.
func (s situation) endsWithDelete() bool {
	switch s.op.Spec.Type {
	case v1alpha1.Disrupt:
		return s.isGuarded() || s.op.Spec.Cause == v1alpha1.CauseEviction
	case v1alpha1.Deployment:
		return s.isGuarded()
	default:
		return false
	}
}

func (in *Input) isUnavailable(pod string) bool {
	return slices.ContainsFunc(in.StatefulPods, func(p v1alpha1.StatefulPod) bool { return p.Name == pod && !p.Status.Available })
}

func deletePod(s situation) Way { return s.deletePods(s.pod) }

// deletePods returns the command that deletes pods without an approval. If deletes need an approval, it first adds the annotation that confirms these.
func (s situation) deletePods(pods ...string) Way {
	w := newWay("delete "+strings.Join(pods, ", ")+" yourself", s.kubectlCommand(slices.Concat([]string{"delete", "pod"}, pods)...))
	confirm := newWay(w.Does, s.kubectlCommand(slices.Concat([]string{"annotate", "--overwrite", "pod"}, pods, []string{v1alpha1.AnnotationConfirmDeletion + "=true"})...))
	for _, pod := range pods {
		w.Needs = append(w.Needs, s.rightTo("delete", "pods", pod))
		confirm.Needs = append(confirm.Needs, s.rightTo("patch", "pods", pod))
	}
	if !guard.Targeted(s.Set) {
		return w
	}
	return confirm.followedBy(w)
}

// waitsForRepair reports whether the held step can only follow the repair of the pod that is down.
func (c Cause) waitsForRepair() bool {
	fault := &c.at
	held := c.blockedStep
	if !c.advice.podDown || fault.Input == nil || held.op.Spec.Type == v1alpha1.Disrupt || held.pod == fault.pod {
		return false
	}
	// Kubernetes alone would stop too: at an updated pod that is not Ready, and under OrderedReady at any such pod.
	// It would go on beside an updated pod that is Ready, and the release may be the cure of both.
	isUpdatedAndDown := func(p v1alpha1.StatefulPod) bool { return !p.Status.Available && fault.isUpdated(p.Name) }
	failedItsUpdate := held.op.Spec.Type == v1alpha1.Deployment && slices.ContainsFunc(fault.StatefulPods, isUpdatedAndDown)
	ordered := held.isGuarded() && held.Set.Spec.PodManagementPolicy != appsv1.ParallelPodManagement
	return failedItsUpdate || (ordered && fault.down != nil && fault.Set == held.Set)
}
