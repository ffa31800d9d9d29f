package statefulpod

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/draining"
	"assent.dev/assent/operator/internal/model/pdb"
	"assent.dev/assent/operator/internal/model/workload"
	plan "assent.dev/assent/operator/internal/plan/statefulpod"
)

// evictionRefused is the error for an eviction that was definitely refused. Whatever its HTTP code was, the Pod is untouched.
type evictionRefused struct{ reason v1alpha1.Reason }

func (e evictionRefused) Error() string { return e.reason.Message }

// Unwrap returns a 429, so that kube.OutcomeOf counts the call as Refused.
func (e evictionRefused) Unwrap() error { return apierrors.NewTooManyRequests(e.reason.Message, 0) }

// evictPod removes the Pod through the Eviction API, so that the users' PDBs and the cluster's admission rules apply. It deletes the Pod
// instead if only the set's own PDB refuses.
func (c *Controller) evictPod(ctx context.Context, pods *kube.Pods, in plan.Input) error {
	var gracePeriod *int64
	asked, err := draining.EvictionOf(in.StatefulPod)
	if err == nil && asked != nil && asked.PodUID == string(in.Pod.UID) {
		gracePeriod = asked.GracePeriodSeconds
	}
	err = pods.EvictPod(ctx, in.Pod, gracePeriod)
	switch {
	case kube.RefusedByAdmission(err):
		return evictionRefused{v1alpha1.Reason{
			Code: acmrequest.CodeEvictionRefused, Message: fmt.Sprintf("the policy approves, and Kubernetes refuses the eviction: %.512s", errors.Unwrap(err).Error()),
		}}
	case kube.RefusedByPDB(err):
		if err := c.checkPDBRefusal(ctx, in); err != nil {
			return err
		}
		return pods.DeletePod(ctx, in.Pod, gracePeriod)
	}
	return err
}

// checkPDBRefusal returns nil if the set's own PDB has caused the refusal, and the other PDBs allow the eviction. Otherwise it returns
// an evictionRefused. The own PDB is only for evictions that no policy has approved.
func (c *Controller) checkPDBRefusal(ctx context.Context, in plan.Input) error {
	reads := &kube.Reads{From: c.deps.Live, Namespace: in.Pod.Namespace}
	all := kube.List(ctx, reads, &policyv1.PodDisruptionBudgetList{}).Items
	if reads.Err != nil { // the eviction has still been refused, so its outcome must not become that of the failed read
		return evictionRefused{v1alpha1.Reason{Code: acmrequest.CodeCapFull, Message: fmt.Sprintf(
			"a PodDisruptionBudget refuses the eviction, and the operator cannot check whether it is the set's own; it is tried again: %.512s", reads.Err.Error())}}
	}
	others := pdb.Cluster{PDBs: workload.WithoutOwnPDB(in.StatefulPod.Spec.Set, all)}
	selecting := pdb.Selecting(in.Pod, others.PDBs)
	hasOwn := len(pdb.Selecting(in.Pod, all)) > len(selecting)
	if hasOwn && !pdb.RefusesNow(in.Pod, selecting) {
		return nil
	}
	cached := &kube.Reads{From: c.deps.Cached, Namespace: in.Pod.Namespace}
	others.Pods = kube.List(ctx, cached, &corev1.PodList{}, client.MatchingLabels{v1alpha1.LabelApplication: in.Pod.Labels[v1alpha1.LabelApplication]}).Items
	verdict := pdb.Judge(in.Pod, others)
	if verdict.Outcome == pdb.Allows || cached.Err != nil {
		return evictionRefused{v1alpha1.Reason{Code: acmrequest.CodeCapFull, Message: "a PodDisruptionBudget refuses the eviction; it is tried again"}}
	}
	return evictionRefused{verdict.Reason()}
}
