// Package drainable decides the conditions Drainable and DrainableIfEnforced: whether the next drain of an idle set would be held, and why.
package drainable

import (
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/drainability"
	"assent.dev/assent/operator/internal/model/draining"
	"assent.dev/assent/operator/internal/model/pdb"
	"assent.dev/assent/operator/internal/model/workload"
)

// Preview is the ACM's answer about the drain of one pod.
type Preview struct {
	// Unsupported is true for an ACM without the call Preview.
	Unsupported bool
	// Failure is why there is no answer; empty if there is one.
	Failure string
	// Reasons are empty for an approval. Needs are the actions that they ask for.
	Reasons []v1alpha1.Reason
	Needs   []string
	// Denied is true if the verdict is deny.
	Denied bool
	// ChangesIn is when the first planned hold ends, or when one begins after an approval; zero if the policy does not say.
	ChangesIn time.Duration
}

// ForSet drops the team's refusal of an outage, if the set's only pod gets a second one and so has none.
// A denial hides the deferrals. So this is only for a swap, whose stages the policy judges itself.
func (p Preview) ForSet(set *v1alpha1.LiStatefulSet) Preview {
	refusesOutage := func(r v1alpha1.Reason) bool { return r.Code == "restart.held" }
	isSwapped := draining.Surges(set) && workload.Of(set).Creates()
	if !isSwapped || !slices.ContainsFunc(p.Reasons, refusesOutage) {
		return p
	}
	p.Reasons = slices.DeleteFunc(slices.Clone(p.Reasons), refusesOutage)
	p.Denied = p.Denied && len(p.Reasons) > 0
	return p
}

// OfPod returns the finding for one pod. obstacle is what the operator itself would put in the way; its code may be empty.
func (c Condition) OfPod(pod string, obstacle v1alpha1.Reason, p Preview) drainability.Finding {
	holds := p.LastingReasons()
	if obstacleWouldLast(obstacle) {
		holds = append(holds, obstacle)
	}
	failure := p.failureText()
	firstUnplanned := slices.IndexFunc(holds, func(r v1alpha1.Reason) bool { return !isPlanned(r) })
	awaitsConsent := slices.IndexFunc(holds, acmrequest.AwaitsConsentToLoss)
	switch {
	case p.Unsupported:
		return drainability.Finding{Status: metav1.ConditionUnknown, Reason: drainability.ReasonNoPreview, Message: "the set's ACM does not implement Preview"}
	case failure != "":
		return drainability.Finding{Status: metav1.ConditionUnknown, Reason: drainability.ReasonNoAnswer, Message: "no answer from the ACM: " + failure}
	case c == IfEnforced && len(p.denials()) > 0:
		return deniedFinding(pod, p.denials())
	case c == AsItIs && awaitsConsent >= 0:
		f := heldFinding(drainability.ReasonHeld, pod, holds[awaitsConsent])
		f.Checks = acmrequest.MeaningOf(holds[awaitsConsent]).Setting
		return f
	case firstUnplanned >= 0:
		return heldFinding(drainability.ReasonHeld, pod, holds[firstUnplanned])
	case len(holds) > 0:
		return heldFinding(drainability.ReasonPlannedHold, pod, holds[0])
	case pdb.OutcomeOf(obstacle) == pdb.Unknown:
		return drainability.Finding{Status: metav1.ConditionUnknown, Reason: drainability.ReasonUnknownPDB, Message: pod + ": " + obstacle.Message}
	}
	return drainability.Approved()
}

// heldFinding returns the finding that the drain of the pod would be held.
func heldFinding(reason, pod string, why v1alpha1.Reason) drainability.Finding {
	code := strings.ReplaceAll(why.Code, ": ", ":") // drainability.StoredFinding splits the message there
	return drainability.Finding{Status: metav1.ConditionFalse, Reason: reason, Pod: pod, Code: code, Message: why.Message}
}

