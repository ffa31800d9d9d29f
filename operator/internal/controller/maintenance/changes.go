package maintenance

import (
	"reflect"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/predicate"

	"assent.dev/assent/operator/api/v1alpha1"
	plan "assent.dev/assent/operator/internal/plan/maintenance"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// changed lets an update pass only when what is looked at differs: most updates of pods and nodes are of no concern.
func changed[T client.Object](look func(T) any) predicate.Predicate {
	return predicate.Funcs{UpdateFunc: func(e event.UpdateEvent) bool {
		return !reflect.DeepEqual(look(e.ObjectOld.(T)), look(e.ObjectNew.(T)))
	}}
}

func ofIndex(o client.Object) any { return o.GetGeneration() }

func ofStatefulPod(s *v1alpha1.StatefulPod) any {
	return []any{
		s.Spec.State, s.Spec.Node, s.Spec.AvoidNodes, s.Status.Node, s.Status.NodeBound, plan.CannotSwap(s), statefulpod.Open(s),
		s.Annotations[v1alpha1.AnnotationEvictionWish], plan.RebuildNode(s),
	}
}

func ofPod(p *corev1.Pod) any {
	return []any{p.UID, p.Spec.NodeName, p.DeletionTimestamp != nil, statefulpod.Terminal(p)}
}

func (c *Controller) ofNode(n *corev1.Node) any {
	return []any{n.UID, plan.MarkOf(n), plan.AnswerOf(n), n.Spec.Unschedulable, n.Spec.Taints, plan.Ready(n), plan.Lost(n), c.Drainers.Emptying(n), c.Drainers.Emptying(n, "")}
}
