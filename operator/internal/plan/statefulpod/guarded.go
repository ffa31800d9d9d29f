package statefulpod

import (
	"cmp"

	"assent.dev/assent/operator/api/v1alpha1"
)

// WantedRestart is the restart id that a guarded pod is to have: the UID of the Pod that its controller last tried to delete.
func WantedRestart(spod *v1alpha1.StatefulPod) string {
	return cmp.Or(spod.Annotations[v1alpha1.AnnotationDeletionWish], spod.Spec.Restart)
}

// MakeDeletes is Make for a pod that another controller creates, with its claims, and replaces when it fails. It only deletes, as approved.
func MakeDeletes(in Input) Plan { return planWith(in, onlyDelete) }

func onlyDelete(in Input, p *Plan) {
	if ActiveRebuild(in.StatefulPod) != nil {
		planRebuild(in, p)
	}
	switch {
	case p.Verb != Nothing, p.Impossible != "":
	// A deletion of claims that cannot be acted on anymore is abandoned, also if the Pod is back meanwhile.
	case in.Pod == nil, DeletesClaims(in.StatefulPod) && !usable(in):
		deleteClaims(in, p)
	case Owned(in.StatefulPod, in.Pod) && in.Pod.DeletionTimestamp == nil && awaitsAct(in):
		act(in, p)
	}
}
