package change

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/guard"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

func (e Editor) getStatefulSet(ctx context.Context, key client.ObjectKey) (*unstructured.Unstructured, error) {
	o := &unstructured.Unstructured{}
	o.SetGroupVersionKind(guard.StatefulSetKind)
	err := e.Client.Get(ctx, key, o)
	if apierrors.IsNotFound(err) {
		return nil, fmt.Errorf("namespace %s has no StatefulSet %s; see: %s", key.Namespace, key.Name, e.Shell.Kubectl(key.Namespace, "get", "statefulsets"))
	}
	return o, err
}

// CheckPolicy returns an error if the policy's name cannot be the value of the policy label.
func CheckPolicy(policy string) error {
	if why := guard.BadPolicyName(policy); why != "" {
		return errors.New("--policy: " + why)
	}
	return nil
}

// CheckApplication returns an error unless the application's name is a DNS label, or empty.
func CheckApplication(application string) error {
	if application != "" && len(validation.IsDNS1123Label(application)) > 0 {
		return fmt.Errorf("--application: write at most 63 lower case letters, digits and '-', not %.80q", application)
	}
	return nil
}

// Guard labels a StatefulSet. Unlike kubectl label, it refuses a label that would have no effect.
func (e Editor) Guard(ctx context.Context, key client.ObjectKey, policy, application string) (string, error) {
	labels := object{v1alpha1.LabelPolicy: policy}
	if application != "" {
		labels[v1alpha1.LabelApplication] = application
	}
	o, err := e.getStatefulSet(ctx, key)
	if err != nil {
		return "", err
	}
	patch := object{"metadata": object{"labels": labels}}
	labeled := o.DeepCopy()
	if err := e.mergePatch(ctx, labeled, patch, client.DryRunAll); err != nil {
		return "", err
	}
	w, err := guard.Read(labeled)
	if err != nil {
		return "", err
	}
	// Only the operator's webhook can ask the ACM whether the policy exists. It warns, and never refuses.
	hasNoEffect := slices.ContainsFunc(e.Warnings(), func(w string) bool {
		return strings.Contains(w, "has no effect") || w == guard.NoRule
	})
	if why := w.Unfit(); why != "" || hasNoEffect {
		return "", fmt.Errorf("%s is not labeled: %s", key.Name, cmp.Or(why, "the label would have no effect, as the warning says"))
	}
	see := e.Shell.Kubectl(key.Namespace, append([]string{"assent", "status", key.Name}, e.Shell.ACMFlags...)...)
	return fmt.Sprintf("%s is labeled, and policy %s decides about its pods. No pod restarts. To see it: %s", key.Name, policy, see), e.mergePatch(ctx, o, patch)
}

// refuseIfGroup returns an error if key names a group of pods that a Policy selects, or the owner of those pods. The command does not delete
// that Policy, which may have rules and other applications.
func (e Editor) refuseIfGroup(ctx context.Context, key client.ObjectKey) error {
	sets := &v1alpha1.LiStatefulSetList{}
	_ = e.Client.List(ctx, sets, client.InNamespace(key.Namespace)) //nolint:errcheck // the list only improves an error message
	for i := range sets.Items {
		s := &sets.Items[i]
		if guard.IsGroup(s) && (s.Name == key.Name || strings.HasSuffix(guard.PodCreator(s), " "+key.Name)) {
			return fmt.Errorf("the pods of %s have no label to remove, since Policy %s selects them; narrow its spec.targets, or end the guard of all that it selects: %s",
				key.Name, s.Spec.Policy, e.Shell.Kubectl(key.Namespace, "delete", "policies.assent.dev", s.Spec.Policy))
		}
	}
	return nil
}

// Unguard removes the policy label from a StatefulSet. It fails if a Policy selects the StatefulSet, which would stay guarded.
func (e Editor) Unguard(ctx context.Context, key client.ObjectKey) (string, error) {
	o, err := e.getStatefulSet(ctx, key)
	if err != nil || o.GetLabels()[v1alpha1.LabelPolicy] == "" {
		err = cmp.Or(e.refuseIfGroup(ctx, key), err)
	}
	if err != nil {
		return "", err
	}
	policies, err := snapshot.Policies(ctx, e.Client, key.Namespace)
	if err != nil {
		return "", err
	}
	for i := range policies {
		p := &policies[i]
		createdByTrial := p.Labels[v1alpha1.LabelTrial] != ""
		if createdByTrial && o.GetLabels()[v1alpha1.LabelPolicy] == "" && policies[i:i+1].Select(o) {
			return "", fmt.Errorf("%s has no label to remove, since Policy %s selects it; to end the guard of its application: %s",
				key.Name, p.Name, e.Shell.Kubectl(key.Namespace, "delete", "policies.assent.dev", p.Name))
		}
	}
	if policies.Select(o) {
		return "", fmt.Errorf("a Policy selects %s, so it needs no label to be guarded; change that Policy's spec.targets: %s",
			key.Name, e.Shell.Kubectl(key.Namespace, "edit", "policies.assent.dev"))
	}
	if _, hasLabel := o.GetLabels()[v1alpha1.LabelPolicy]; !hasLabel {
		return key.Name + " is not guarded, so nothing is changed", nil
	}
	removeLabel := object{"metadata": object{"labels": object{v1alpha1.LabelPolicy: nil}}}
	return key.Name + " is not guarded: Kubernetes no longer waits for a policy", e.mergePatch(ctx, o, removeLabel)
}
