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
	"assent.dev/assent/operator/internal/plan/operation"
)

const (
	commandGiveBack = "give-back"
	finalizer       = operation.FinalizerGiveBack
)

// giveBack deletes the set under a finalizer. The operator creates and approves nothing for a deleted set, and the garbage
// collector takes nothing from an owner that still exists. So pods, PVCs and Services can be released one by one.
type giveBack struct{}

func (giveBack) commandName() string { return commandGiveBack }

func (giveBack) ownerKinds() (from, to string) { return setKind.Kind, statefulSetKind.Kind }

func (giveBack) oldAndNewOwner(v *view) (from, to client.Object) {
	statefulSet, set := v.existingOwners()
	return set, statefulSet
}

// deleteOldOwner adds the finalizer, or deletes the set if it has the finalizer already.
func (giveBack) deleteOldOwner(v *view) write {
	if !hasFinalizer(v.set) {
		return patchWrites(v.set, func(s *v1alpha1.LiStatefulSet) { s.Finalizers = append(s.Finalizers, finalizer) })[0]
	}
	return deleteWrite(v.set, client.PropagationPolicy(metav1.DeletePropagationBackground))
}

// handOver first releases the objects of the deleted set. It then creates the StatefulSet with OnDelete, labels the pods as up to date,
// restores the update strategy, and releases the fields. The StatefulSet is guarded from the start, since a run may end at any write.
// The StatefulSet controller replaces every pod whose label controller-revision-hash is not status.updateRevision,
// and only that controller can compute the value.
func (giveBack) handOver(v *view) (step, error) {
	if v.set != nil {
		if s := renameScaledInPVCs(v); !s.isZero() {
			return s, nil
		}
		return releaseFromSet(v), nil
	}
	want, err := asApplied(v, v.journal.StatefulSet)
	if err != nil {
		return step{}, err
	}
	if v.statefulSet == nil {
		want.Spec.UpdateStrategy = appsv1.StatefulSetUpdateStrategy{Type: appsv1.OnDeleteStatefulSetStrategyType}
		createWithUnknownFields := func(ctx context.Context, c client.Client) error {
			return kube.Create(ctx, c, want, v.unknown)
		}
		return step{writes: []write{{"create " + kindAndName(want), createWithUnknownFields}}}, nil
	}
	if s := markUpToDate(v); !s.isZero() {
		return s, nil
	}
	restore := patchWrites(v.statefulSet, func(s *appsv1.StatefulSet) {
		s.Labels = mergeMaps(want.Labels, s.Labels)
		if s.Spec.UpdateStrategy.Type != want.Spec.UpdateStrategy.Type { // the API server adds defaults to the rest
			s.Spec.UpdateStrategy = want.Spec.UpdateStrategy
		}
	})
	if len(restore) > 0 {
		return step{writes: restore}, nil
	}
	return step{writes: releaseFields(v.statefulSet)}, nil
}

// releaseFromSet returns the next writes that release the PVCs, Services and pods, and removes the set's finalizer once none is left.
// The PVCs come first, and the Services select the pods at every moment.
func releaseFromSet(v *view) step {
	var releasePVCs, labelPods, releaseServices, releasePods []write
	for _, c := range v.pvcs.Items {
		if c.Labels[v1alpha1.LabelSet] == v.name || slices.ContainsFunc(c.OwnerReferences, hasOwnerUID(v.set.UID)) {
			releasePVCs = append(releasePVCs, patchWrites(&c, func(c *corev1.PersistentVolumeClaim) {
				releaseObject(c, v.set.UID)
				c.Labels = mergeMaps(c.Labels, v.journal.StatefulSet.Spec.Selector.MatchLabels)
			})...)
		}
	}
	for _, s := range ownServices(v) {
		releaseServices = append(releaseServices, patchWrites(s, func(s *corev1.Service) { releaseService(v, s) })...)
	}
	for _, s := range v.statefulPods.Items {
		pod := findByName(v.pods.Items, s.Name)
		if pod == nil {
			continue
		}
		labelPods = append(labelPods, patchWrites(pod, func(p *corev1.Pod) {
			p.Labels = mergeMaps(v.journal.StatefulSet.Spec.Template.Labels, p.Labels)
			p.Labels[appsv1.StatefulSetPodNameLabel] = p.Name
			p.Labels[appsv1.PodIndexLabel] = strconv.Itoa(int(s.Spec.Index))
		})...)
		releasePods = append(releasePods, patchWrites(pod, func(p *corev1.Pod) {
			releaseObject(p, s.UID)
			delete(p.Labels, appsv1.StatefulSetRevisionLabel)
			p.Annotations = usersAnnotations(p.Annotations)
		})...)
	}
	for _, writes := range [][]write{append(releasePVCs, labelPods...), append(releaseServices, releasePods...), removeFinalizer(v.set)} {
		if len(writes) > 0 {
			return step{writes: writes}
		}
	}
	return step{waitsFor: "Kubernetes to delete the LiStatefulSet"}
}

// releaseObject removes an owner and the operator's labels from an object. With the labels, the operator would adopt it again.
func releaseObject(o client.Object, owner types.UID) {
	o.SetOwnerReferences(slices.DeleteFunc(o.GetOwnerReferences(), hasOwnerUID(owner)))
	o.SetLabels(withoutReservedKeys(o.GetLabels()))
}

func hasOwnerUID(owner types.UID) func(metav1.OwnerReference) bool {
	return func(o metav1.OwnerReference) bool { return o.UID == owner }
}

func hasFinalizer(o client.Object) bool { return slices.Contains(o.GetFinalizers(), finalizer) }

func removeFinalizer(o client.Object) []write {
	return patchWrites(o, func(o client.Object) {
		o.SetFinalizers(slices.DeleteFunc(o.GetFinalizers(), func(f string) bool { return f == finalizer }))
	})
}

// markUpToDate labels the pods, and waits until the StatefulSet controller counts them: its cache may lag. The label is
// status.currentRevision, which stays that of the first template if somebody has edited the StatefulSet already.
func markUpToDate(v *view) step {
	waiting := step{waitsFor: "the StatefulSet controller to adopt the pods"}
	status := v.statefulSet.Status
	if status.ObservedGeneration != v.statefulSet.Generation {
		return waiting
	}
	var s step
	var labeled int32
	for _, pod := range v.pods.Items {
		if pod.DeletionTimestamp != nil || !selectorMatches(v.statefulSet.Spec.Selector, pod.Labels) {
			continue
		}
		switch pod.Labels[appsv1.StatefulSetRevisionLabel] {
		case "":
			s.writes = append(s.writes, patchWrites(&pod, func(p *corev1.Pod) { p.Labels[appsv1.StatefulSetRevisionLabel] = status.CurrentRevision })...)
		case status.CurrentRevision:
			labeled++
		}
	}
	if len(s.writes) == 0 && status.CurrentReplicas < labeled {
		return waiting
	}
	return s
}
