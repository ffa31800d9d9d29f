package operation

import (
	"fmt"
	"slices"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/plan/policy"
)

// Hold is the rule that last held a step. The zero value is none.
type Hold struct {
	Code string
	// Revision is that of the bundle. It is empty for a denial that was read from the status.
	Revision string
}

// after is the hold that a refusal leaves. One of the system alone, such as facts.stale, says nothing about the rule.
func (h Hold) after(d acmrequest.Decision) Hold {
	if at := slices.IndexFunc(d.Reasons, acmrequest.ByPolicy); at >= 0 && d.Revision != "" {
		return Hold{Code: d.Reasons[at].Code, Revision: d.Revision}
	}
	return h
}

// liftedBy says whether another revision of the policy has answered, and no longer gives the code.
func (h Hold) liftedBy(d acmrequest.Decision) bool {
	answered := d.Verdict == acmrequest.Approve || slices.ContainsFunc(d.Reasons, acmrequest.ByPolicy)
	return h.Code != "" && answered && d.Revision != "" && d.Revision != h.Revision &&
		!slices.ContainsFunc(d.Reasons, func(r v1alpha1.Reason) bool { return r.Code == h.Code })
}

// Lifted describes, by set, a step that a rule held and that the answer frees. That catches each way to change the rules: an edit of
// the Policy, of its ConfigMap or its download, of a mounted bundle, or of the floor.
func Lifted(asked Asked, answer acmrequest.Answer, lastDecisions map[Ref]LastDecision) map[string]string {
	lifted := map[string]string{}
	for _, d := range answer.Decisions {
		ref := Ref{d.Operation, d.Pod}
		if h := lastDecisions[ref].Hold; h.liftedBy(d) {
			lifted[setOf(asked, ref)] = fmt.Sprintf("%s held %s of Operation %s, and does not in revision %s of policy %s",
				h.Code, d.Pod, d.Operation, d.Revision, asked.Request.Policy)
		}
	}
	return lifted
}

func setOf(asked Asked, ref Ref) string {
	for _, i := range asked.Request.State.GetInstances() {
		if ref == (Ref{i.Operation, i.Pod}) {
			return i.Set
		}
	}
	return ""
}

// policyMissing keeps a bundle from deciding in place of a Policy of its name that is deleted, or that the ACM has not seen yet.
func (snap *snapshot) policyMissing(i *instance) v1alpha1.Reason {
	if i.set == nil || !i.set.Status.PolicyObject || snap.in.Policy != nil && !policy.Unseen(snap.in.Policy) || !snap.in.RunsActions || snap.forced(i) {
		return v1alpha1.Reason{}
	}
	if was := i.set.Status.DecidedBy; was == nil || was.Policy != i.set.Spec.Policy {
		return v1alpha1.Reason{}
	}
	if snap.in.Policy != nil {
		return v1alpha1.Reason{Code: acmrequest.CodeNotAsked, Message: fmt.Sprintf("the Policy called %q is new; asked once the ACM has loaded it", i.set.Spec.Policy)}
	}
	return v1alpha1.Reason{Code: acmrequest.CodeNoBundle, Message: fmt.Sprintf(
		"the Policy called %q was deleted; create it again, or name another policy. To go on with a bundle of that name, let the new one only extend it", i.set.Spec.Policy)}
}
