package statefulpod

import (
	"cmp"

	"assent.dev/assent/operator/api/v1alpha1"
)

// WantedRestart returns the desired restart id of a guarded pod: the UID of the Pod that its controller last tried to delete.
func WantedRestart(spod *v1alpha1.StatefulPod) string {
	return cmp.Or(spod.Annotations[v1alpha1.AnnotationDeletionWish], spod.Spec.Restart)
}

// MakeDeletes is Make for a guarded pod. Another controller creates that Pod and its PVCs, and replaces it when it fails, so
// MakeDeletes plans only approved deletions.
func MakeDeletes(in Input) Plan { return planWith(in, planOnlyDeletes) }

// planOnlyDeletes plans the next write of a rebuild, or else an approved deletion of the PVCs or the Pod.
func planOnlyDeletes(in Input, p *Plan) {
	if ActiveRebuild(in.StatefulPod) != nil {
		planRebuild(in, p)
	}
	alreadyPlanned := p.Verb != Nothing || p.Impossible != ""
	if alreadyPlanned {
		return
	}
	switch {
	case in.Pod == nil:
		planPVCDeletion(in, p)
	case DeletesPVCs(in.StatefulPod) && !approvalIsUsable(in):
		// The Pod exists, but the PVC deletion still has to be abandoned. planPVCDeletion does that without a usable approval.
		planPVCDeletion(in, p)
	case Owned(in.StatefulPod, in.Pod) && in.Pod.DeletionTimestamp == nil && hasGrantToActOn(in):
		actOnGrant(in, p)
	}
}
