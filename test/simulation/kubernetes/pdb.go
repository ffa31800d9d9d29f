package kubernetes

import (
	"context"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// SyncPDB writes a PDB's counts, as the disruption controller does (trySync).
func SyncPDB(ctx context.Context, c client.Client, key client.ObjectKey) error {
	pdb, list := &policyv1.PodDisruptionBudget{}, &corev1.PodList{}
	if err := c.Get(ctx, key, pdb); err != nil {
		return err
	}
	if err := c.List(ctx, list, client.InNamespace(key.Namespace)); err != nil {
		return err
	}
	pods := slices.DeleteFunc(list.Items, func(p corev1.Pod) bool { return !selects(pdb, &p) })
	expected, desired, err := expectations(ctx, c, pdb, pods)
	if err != nil {
		return err
	}
	// Evict deletes the Pod in the same call, so no entry of disruptedPods is ever left to wait for.
	status := policyv1.PodDisruptionBudgetStatus{ObservedGeneration: pdb.Generation, ExpectedPods: int32(expected), DesiredHealthy: int32(desired)}
	for i := range pods {
		if Available(&pods[i]) {
			status.CurrentHealthy++
		}
	}
	if expected > 0 {
		status.DisruptionsAllowed = max(0, status.CurrentHealthy-status.DesiredHealthy)
	}
	pdb.Status = status
	return c.Status().Update(ctx, pdb)
}

// expectations: only a minAvailable that is a number counts the Pods. Everything else refers to the replicas of their
// controllers, and percentages round up (getExpectedPodCount).
func expectations(ctx context.Context, c client.Client, pdb *policyv1.PodDisruptionBudget, pods []corev1.Pod) (expected, desired int, err error) {
	if m := pdb.Spec.MinAvailable; m != nil && m.Type == intstr.Int {
		return len(pods), m.IntValue(), nil
	}
	counted := map[string]bool{}
	for i := range pods {
		owner, set := metav1.GetControllerOf(&pods[i]), &appsv1.StatefulSet{}
		if owner == nil || counted[owner.Name] {
			continue
		}
		if err := c.Get(ctx, client.ObjectKey{Namespace: pdb.Namespace, Name: owner.Name}, set); err != nil {
			return 0, 0, fmt.Errorf("finding the controller of %s: %w", pods[i].Name, err)
		}
		counted[owner.Name], expected = true, expected+int(*set.Spec.Replicas)
	}
	if pdb.Spec.MinAvailable != nil {
		desired, err = intstr.GetScaledValueFromIntOrPercent(pdb.Spec.MinAvailable, expected, true)
		return expected, desired, err
	}
	down, err := intstr.GetScaledValueFromIntOrPercent(pdb.Spec.MaxUnavailable, expected, true)
	return expected, max(0, expected-down), err
}

func selects(pdb *policyv1.PodDisruptionBudget, pod *corev1.Pod) bool {
	selector, err := metav1.LabelSelectorAsSelector(pdb.Spec.Selector)
	return err == nil && selector.Matches(labels.Set(pod.Labels))
}
