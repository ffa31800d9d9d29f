package statefulpod

import (
	"context"
	"errors"
	"fmt"

	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/workload"
	"assent.dev/assent/operator/internal/plan/maintenance"
	plan "assent.dev/assent/operator/internal/plan/statefulpod"
)

// +kubebuilder:rbac:groups="",resources=pods/eviction,verbs=create

// evictionRefused is somebody's definite no. Whatever its HTTP code was, the Pod is untouched.
type evictionRefused struct{ reason v1alpha1.Reason }

func (e evictionRefused) Error() string { return e.reason.Message }

// Unwrap makes its outcome Refused.
func (e evictionRefused) Unwrap() error { return apierrors.NewTooManyRequests(e.reason.Message, 0) }

// evict takes a pod off its node as a drain would, so that the users' PDBs and the cluster's admission rules have their say.
func (c *Controller) evict(ctx context.Context, pods *kube.Pods, in plan.Input) error {
	var gracePeriod *int64
	if asked, err := maintenance.EvictionOf(in.StatefulPod); err == nil && asked != nil && asked.PodUID == string(in.Pod.UID) {
		gracePeriod = asked.GracePeriodSeconds
	}
	err := pods.EvictPod(ctx, in.Pod, gracePeriod)
	switch {
	case kube.RefusedByAdmission(err):
		return evictionRefused{v1alpha1.Reason{
			Code: acmrequest.CodeEvictionRefused, Message: fmt.Sprintf("the policy approves, and Kubernetes refuses the eviction: %.512s", errors.Unwrap(err).Error()),
		}}
	case kube.RefusedByPDB(err):
		if err := c.onlyOwnPDB(ctx, in); err != nil {
			return err
		}
	case !kube.MayNotEvict(err):
		return err
	}
	return pods.DeletePod(ctx, in.Pod, gracePeriod)
}

// onlyOwnPDB is nil if the set's own PDB has caused the refusal. That one is for evictions that no policy has approved.
func (c *Controller) onlyOwnPDB(ctx context.Context, in plan.Input) error {
	reads := &kube.Reads{From: c.deps.Live, Namespace: in.Pod.Namespace}
	own, others := workload.PDBsOf(in.Pod, in.StatefulPod.Spec.Set, kube.List(ctx, reads, &policyv1.PodDisruptionBudgetList{}).Items)
	switch {
	case reads.Err != nil, !own && len(others) == 0:
		return evictionRefused{v1alpha1.Reason{Code: acmrequest.CodeCapFull, Message: "a PodDisruptionBudget refuses the eviction; it is tried again"}}
	case own && (len(others) == 0 || len(others) == 1 && others[0].Status.DisruptionsAllowed > 0):
		return nil
	}
	return evictionRefused{workload.HeldBy(others)}
}
