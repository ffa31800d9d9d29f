package drainable

import (
	"cmp"
	"slices"
	"time"

	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/probe"
	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/drainability"
)

// Outlook is what the PDB has to tell an autoscaler before that picks a node.
type Outlook struct {
	// WaitsFor is the code of a hold that a drain would not end: a planned one, or one that needs a decision.
	WaitsFor string
	// ChangesIn is when the policy expects another answer; zero if it does not say.
	ChangesIn time.Duration
}

// With returns the outlook after the preview of one more pod. obstacle is as for OfPod.
func (o Outlook) With(obstacle v1alpha1.Reason, p Preview) Outlook {
	if p.ChangesIn > 0 {
		o.ChangesIn = min(cmp.Or(o.ChangesIn, p.ChangesIn), p.ChangesIn)
	}
	// A policy names a need only when nothing else holds the step, so the drain would end that wait.
	if o.WaitsFor != "" || len(p.Needs) > 0 {
		return o
	}
	holds := slices.Concat(p.denials(), p.LastingReasons(), []v1alpha1.Reason{obstacle})
	for _, r := range holds {
		if p.Denied || isPlanned(r) || acmrequest.MeaningOf(r).Ends == v1alpha1.EndsWithDecision {
			o.WaitsFor = r.Code
			break
		}
	}
	return o
}

// MayClosePDB reports whether only evictions that the webhook answers reach the set's PDB. The others must go on as they are promised:
// those of an emergency tool, and those that a team leaves to the PDB while the operator, which alone could open it again, is down.
func MayClosePDB(set *v1alpha1.LiStatefulSet, installation probe.Installation) bool {
	unanswered := cmp.Or(ptr.Deref(set.Spec.Eviction, v1alpha1.Eviction{}).Unanswered, installation.Unanswered)
	return unanswered != v1alpha1.UnansweredPDB && !installation.ExemptsAccounts
}

// WithOutlook returns the plan with the set's next status.drainsWaitFor, and with a check at the time at which that may change.
// A hold is written at once. It stays while the finding is in doubt, since each check begins without facts.
func (p Plan) WithOutlook(set *v1alpha1.LiStatefulSet, found drainability.Finding, o Outlook) Plan {
	if o.ChangesIn > 0 {
		p.Again = min(p.Again, max(o.ChangesIn, minRetry))
	}
	isInDoubt := !p.Suspicion.Since.IsZero() || found.Reason == drainability.ReasonNoAnswer
	isEqual := o.WaitsFor == set.Status.DrainsWaitFor
	if !isEqual && (o.WaitsFor != "" || !isInDoubt) {
		p.DrainsWaitFor = &o.WaitsFor
	}
	return p
}
