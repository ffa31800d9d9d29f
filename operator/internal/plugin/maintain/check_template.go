package maintain

import (
	"context"
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// templateOf returns the template of the pod's successor. It returns nil if the pod's controller is not one of Kubernetes', or is unread.
func (c *checker) templateOf(ctx context.Context, r *resident) *corev1.PodTemplateSpec {
	controller := func(kind string, empty client.ObjectList) client.Object {
		list, _ := c.objects.need(ctx, kind, empty, r.Namespace)
		return list.byName[client.ObjectKey{Namespace: r.Namespace, Name: metav1.GetControllerOfNoCopy(r.Pod).Name}]
	}
	switch {
	case r.isControlledBy("ReplicaSet"):
		if set, exists := controller("ReplicaSets", &appsv1.ReplicaSetList{}).(*appsv1.ReplicaSet); exists {
			return &set.Spec.Template
		}
	case r.isControlledBy("ReplicationController"):
		if set, exists := controller("ReplicationControllers", &corev1.ReplicationControllerList{}).(*corev1.ReplicationController); exists {
			return set.Spec.Template
		}
	case r.isControlledBy("Job"):
		if job, exists := controller("Jobs", &batchv1.JobList{}).(*batchv1.Job); exists {
			return &job.Spec.Template
		}
	case r.statefulSet != nil && (r.hasNewTemplate || r.Labels[appsv1.StatefulSetRevisionLabel] == r.statefulSet.Status.UpdateRevision):
		return &r.statefulSet.Spec.Template
	case r.isControlledBy("StatefulSet") && c.statefulSetsUnknown:
		c.objects.noteGap("StatefulSets")
	}
	return nil
}

// getsNewTemplate reports whether the pod's StatefulSet recreates it from another template than its own. As in Kubernetes' page
// "StatefulSets", only the pods below a partition keep their revision.
func (r *resident) getsNewTemplate() bool {
	set := r.statefulSet
	if set == nil || set.Status.UpdateRevision == "" || r.Labels[appsv1.StatefulSetRevisionLabel] == set.Status.UpdateRevision {
		return false
	}
	rolling := set.Spec.UpdateStrategy.RollingUpdate
	first := ptr.Deref(set.Spec.Ordinals, appsv1.StatefulSetOrdinals{}).Start
	return rolling == nil || r.ordinalInName() >= int(first+ptr.Deref(rolling.Partition, 0))
}

// withPlacementOf returns a copy of the pod that has the template's rules for the scheduler.
func withPlacementOf(pod *corev1.Pod, template *corev1.PodSpec) *corev1.Pod {
	next := *pod
	next.Spec.NodeSelector = template.NodeSelector
	next.Spec.Affinity = template.Affinity
	next.Spec.Tolerations = template.Tolerations
	next.Spec.TopologySpreadConstraints = template.TopologySpreadConstraints
	return &next
}

// successorOf returns the pod that the controller would create. Without a template, that is the pod without what the cluster has set.
func successorOf(r *resident, template *corev1.PodTemplateSpec) *corev1.Pod {
	owner := *metav1.GetControllerOfNoCopy(r.Pod)
	owner.BlockOwnerDeletion = nil // setting it may need a right on the owner
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: r.Namespace, Name: r.Name, OwnerReferences: []metav1.OwnerReference{owner}}}
	if template == nil {
		pod.Labels = maps.Clone(r.Labels)
		pod.Annotations = maps.Clone(r.Annotations)
		pod.Spec = *r.Spec.DeepCopy()
		pod.Spec.NodeName = ""
		pod.Spec.Priority = nil
		pod.Spec.PreemptionPolicy = nil
		pod.Spec.Overhead = nil
		pod.Spec.EphemeralContainers = nil
		return pod
	}
	pod.Labels = maps.Clone(template.Labels)
	pod.Annotations = maps.Clone(template.Annotations)
	pod.Spec = *template.Spec.DeepCopy()
	if r.statefulSet == nil {
		pod.Name = ""
		pod.GenerateName = owner.Name + "-"
		return pod
	}
	pod.Labels = labels.Merge(pod.Labels, labels.Set{appsv1.StatefulSetPodNameLabel: r.Name, appsv1.PodIndexLabel: r.Name[strings.LastIndex(r.Name, "-")+1:]})
	for _, pvc := range r.statefulSet.Spec.VolumeClaimTemplates {
		source := corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: pvc.Name + "-" + r.Name}}
		pod.Spec.Volumes = slices.DeleteFunc(pod.Spec.Volumes, func(v corev1.Volume) bool { return v.Name == pvc.Name })
		pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{Name: pvc.Name, VolumeSource: source})
	}
	return pod
}

// containersOf returns the pod's init containers and containers.
func containersOf(pod *corev1.Pod) (all []*corev1.Container) {
	for i := range pod.Spec.InitContainers {
		all = append(all, &pod.Spec.InitContainers[i])
	}
	for i := range pod.Spec.Containers {
		all = append(all, &pod.Spec.Containers[i])
	}
	return all
}

// withDefaultRequests returns a copy of the pod in which a limit without a request is the request too, as the API server sets it.
func withDefaultRequests(pod *corev1.Pod) *corev1.Pod {
	next := pod.DeepCopy()
	for _, container := range containersOf(next) {
		container.Resources.Requests = withDefaults(container.Resources.Requests, container.Resources.Limits)
	}
	return next
}

func withDefaults(own, defaults corev1.ResourceList) corev1.ResourceList {
	all := corev1.ResourceList{}
	maps.Copy(all, defaults)
	maps.Copy(all, own)
	return all
}
