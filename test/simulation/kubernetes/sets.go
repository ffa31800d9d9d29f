package kubernetes

import (
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
)

// The values of a retention policy.
const (
	Retain = appsv1.RetainPersistentVolumeClaimRetentionPolicyType
	Delete = appsv1.DeletePersistentVolumeClaimRetentionPolicyType
)

// NewStatefulSet has three pods of the image db:v1, a PVC for each, and the API server's defaults that the model reads.
func NewStatefulSet(namespace, name string) *appsv1.StatefulSet {
	return &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name}, Spec: appsv1.StatefulSetSpec{
		Replicas: ptr.To[int32](3), RevisionHistoryLimit: ptr.To[int32](10), ServiceName: name,
		PodManagementPolicy: appsv1.OrderedReadyPodManagement, UpdateStrategy: Rolling(0),
		PersistentVolumeClaimRetentionPolicy: &appsv1.StatefulSetPersistentVolumeClaimRetentionPolicy{WhenScaled: Retain, WhenDeleted: Retain},
		Selector:                             &metav1.LabelSelector{MatchLabels: map[string]string{"app": name}},
		Template: corev1.PodTemplateSpec{
			ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"app": name}},
			Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "db", Image: "db:v1"}}},
		},
		VolumeClaimTemplates: []corev1.PersistentVolumeClaim{{ObjectMeta: metav1.ObjectMeta{Name: "data"}, Spec: corev1.PersistentVolumeClaimSpec{
			AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
			Resources:   corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")}},
		}}},
	}}
}

// Rolling is RollingUpdate with the block rollingUpdate.
func Rolling(partition int32) appsv1.StatefulSetUpdateStrategy {
	strategy := BareRolling()
	strategy.RollingUpdate = &appsv1.RollingUpdateStatefulSetStrategy{Partition: &partition}
	return strategy
}

// BareRolling is the type alone, as many charts write it. The API server adds no block then.
func BareRolling() appsv1.StatefulSetUpdateStrategy {
	return appsv1.StatefulSetUpdateStrategy{Type: appsv1.RollingUpdateStatefulSetStrategyType}
}

// OnDelete is that strategy.
func OnDelete() appsv1.StatefulSetUpdateStrategy {
	return appsv1.StatefulSetUpdateStrategy{Type: appsv1.OnDeleteStatefulSetStrategyType}
}