// deniedFinding returns the finding that the drain of the pod would wait for a person's decision.
func deniedFinding(pod string, denials []v1alpha1.Reason) drainability.Finding {
	f := heldFinding(drainability.ReasonDenied, pod, denials[0])
	for _, r := range denials {
		f.Checks = MergeChecks(f.Checks, acmrequest.MeaningOf(r).Setting)
	}
	return f
}

// denials returns the policy's reasons that no repair and no wait ends. A rule that denies need not declare that.
func (p Preview) denials() []v1alpha1.Reason {
	declared := slices.DeleteFunc(slices.Clone(p.Reasons), func(r v1alpha1.Reason) bool {
		return !acmrequest.ByPolicy(r) || acmrequest.MeaningOf(r).Ends != v1alpha1.EndsWithDecision
	})
	if len(declared) == 0 && p.Denied {
		return p.Reasons[:min(len(p.Reasons), 1)]
	}
	return declared
}

func isPlanned(r v1alpha1.Reason) bool { return acmrequest.MeaningOf(r).Ends == v1alpha1.EndsAsPlanned }

// failureText returns why there is no usable answer, or "". An ACM that answers only that it cannot decide now counts as a failure too.
func (p Preview) failureText() string {
	for _, r := range p.Reasons {
		if strings.HasPrefix(acmrequest.SystemCode(r), "acm.") {
			return r.Code + ": " + r.Message
		}
	}
	return p.Failure
}

// LastingReasons returns the reasons that would remain after the waits and preparations of a healthy drain.
func (p Preview) LastingReasons() []v1alpha1.Reason {
	var planned, others []v1alpha1.Reason
	unexplainedNeeds := len(p.Needs)
	for _, r := range p.Reasons {
		switch {
		case r.Kind == v1alpha1.KindAwaitsAction:
			unexplainedNeeds = 0
		case acmrequest.MeaningOf(r).OnlyOrders():
			// This reason ends by itself in a drain, even without a need.
		case acmrequest.PassesInHealthyDrain(r):
			// This reason ends with a handover. All such reasons together count as only one of the needs.
			unexplainedNeeds = min(unexplainedNeeds, len(p.Needs)-1)
		case isPlanned(r):
			planned = append(planned, r)
		default:
			others = append(others, r)
		}
	}
	// Another ACM may not say which reasons wait for an action. A reason has at most one need, so
	// if there is a need for each of the other reasons, preparations end them all.
	if len(others) <= unexplainedNeeds {
		return planned
	}
	return append(planned, others...)
}

// AgainstReplacement returns the first reason in the preview of a replacement that is not known to end without a person. An unknown fact
// counts, and so does a rule that does not say how it ends: the old pod still runs, so waiting costs less than a member that stays down.
func (p Preview) AgainstReplacement() v1alpha1.Reason {
	for _, r := range p.LastingReasons() {
		ends := acmrequest.MeaningOf(r).Ends
		endsAlone := !p.Denied && r.Kind != v1alpha1.KindUnknownFact && (ends == v1alpha1.EndsByItself || ends == v1alpha1.EndsAsPlanned)
		// The stop of the old pod changes what the ACM counts against its caps.
		isAboutCap := strings.HasPrefix(acmrequest.SystemCode(r), "cap.")
		if !endsAlone && !isAboutCap {
			return r
		}
	}
	return v1alpha1.Reason{}
}

// obstacleWouldLast reports whether the operator's own obstacle would last in a drain. It is false if the reason has no code.
func obstacleWouldLast(r v1alpha1.Reason) bool {
	switch r.Code {
	case "", acmrequest.CodePodBusy, acmrequest.CodeNodeTurn, acmrequest.CodeNodeOthers, acmrequest.CodeNoPlace:
		return false // these only order the steps of a drain
	}
	outcome := pdb.OutcomeOf(r)
	return outcome != pdb.OpensAfterCordon && outcome != pdb.Unknown
}
