package testbed

import (
	"context"
	"encoding/json"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"k8s.io/utils/ptr"
)

// This file is for benchmarks that play the kubelet themselves.

// LeavePods outweighs kwok's other stages for pods, and is never due. So kwok plays only the nodes.
const LeavePods = `---
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata:
  name: leave-pods
spec:
  resourceRef:
    apiGroup: v1
    kind: Pod
  selector:
    matchExpressions:
      - key: .metadata.name
        operator: Exists
  weight: 1
  delay:
    durationMilliseconds: 86400000
  next:
    statusTemplate: "{}"
`

// ReportPod writes the status of a pod that runs.
func ReportPod(ctx context.Context, clients kubernetes.Interface, pod *corev1.Pod, ip string, started metav1.Time, ready corev1.ConditionStatus) error {
	container := pod.Spec.Containers[0]
	patch, err := json.Marshal(map[string]any{"metadata": map[string]any{"uid": pod.UID}, "status": corev1.PodStatus{
		Phase: corev1.PodRunning, PodIP: ip, StartTime: &started,
		Conditions: []corev1.PodCondition{
			{Type: corev1.ContainersReady, Status: ready, LastTransitionTime: metav1.Now()},
			{Type: corev1.PodReady, Status: ready, LastTransitionTime: metav1.Now()},
		},
		ContainerStatuses: []corev1.ContainerStatus{{
			Name: container.Name, Image: container.Image, Ready: ready == corev1.ConditionTrue, Started: ptr.To(true),
			State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: started}},
		}},
	}})
	if err == nil {
		_, err = clients.CoreV1().Pods(pod.Namespace).Patch(ctx, pod.Name, types.StrategicMergePatchType, patch, metav1.PatchOptions{}, "status")
	}
	return err
}
