package webhook

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/plan/guard"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// observeDeletion records a delete that mode Enforce would have held.
func (o Options) observeDeletion(ctx context.Context, d guard.Delete) error {
	key, set := client.ObjectKey{Namespace: d.Pod.Namespace, Name: d.Pod.Labels[v1alpha1.LabelSet]}, &v1alpha1.LiStatefulSet{}
	if _, err := kube.Get(ctx, o.Cached, key, set); err != nil || !guard.Observes(set) || d.Exempt() {
		return err
	}
	rule, err := kube.ReadRule(ctx, o.Writer, key.Namespace)
	// The label holds only controllers.
	if rule == nil || !guard.Targeted(set) && !slices.Contains(slices.Concat(rule.StatefulSetControllers, rule.OtherControllers), d.User.Username) {
		return err
	}
	// The controller deletes a surplus pod before a cache has the new replicas.
	w, err := o.Targets.Workload(ctx, o.Live, key, set, o.Guarded...)
	if w.Observed() && w.HoldsDelete(d.Pod, slices.Contains(rule.StatefulSetControllers, d.User.Username)) {
		o.recordStep(ctx, set, w.StepOf(d.Pod), d.Pod)
	}
	return err
}

// observeEviction records an eviction that mode Enforce would have held.
func (o Options) observeEviction(ctx context.Context, s subject) {
	pod := &corev1.Pod{}
	if guard.Observes(s.set) && o.Cached.Get(ctx, s.key, pod) == nil && s.workload.Has(pod) &&
		pod.DeletionTimestamp == nil && !statefulpod.Terminal(pod) && pod.Spec.NodeName != "" {
		o.recordStep(ctx, s.set, v1alpha1.Disrupt, pod)
	}
}

// recordStep asks before the webhook answers: afterwards the facts would show the pod as down.
func (o Options) recordStep(ctx context.Context, set *v1alpha1.LiStatefulSet, kind v1alpha1.OperationType, pod *corev1.Pod) {
	if step := o.WouldHold(ctx, set, kind, pod.Name); step != nil {
		step.Time, step.Pod, step.PodUID, step.Type = metav1.NewTime(o.Clock.Now()), pod.Name, string(pod.UID), kind
		o.Recorder.Record(ctx, client.ObjectKeyFromObject(set), *step)
	}
}
