package operation

import (
	"cmp"
	"fmt"
	"slices"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/workload"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// follow approves a guarded Pod as its controller created it, after the previous Pod failed or a person deleted it. The status must
// name this very Pod: a lagging cache may still show the previous one.
func (snap *snapshot) follow(s *v1alpha1.StatefulPod) *change {
	pod := snap.pods[s.Name]
	if workload.OfPod(s).Creates() || pod == nil || s.Status.PodUID != string(pod.UID) || statefulpod.AtApproved(s, pod) && s.Spec.State == v1alpha1.Running {
		return nil
	}
	open := statefulpod.Open(s)
	if open {
		// The grant of a superseded step stays open, and nobody else takes it back.
		if by := snap.instanceOf(s.Spec.Grant.Operation, s.Name); by == nil || !by.before.State.Ended() {
			return nil
		}
	}
	revision := pod.Labels[v1alpha1.LabelRevision]
	return &change{"its controller has recreated the Pod, at revision " + revision, func(s *v1alpha1.StatefulPodSpec) {
		s.Revision, s.Restart, s.State = revision, pod.Labels[v1alpha1.LabelRestart], v1alpha1.Running
		if open {
			s.Grant = nil
		}
	}}
}

// doesAsAsked keeps a delete from doing more, or less, than the step that would be approved. Only another controller's Pod can.
func (snap *snapshot) doesAsAsked(i *instance) v1alpha1.Reason {
	s, pod, kind := i.statefulPod(), i.pod(), workload.Of(i.set)
	switch {
	case kind.Creates() || s == nil || i.op.Spec.Type == v1alpha1.ScaleIn:
	case pod == nil, !statefulpod.AtApproved(s, pod):
		return v1alpha1.Reason{Code: acmrequest.CodePodBusy, Message: workload.FactsOf(i.set).Maker + " is recreating the Pod"}
	case i.op.Spec.Type == v1alpha1.Disrupt && kind.ComesBackAt(i.set, s) != s.Spec.Revision:
		return v1alpha1.Reason{Code: acmrequest.CodePodBusy, Message: fmt.Sprintf(
			"it would come back at revision %s, so it leaves its node once that update is approved; see: kubectl get op", kind.ComesBackAt(i.set, s))}
	case i.op.Spec.Type == v1alpha1.Deployment && snap.updatedToLeave(i):
		return snap.lowerFirst(i)
	case i.op.Spec.Type == v1alpha1.Deployment:
		// With OrderedReady it would not come back before the lower ones (processReplica in Kubernetes).
		return cmp.Or(snap.createdFirst(i), snap.lowerFirst(i))
	}
	return v1alpha1.Reason{}
}

// createdFirst: no serving pod is updated while a wanted one has never had a Pod. No cap counts that one, yet Kubernetes too
// creates all pods before it updates any (updateStatefulSet). A drain does not wait for it.
func (snap *snapshot) createdFirst(i *instance) v1alpha1.Reason {
	n := snap.uncreated[i.set.Name]
	if n == 0 || snap.down(i.statefulPod()) || snap.forced(i) || snap.leavesNode(i) {
		return v1alpha1.Reason{}
	}
	return v1alpha1.Reason{Code: acmrequest.CodePodBusy, Message: fmt.Sprintf(
		"%s has yet to create %d of its pods; asked once they exist", workload.FactsOf(i.set).Maker, n)}
}

// updatedToLeave says whether a pod is updated only because it leaves its node: OnDelete or a partition would leave it as it is.
func (snap *snapshot) updatedToLeave(i *instance) bool {
	return i.op.Spec.Type == v1alpha1.Deployment && !workload.Of(i.set).RollsOut(i.set, i.spec.Index) && snap.leavesNode(i)
}

func (snap *snapshot) leavesNode(i *instance) bool {
	return slices.ContainsFunc(snap.indexes[i.op.Spec.PodIndex].Spec.Maintenance, func(m v1alpha1.MaintenanceWish) bool { return m.Index == i.spec.Index })
}
