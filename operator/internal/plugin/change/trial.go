package change

import (
	"context"
	"errors"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/guarding"
	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/guard"
)

// StartTrial creates a planned Policy. It returns a message that follows the application's name.
func (e Editor) StartTrial(ctx context.Context, planned *v1alpha1.Policy) (string, error) {
	err := e.Client.Create(ctx, planned.DeepCopy())
	if apierrors.IsAlreadyExists(err) {
		stored := &v1alpha1.Policy{}
		if e.Client.Get(ctx, client.ObjectKeyFromObject(planned), stored) == nil && InTrial(stored) { // another run came first
			return "is in the trial already", nil
		}
	}
	if err != nil {
		return "", fmt.Errorf("creating Policy %s: %w", planned.Name, err)
	}
	return fmt.Sprintf("is in the trial: Policy %s extends %s", planned.Name, planned.Spec.Extends), nil
}

// EnforceTrial switches a Policy of the trial to mode Enforce.
func (e Editor) EnforceTrial(ctx context.Context, read *v1alpha1.Policy) error {
	return e.writeUnlessEdited(ctx, read, func(stored *v1alpha1.Policy) error {
		next := stored.DeepCopy()
		Enforce(next)
		return e.Client.Patch(ctx, next, client.MergeFromWithOptions(stored, client.MergeFromWithOptimisticLock{}))
	})
}

// EndTrial deletes a Policy of the trial, unless its team has begun to rely on it. Then it returns why the Policy stays.
func (e Editor) EndTrial(ctx context.Context, read *v1alpha1.Policy) (whyItStays string, err error) {
	if read.Generation > 1 {
		return "somebody has edited it", nil
	}
	// If a set named a deleted Policy, its steps would wait for that Policy.
	named, err := e.isNamedBySet(ctx, read)
	if err != nil {
		return "", err
	}
	if named {
		return "a set names it as its policy", nil
	}
	err = e.writeUnlessEdited(ctx, read, func(stored *v1alpha1.Policy) error {
		return e.Client.Delete(ctx, stored, client.Preconditions{ResourceVersion: &stored.ResourceVersion})
	})
	return "", client.IgnoreNotFound(err)
}

// isNamedBySet reports whether a workload's label or a LiStatefulSet names the Policy.
func (e Editor) isNamedBySet(ctx context.Context, p *v1alpha1.Policy) (bool, error) {
	labeled := &appsv1.StatefulSetList{}
	sets := &v1alpha1.LiStatefulSetList{}
	in := client.InNamespace(p.Namespace)
	if err := errors.Join(
		e.Client.List(ctx, labeled, in, client.MatchingLabels{v1alpha1.LabelPolicy: p.Name}),
		e.Client.List(ctx, sets, in),
	); err != nil {
		return false, fmt.Errorf("listing the sets of Policy %s: %w", p.Name, err)
	}
	namesPolicy := func(s v1alpha1.LiStatefulSet) bool { return s.Spec.Policy == p.Name && !guard.Targeted(&s) }
	return len(labeled.Items) > 0 || slices.ContainsFunc(sets.Items, namesPolicy), nil
}

// writeUnlessEdited calls write, and retries after a conflict with the operator's status updates. It fails if the Policy's spec has changed
// since it was read.
func (e Editor) writeUnlessEdited(ctx context.Context, read *v1alpha1.Policy, write func(stored *v1alpha1.Policy) error) error {
	return retry.RetryOnConflict(retry.DefaultRetry, func() error {
		stored := &v1alpha1.Policy{}
		if err := e.Client.Get(ctx, client.ObjectKeyFromObject(read), stored); err != nil {
			return err
		}
		if stored.UID != read.UID || stored.Generation != read.Generation || !InTrial(stored) {
			return fmt.Errorf("somebody has just changed Policy %s; run the command again", read.Name)
		}
		return write(stored)
	})
}

// IsEnforced reports whether the operator holds the pods of all the named sets. A set that does not exist counts as not held.
func (e Editor) IsEnforced(ctx context.Context, namespace string, names []string) (bool, error) {
	for _, name := range names {
		set := &v1alpha1.LiStatefulSet{}
		if err := e.Client.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, set); err != nil {
			return false, client.IgnoreNotFound(err) // a change of the mode replaces the stand-in, so it may be absent for a moment
		}
		_, holds := guard.FullyGuardedWorkload(set)
		if set.StandsIn() && (guarding.Of(set, guarding.Circumstances{}).Unheld || !holds) {
			return false, nil
		}
	}
	return true, nil
}

// IsReleased reports whether the operator has removed the stand-ins of the named sets, and its labels from their pods and PVCs.
func (e Editor) IsReleased(ctx context.Context, namespace string, names []string) (bool, error) {
	for _, name := range names {
		set := &v1alpha1.LiStatefulSet{}
		err := e.Client.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, set)
		if !apierrors.IsNotFound(err) {
			return false, err
		}
		for _, kind := range []string{"PodList", "PersistentVolumeClaimList"} {
			list := &metav1.PartialObjectMetadataList{}
			list.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind(kind))
			err := e.Client.List(ctx, list, client.InNamespace(namespace), client.MatchingLabels{v1alpha1.LabelSet: name})
			if err != nil || len(list.Items) > 0 {
				return false, err
			}
		}
	}
	return true, nil
}

// EnforceNamed handles the guard command for an application that already has its policy. It enforces a Policy of a trial, even while the ACM
// does not see the members; the API server then warns. The message is empty unless the policy has mode Observe.
func (e Editor) EnforceNamed(ctx context.Context, key client.ObjectKey) (message string, switched bool, err error) {
	p := &v1alpha1.Policy{}
	err = e.Client.Get(ctx, key, p)
	switch {
	case apierrors.IsNotFound(err), apierrors.IsForbidden(err):
		return "", false, nil
	case err != nil:
		return "", false, fmt.Errorf("reading Policy %s: %w", key.Name, err)
	case InTrial(p):
		return fmt.Sprintf("Policy %s has mode Enforce now. No pod restarts", p.Name), true, e.EnforceTrial(ctx, p)
	case p.Spec.Mode == v1alpha1.PolicyObserve:
		return fmt.Sprintf("Policy %s has mode Observe, so nothing is held. Nothing is changed. To enforce it: %s", p.Name, e.EnforceCommand(p)), false, nil
	}
	return "", false, nil
}

// EnforceCommand returns the kubectl command that switches a Policy to mode Enforce.
func (e Editor) EnforceCommand(p *v1alpha1.Policy) string {
	return e.Shell.Kubectl(p.Namespace, "patch", "policies.assent.dev", p.Name, "--type=merge", "-p", `{"spec":{"mode":"Enforce"}}`)
}
