package kubernetes

import (
	"context"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// eachPVC visits the Pod's PVCs. One that does not exist comes as it would be created, without a UID.
func (s *syncer) eachPVC(ctx context.Context, pod *corev1.Pod, visit func(*corev1.PersistentVolumeClaim) error) error {
	for i := range s.set.Spec.VolumeClaimTemplates {
		pvc := s.set.Spec.VolumeClaimTemplates[i].DeepCopy()
		pvc.Namespace, pvc.Name = pod.Namespace, pvc.Name+"-"+pod.Name
		pvc.Labels = labels.Merge(pvc.Labels, s.set.Spec.Selector.MatchLabels)
		if err := s.Get(ctx, client.ObjectKeyFromObject(pvc), pvc); client.IgnoreNotFound(err) != nil {
			return err
		}
		if err := visit(pvc); err != nil {
			return err
		}
	}
	return nil
}

func (s *syncer) createPVCs(ctx context.Context, pod *corev1.Pod) error {
	return s.eachPVC(ctx, pod, func(pvc *corev1.PersistentVolumeClaim) error {
		if pvc.UID != "" {
			return nil
		}
		return s.Create(ctx, pvc)
	})
}

// awaitCollection keeps a Pod from being created while a PVC of its predecessor is still to be collected (PodClaimIsStale).
func (s *syncer) awaitCollection(ctx context.Context, pod *corev1.Pod) error {
	return s.eachPVC(ctx, pod, func(pvc *corev1.PersistentVolumeClaim) error {
		if s.set.Spec.PersistentVolumeClaimRetentionPolicy.WhenScaled == appsv1.DeletePersistentVolumeClaimRetentionPolicyType && ofPredecessor(pvc, pod) {
			return errWait
		}
		return nil
	})
}

// setPVCOwners is how the retention policy works: the garbage collector deletes a PVC after its owner. A PVC that an earlier
// Pod owns is left alone (isClaimOwnerUpToDate, updateClaimOwnerRefForSetAndPod).
func (s *syncer) setPVCOwners(ctx context.Context, pod *corev1.Pod) error {
	const deletes = appsv1.DeletePersistentVolumeClaimRetentionPolicyType
	var owners []metav1.OwnerReference
	switch retention := s.set.Spec.PersistentVolumeClaimRetentionPolicy; {
	case retention.WhenScaled == deletes && !Wants(s.set, pod.Name):
		owners = append(owners, *metav1.NewControllerRef(pod, PodKind))
	case retention.WhenDeleted == deletes:
		owners = append(owners, *metav1.NewControllerRef(s.set, StatefulSetKind))
	}
	return s.eachPVC(ctx, pod, func(pvc *corev1.PersistentVolumeClaim) error {
		same := slices.EqualFunc(pvc.OwnerReferences, owners, func(a, b metav1.OwnerReference) bool { return a.UID == b.UID })
		if pvc.UID == "" || same || ofPredecessor(pvc, pod) {
			return nil
		}
		pvc.OwnerReferences = owners
		return s.Update(ctx, pvc)
	})
}

func ofPredecessor(pvc *corev1.PersistentVolumeClaim, pod *corev1.Pod) bool {
	return slices.ContainsFunc(pvc.OwnerReferences, func(o metav1.OwnerReference) bool {
		return o.Kind == PodKind.Kind && o.Name == pod.Name && o.UID != pod.UID
	})
}
