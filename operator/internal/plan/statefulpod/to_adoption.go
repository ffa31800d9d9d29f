package statefulpod

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

// adoptable says whether a Pod of the StatefulPod's name that nobody owns, as after a restore from a backup, can stay:
// made from what is approved, under its hostname and on its claims. Nothing is taken away by that.
func adoptable(in Input) bool {
	s, pod := in.StatefulPod, in.Pod
	if len(pod.OwnerReferences) > 0 || pod.DeletionTimestamp != nil {
		return false
	}
	if g := inHand(s); g != nil && g.Stage != v1alpha1.StageAdd {
		return false
	}
	index, incarnation, ok := v1alpha1.IdentityOf(pod.Labels)
	same := ok && index == s.Spec.Index && incarnation == s.Spec.Incarnation && pod.Labels[v1alpha1.LabelSet] == s.Spec.Set
	for _, claim := range ClaimNames(s) {
		same = same && uses(pod, claim)
	}
	return same && AtApproved(s, pod) && goesBy(s, pod)
}

// adopt starts nothing, so spec.restore has no say. An add stage needs its approval all the same: a StatefulPod whose grant is
// not acted on may be deleted, and its Pod would go with it.
func adopt(in Input, p *Plan) {
	if awaitsApproval(in.StatefulPod) || permitted(in, p) {
		p.Verb, p.Pod = AdoptPod, adopted(in)
	}
}

// adopted is the Pod with the StatefulPod as its owner.
func adopted(in Input) *corev1.Pod {
	next := in.Pod.DeepCopy()
	next.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(in.StatefulPod, v1alpha1.GroupVersion.WithKind("StatefulPod"))}
	return next
}
