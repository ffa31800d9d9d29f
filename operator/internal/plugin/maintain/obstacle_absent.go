package maintain

import (
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/workload"
	"assent.dev/assent/operator/internal/plan/maintenance"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// lostDiskOfAbsentPod returns the finding for a local PVC that no pod on the node has. Its pod may be Pending after a drain, or not
// recreated yet. A guarded pod blocks even with consent to a rebuild, because the operator may report the node empty without one.
func (s *survey) lostDiskOfAbsentPod(node string, pvc *corev1.ObjectReference) finding {
	const begin = "Replacing node %s loses the data of PVC %s/%s"
	member := s.findStatefulPodOf(node, pvc)
	if member != nil && workload.OfPod(member).Creates() && maintenance.On(member, node) {
		return noteFinding(begin+". A swap replaces pod %s with one that starts with empty volumes.", node, pvc.Namespace, pvc.Name, nameOf(member))
	}
	pod := s.findPodNeeding(pvc)
	if pod == "" && member != nil {
		pod = member.Name
	}
	if pod == "" {
		return noteFinding(begin+", which no pod uses now. Copy it first if you need it.", node, pvc.Namespace, pvc.Name)
	}
	return blockingFinding(begin+". Pod %s/%s needs it, and is not running now. Let the pod return and move its data first, or retire this node by hand.",
		node, pvc.Namespace, pvc.Name, pvc.Namespace, pod)
}

// findStatefulPodOf returns the StatefulPod that has the node's local PVC, or nil.
func (s *survey) findStatefulPodOf(node string, pvc *corev1.ObjectReference) *v1alpha1.StatefulPod {
	var candidate *v1alpha1.StatefulPod
	for i := range s.StatefulPods {
		member := &s.StatefulPods[i]
		if member.Namespace != pvc.Namespace {
			continue
		}
		if slices.Contains(statefulpod.PVCNames(member), pvc.Name) {
			return member
		}
		// In a group of pods only the Pod names its PVCs. While that Pod is away, any local PVC of its last node may be one of them.
		hasUnnamedDisk := member.Spec.Guarded && len(member.Spec.Claims) == 0 && member.Status.NodeLocal && member.Status.Node == node
		if hasUnnamedDisk && !slices.ContainsFunc(s.on[node], func(r *resident) bool { return nameOf(r) == nameOf(member) }) {
			candidate = member
		}
	}
	return candidate
}

// findPodNeeding returns the name of a pod that waits for the PVC, or that will be recreated with it. It returns "" if there is none.
func (s *survey) findPodNeeding(pvc *corev1.ObjectReference) string {
	for i := range s.Pods {
		pod := &s.Pods[i]
		if pod.Namespace != pvc.Namespace || !mountsPVC(&pod.Spec, pvc.Name) {
			continue
		}
		willBeRecreated := pod.Spec.RestartPolicy == corev1.RestartPolicyAlways && metav1.GetControllerOfNoCopy(pod) != nil
		if !statefulpod.Terminal(pod) || willBeRecreated {
			return pod.Name
		}
	}
	for i := range s.statefulSets {
		set := &s.statefulSets[i]
		if set.Namespace != pvc.Namespace {
			continue
		}
		pod := desiredPodWithPVC(set, pvc.Name)
		if pod != "" {
			return pod
		}
	}
	return ""
}

// desiredPodWithPVC returns the name of a pod that the StatefulSet's spec asks for and that has the PVC, or "".
func desiredPodWithPVC(set *appsv1.StatefulSet, pvc string) string {
	first := int64(ptr.Deref(set.Spec.Ordinals, appsv1.StatefulSetOrdinals{}).Start)
	replicas := int64(ptr.Deref(set.Spec.Replicas, 1))
	for i := range set.Spec.VolumeClaimTemplates {
		suffix, hasPrefix := strings.CutPrefix(pvc, v1alpha1.ClaimName(set.Spec.VolumeClaimTemplates[i].Name, set.Name)+"-")
		ordinal, err := strconv.ParseInt(suffix, 10, 32)
		if hasPrefix && err == nil && ordinal >= first && ordinal < first+replicas {
			return set.Name + "-" + suffix
		}
	}
	if replicas > 0 && mountsPVC(&set.Spec.Template.Spec, pvc) {
		return set.Name + "-" + strconv.FormatInt(first, 10)
	}
	return ""
}

// mountsPVC reports whether the spec names the PVC. It ignores ephemeral volumes, since the pod's successor gets new ones.
func mountsPVC(spec *corev1.PodSpec, pvc string) bool {
	return slices.ContainsFunc(spec.Volumes, func(v corev1.Volume) bool {
		return v.PersistentVolumeClaim != nil && v.PersistentVolumeClaim.ClaimName == pvc
	})
}
