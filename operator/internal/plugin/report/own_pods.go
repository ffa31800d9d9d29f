package report

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/internal/diagnose/cause"
	"assent.dev/assent/operator/internal/model/workload"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// addOwnPods adds the replicas of the operator and the ACM that their PDBs keep on a cordoned node.
func (r *Reporter) addOwnPods(ctx context.Context, a *Why, node *corev1.Node) error {
	if !node.Spec.Unschedulable {
		return nil
	}
	pods, pdbs, where := &corev1.PodList{}, &policyv1.PodDisruptionBudgetList{}, client.InNamespace(r.Shell.SystemNamespace)
	if err := r.List(ctx, "pods", pods, where); err != nil {
		return err
	}
	if err := r.List(ctx, "poddisruptionbudgets", pdbs, where); err != nil {
		return err
	}
	for i := range pods.Items {
		pod := &pods.Items[i]
		if name := pod.Labels["app.kubernetes.io/name"]; name != "assent-operator" && name != "assent-acm" || pod.Spec.NodeName != node.Name || !statefulpod.Ready(pod) {
			continue
		}
		if _, held := workload.PDBsOf(pod, "", pdbs.Items); len(held) > 0 && held[0].Status.DisruptionsAllowed == 0 {
			a.add(causeOf(nil, "Waiting", cause.OfOwnPod(r.Shell, pod, held[0].Name)))
		}
	}
	return nil
}
