package webhook

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/equality"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/guard"
	"assent.dev/assent/operator/internal/plan/policy"
)

// PathPolicy is that of the webhook for Policies.
const PathPolicy = "/review-policies"

// reviewPolicy refuses a Policy with a mistake. A Policy that is stored unchecked shows the mistake in its status, and its new rules do not
// apply.
func (o Options) reviewPolicy(ctx context.Context, req admission.Request) admission.Response {
	p, old := &v1alpha1.Policy{}, &v1alpha1.Policy{}
	stored := &v1alpha1.PolicyList{}
	if err := json.Unmarshal(req.Object.Raw, p); err != nil {
		return admission.Denied(err.Error())
	}
	if err := o.Cached.List(ctx, stored, client.InNamespace(req.Namespace), client.UnsafeDisableDeepCopy); err != nil {
		return allowUnreviewed(ctx, err)
	}
	if why := policy.TooMany(p, stored.Items); why != "" {
		return admission.Denied(why)
	}
	// An unchanged spec passes, so that a finalizer can be removed from a Policy whose rules have become invalid.
	if json.Unmarshal(req.OldObject.Raw, old) == nil && equality.Semantic.DeepEqual(old.Spec, p.Spec) {
		return admission.Allowed("")
	}
	_, err := guard.Targets(p)
	if err := cmp.Or(err, guard.CheckBusyWhen(p.Spec.BusyWhen)); err != nil {
		return admission.Denied(err.Error())
	}
	if p.Spec.ACM != "" && !slices.Contains(o.ACMs, p.Spec.ACM) {
		return admission.Denied(fmt.Sprintf("spec.acm: the operator has no ACM %q; known: %s", p.Spec.ACM, strings.Join(o.ACMs, ", ")))
	}
	problems, warnings := o.CheckPolicy(ctx, p)
	if len(problems) > 0 {
		return admission.Denied(strings.Join(problems, "\n"))
	}
	warnings = append(warnings, o.warnOfUnseenMembers(ctx, old, p)...)
	if p.Spec.Mode == v1alpha1.PolicyObserve && old.Spec.Mode != v1alpha1.PolicyObserve {
		usesPolicy := func(set *v1alpha1.LiStatefulSet) bool { return set.Spec.Policy == p.Name }
		warnings = append(warnings, o.warnOfHeldNodes(ctx, req.Namespace, usesPolicy)...)
	}
	return admission.Allowed("").WithWarnings(warnings...)
}
