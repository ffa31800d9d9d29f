package kubernetes

import (
	"context"
	"errors"
	"slices"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Evict is the Eviction API after admission (EvictionREST.Create). A Pod that does not run needs no PDB's consent.
func Evict(ctx context.Context, c client.Client, key client.ObjectKey) error {
	pod := &corev1.Pod{}
	if err := c.Get(ctx, key, pod); err != nil {
		return err
	}
	if err := SpendPDB(ctx, c, pod); err != nil {
		return err
	}
	if !has(pod, corev1.DisruptionTarget) {
		pod.Status.Conditions = append(pod.Status.Conditions, corev1.PodCondition{
			Type: corev1.DisruptionTarget, Status: corev1.ConditionTrue, Reason: "EvictionByEvictionAPI",
		})
		if err := c.Status().Update(ctx, pod); err != nil {
			return err
		}
	}
	return c.Delete(ctx, pod)
}

// SpendPDB takes one disruption from the stored status. A Pod that is not Ready takes none while the PDB is met.
func SpendPDB(ctx context.Context, c client.Client, pod *corev1.Pod) error {
	if pending(pod) || Ended(pod) || pod.DeletionTimestamp != nil {
		return nil
	}
	list := &policyv1.PodDisruptionBudgetList{}
	if err := c.List(ctx, list, client.InNamespace(pod.Namespace)); err != nil {
		return err
	}
	pdbs := slices.DeleteFunc(list.Items, func(b policyv1.PodDisruptionBudget) bool { return !selects(&b, pod) })
	if len(pdbs) == 0 {
		return nil
	}
	pdb := &pdbs[0]
	met := pdb.Status.DesiredHealthy > 0 && pdb.Status.CurrentHealthy >= pdb.Status.DesiredHealthy
	switch {
	case len(pdbs) > 1:
		return apierrors.NewInternalError(errors.New("this pod has more than one PodDisruptionBudget"))
	case !ready(pod) && (met || ptr.Deref(pdb.Spec.UnhealthyPodEvictionPolicy, "") == policyv1.AlwaysAllow):
		return nil
	case pdb.Status.ObservedGeneration < pdb.Generation, pdb.Status.DisruptionsAllowed == 0:
		err := apierrors.NewTooManyRequests("PDB "+pdb.Name+" allows no disruption", 0)
		err.ErrStatus.Details.Causes = []metav1.StatusCause{{Type: policyv1.DisruptionBudgetCause}}
		return err
	}
	pdb.Status.DisruptionsAllowed--
	return c.Status().Update(ctx, pdb)
}
