package takeover

import (
	"context"
	"slices"
	"strconv"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
)

const (
	commandGiveBack = "give-back"
	// finalizer holds the deleted set. Its name is advice to whoever finds the set stuck.
	finalizer = "assent.dev/run-give-back-again"
)

// giveBack deletes the set under a finalizer. The operator makes and approves nothing for a deleted set, and the garbage
// collector takes nothing from an owner that still exists. So pods, claims and Services can be released one by one.
type giveBack struct{}

func (giveBack) command() string { return commandGiveBack }

func (giveBack) kinds() (from, to string) { return setKind.Kind, statefulSetKind.Kind }

func (giveBack) owners(v *view) (from, to client.Object) {
	to, from = v.owners()
	return from, to
}

func (giveBack) retire(v *view) write {
	if !slices.Contains(v.set.Finalizers, finalizer) {
		return patch(v.set, func(s *v1alpha1.LiStatefulSet) { s.Finalizers = append(s.Finalizers, finalizer) })[0]
	}
	return remove(v.set, client.PropagationPolicy(metav1.DeletePropagationBackground))
}

// handOver creates the StatefulSet with OnDelete and unguarded. Its controller replaces every pod whose label
// controller-revision-hash is not status.updateRevision, and only that controller can tell the value.
func (giveBack) handOver(v *view) (step, error) {
	if v.set != nil {
		return leaveSet(v), nil
	}
	want, err := asApplied(v, v.journal.StatefulSet)
	if err != nil {
		return step{}, err
	}
	if v.statefulSet == nil {
		want.Labels = foreign(want.Labels)
		want.Spec.UpdateStrategy = appsv1.StatefulSetUpdateStrategy{Type: appsv1.OnDeleteStatefulSetStrategyType}
		whole := func(ctx context.Context, c client.Client) error { return kube.Create(ctx, c, want, v.unknown) }
		return step{writes: []write{{"create " + describe(want), whole}}}, nil
	}
	if s := markUpToDate(v); len(s.writes) > 0 || s.waitsFor != "" {
		return s, nil
	}
	return step{writes: patch(v.statefulSet, func(s *appsv1.StatefulSet) {
		s.Labels = merged(want.Labels, s.Labels)
		if s.Spec.UpdateStrategy.Type != want.Spec.UpdateStrategy.Type { // the API server adds defaults to the rest
			s.Spec.UpdateStrategy = want.Spec.UpdateStrategy
		}
	})}, nil
}

// leaveSet releases everything, and lets the set go after a look that finds nothing left. The claims come first, and the
// Services select the pods at every moment.
func leaveSet(v *view) step {
	var claims, labels, services, pods []write
	for _, c := range v.claims.Items {
		if c.Labels[v1alpha1.LabelSet] == v.name || slices.ContainsFunc(c.OwnerReferences, is(v.set.UID)) {
			claims = append(claims, patch(&c, func(c *corev1.PersistentVolumeClaim) {
				release(c, v.set.UID)
				c.Labels = merged(c.Labels, v.journal.StatefulSet.Spec.Selector.MatchLabels)
			})...)
		}
	}
	for _, s := range ownServices(v) {
		services = append(services, patch(s, func(s *corev1.Service) { releaseService(v, s) })...)
	}
	for _, s := range v.statefulPods.Items {
		pod := named(v.pods.Items, s.Name)
		if pod == nil {
			continue
		}
		labels = append(labels, patch(pod, func(p *corev1.Pod) {
			p.Labels = merged(v.journal.StatefulSet.Spec.Template.Labels, p.Labels)
			p.Labels[appsv1.StatefulSetPodNameLabel], p.Labels[appsv1.PodIndexLabel] = p.Name, strconv.Itoa(int(s.Spec.Index))
		})...)
		pods = append(pods, patch(pod, func(p *corev1.Pod) {
			release(p, s.UID)
			delete(p.Labels, appsv1.StatefulSetRevisionLabel)
			p.Annotations = usersAnnotations(p.Annotations)
		})...)
	}
	for _, writes := range [][]write{append(claims, labels...), append(services, pods...), withoutFinalizer(v.set)} {
		if len(writes) > 0 {
			return step{writes: writes}
		}
	}
	return step{waitsFor: "Kubernetes to delete the LiStatefulSet"}
}

// release takes an owner and the operator's labels off an object. With the labels, the operator would adopt it again.
func release(o client.Object, owner types.UID) {
	o.SetOwnerReferences(slices.DeleteFunc(o.GetOwnerReferences(), is(owner)))
	o.SetLabels(foreign(o.GetLabels()))
}

func is(owner types.UID) func(metav1.OwnerReference) bool {
	return func(o metav1.OwnerReference) bool { return o.UID == owner }
}

func withoutFinalizer(set *v1alpha1.LiStatefulSet) []write {
	if set == nil {
		return nil
	}
	return patch(set, func(s *v1alpha1.LiStatefulSet) {
		s.Finalizers = slices.DeleteFunc(s.Finalizers, func(f string) bool { return f == finalizer })
	})
}

// markUpToDate labels the pods, and waits until the StatefulSet controller counts them: its cache may lag. The label is
// status.currentRevision, which stays that of the first template if somebody has edited the StatefulSet already.
func markUpToDate(v *view) step {
	waiting, status := step{waitsFor: "the StatefulSet controller to adopt the pods"}, v.statefulSet.Status
	if status.ObservedGeneration != v.statefulSet.Generation {
		return waiting
	}
	var s step
	var current int32
	for _, pod := range v.pods.Items {
		if pod.DeletionTimestamp != nil || !selects(v.statefulSet.Spec.Selector, pod.Labels) {
			continue
		}
		switch pod.Labels[appsv1.StatefulSetRevisionLabel] {
		case "":
			s.writes = append(s.writes, patch(&pod, func(p *corev1.Pod) { p.Labels[appsv1.StatefulSetRevisionLabel] = status.CurrentRevision })...)
		case status.CurrentRevision:
			current++
		}
	}
	if len(s.writes) == 0 && status.CurrentReplicas < current {
		return waiting
	}
	return s
}
