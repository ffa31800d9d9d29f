package listatefulset

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/workload"
)

// Reasons of the set's conditions.
const (
	reasonAvailable          = "Available"
	reasonUnavailable        = "Unavailable"
	reasonTemplateInvalid    = "TemplateInvalid"
	reasonRevisionNotFound   = "RevisionNotFound"
	reasonTemplateAccepted   = "TemplateAccepted"
	reasonOperationsOpen     = "OperationsOpen"
	reasonStaging            = "Staging"
	reasonNothingOpen        = "NothingOpen"
	reasonNeedsHelp          = "NeedsHelp"
	reasonConflict           = "ApplicationConflict"
	reasonAgreed             = "Agreed"
	reasonDenied             = "Denied"
	reasonPodRefused         = "PodRefused"
	reasonRefused            = "ObjectRefused"
	reasonDeadline           = "ProgressDeadlineExceeded"
	reasonServiceTaken       = "ServiceTaken"
	reasonServiceInvalid     = "ServiceInvalid"
	reasonNoPodNames         = "NoPodNames"
	reasonNameTaken          = "NameTaken"
	reasonGuardIncomplete    = "GuardIncomplete"
	reasonNotStalled         = "NotStalled"
	reasonClaimsAsWanted     = "AsWanted"
	reasonClaimsGrowing      = "Growing"
	reasonClaimsWaiting      = "Waiting"
	reasonGuarded            = "Guarded"
	reasonOptedOut           = "OptedOut"
	reasonSecondBudget       = "SecondBudget"
	reasonBudgetTaken        = "BudgetTaken"
	reasonOverrideInForce    = "InForce"
	reasonOverrideExpired    = "Expired"
	reasonOverrideRemoved    = "Removed"
	reasonOverrideUnreadable = "OverrideUnreadable"
)

// patient are the reasons for which nobody has to do anything: all is well, it goes on by itself, or a person wants it so. Every other one
// needs a person, and no set is Stable beside it.
var patient = map[string]bool{
	reasonAvailable: true, reasonUnavailable: true, reasonTemplateAccepted: true, reasonOperationsOpen: true, reasonStaging: true,
	reasonNothingOpen: true, reasonNeedsHelp: true, reasonAgreed: true, reasonNotStalled: true, reasonClaimsAsWanted: true,
	reasonClaimsGrowing: true, reasonGuarded: true, reasonOptedOut: true, reasonOverrideInForce: true, reasonOverrideExpired: true,
	reasonOverrideRemoved: true, reasonNoPodNames: true,
}

// Holds says whether a condition keeps its set from being Stable.
func Holds(c *metav1.Condition) bool { return !patient[c.Reason] || c.Reason == reasonClaimsGrowing }

// HasOperations reports whether a set's conditions say that an Operation is open, or about to be created.
func HasOperations(conditions []metav1.Condition) bool {
	ready := meta.FindStatusCondition(conditions, v1alpha1.ConditionReady)
	openOrStaging := ready != nil && (ready.Reason == reasonOperationsOpen || ready.Reason == reasonStaging)
	return openOrStaging || meta.IsStatusConditionTrue(conditions, v1alpha1.ConditionReconciling)
}

// maxMessage keeps a condition's message readable; the API accepts 32 KiB.
const maxMessage = 1024

// told lists the conditions that can report a problem, Stalled first. Four are optional: ClaimsAsWanted needs claims,
// ServiceFits a Service that does not fit, OverrideActive an override now or earlier, and
// PolicyAccepted is copied from the operation controller.
func (v *view) told(old []metav1.Condition) []metav1.Condition {
	all := []metav1.Condition{v.stalled(), v.templateValid(), v.agreed(), v.facts.guard}
	if len(v.in.Set.Spec.VolumeClaimTemplates) > 0 {
		all = append(all, claimsAsWanted(v.in))
	}
	if why := v.facts.services.unfit; why != "" {
		all = append(all, condition(v1alpha1.ConditionServiceFits, false, reasonNoPodNames, why))
	}
	if c := v.override.condition(meta.FindStatusCondition(old, v1alpha1.ConditionOverrideActive)); c != nil {
		all = append(all, *c)
	}
	for _, c := range old {
		if fromACM[c.Type] {
			all = append(all, c)
		}
	}
	return all
}

// fromACM are the conditions that whoever asks the ACM writes.
var fromACM = map[string]bool{v1alpha1.ConditionPolicyAccepted: true, v1alpha1.ConditionMembersVisible: true, v1alpha1.ConditionDrainable: true}

// conditions are the set's, with transition times of Now: those told of, and the two that follow from them and from the summary.
func (v *view) conditions(old, told []metav1.Condition, waitingFor string) []metav1.Condition {
	var next []metav1.Condition
	for _, c := range append([]metav1.Condition{v.isReady(), v.reconciling(told[0], waitingFor)}, told...) {
		if fromACM[c.Type] {
			next = append(next, c)
			continue
		}
		if len(c.Message) > maxMessage {
			c.Message = strings.ToValidUTF8(c.Message[:maxMessage-3], "") + "..."
		}
		c.ObservedGeneration = v.in.Set.Generation
		c.LastTransitionTime = metav1.NewTime(v.in.Now.Truncate(1e9))
		if had := meta.FindStatusCondition(old, c.Type); had != nil && had.Status == c.Status {
			c.LastTransitionTime = had.LastTransitionTime
		}
		next = append(next, c)
	}
	slices.SortFunc(next, func(a, b metav1.Condition) int { return strings.Compare(a.Type, b.Type) })
	return next
}

func condition(kind string, isTrue bool, reason, message string) metav1.Condition {
	status := metav1.ConditionFalse
	if isTrue {
		status = metav1.ConditionTrue
	}
	return metav1.Condition{Type: kind, Status: status, Reason: reason, Message: message}
}

func (v *view) isReady() metav1.Condition {
	counts := fmt.Sprintf("%d of %d available", v.avail, v.wanted)
	if v.exist > v.wanted {
		counts = fmt.Sprintf("%d of %d wanted pods available, %d others still to go", v.avail, v.wanted, v.exist-v.wanted)
	}
	if r := v.facts.revisions.baseline.update; r != "" {
		counts += fmt.Sprintf(", %d at %s", v.updated, r)
		if len(v.canaries) > 0 {
			counts += " or their canary's Revision"
		}
	}
	problem := v.problem()
	switch {
	case problem != nil:
		return condition(v1alpha1.ConditionReady, false, problem.reason, counts+"; the spec cannot be carried out in full")
	case len(v.open) > 0:
		return condition(v1alpha1.ConditionReady, false, reasonOperationsOpen, counts)
	case v.pending:
		return condition(v1alpha1.ConditionReady, false, reasonStaging, counts)
	case v.avail < v.wanted || v.updated < v.wanted && workload.Of(v.in.Set).Creates() || v.exist != v.wanted:
		return condition(v1alpha1.ConditionReady, false, reasonUnavailable, counts)
	}
	return condition(v1alpha1.ConditionReady, true, reasonAvailable, counts)
}

// reconciling is never True together with Stalled: kstatus would take whichever it reads first.
func (v *view) reconciling(stalled metav1.Condition, waitingFor string) metav1.Condition {
	switch {
	case stalled.Status == metav1.ConditionTrue:
		return condition(v1alpha1.ConditionReconciling, false, reasonNeedsHelp, "see the condition Stalled")
	case len(v.open) > 0:
		return condition(v1alpha1.ConditionReconciling, true, reasonOperationsOpen, waitingFor)
	case v.pending:
		return condition(v1alpha1.ConditionReconciling, true, reasonStaging, "Operations to be created")
	}
	return condition(v1alpha1.ConditionReconciling, false, reasonNothingOpen, "no Operation is open")
}

// stalled is for what somebody has to look at.
func (v *view) stalled() metav1.Condition {
	denied, guard := v.denied(), workload.FactsOf(v.in.Set)
	problem := cmp.Or(v.problem(), v.facts.services.problem)
	switch {
	case v.problem() != nil:
	case v.conflict != "":
		problem = &specProblem{reasonConflict, v.conflict}
	case guard.Refused+guard.Problem != "":
		problem = &specProblem{reasonGuardIncomplete, cmp.Or(guard.Refused, guard.Problem)}
	case denied != "":
		problem = &specProblem{reasonDenied, denied}
	case v.refused() != "":
		problem = &specProblem{reasonPodRefused, v.refused()}
	case v.in.Refused != "":
		problem = &specProblem{reasonRefused, v.in.Refused}
	case len(v.facts.unfit) > 0:
		problem = &specProblem{reasonNameTaken, few(v.facts.unfit)}
	case v.in.Taken != "" && predecessors(v.in.Found) == "":
		problem = &specProblem{reasonNameTaken, v.taken()}
	case len(v.late) > 0:
		problem = &specProblem{reasonDeadline, v.late[0].String() + v.more()}
	}
	if problem != nil {
		return condition(v1alpha1.ConditionStalled, true, problem.reason, problem.message)
	}
	return condition(v1alpha1.ConditionStalled, false, reasonNotStalled, "nothing is stalled")
}

// more says how many others are late.
func (v *view) more() string {
	if len(v.late) == 1 {
		return ""
	}
	return fmt.Sprintf("; and %d more", len(v.late)-1)
}

// refused is the first pod that the API server does not take, or would not take in the place of one that runs, and why; empty when it
// takes all.
func (v *view) refused() string {
	for _, i := range v.facts.layout.wanted {
		p := v.facts.desired.statefulPods[i]
		if p == nil {
			continue
		}
		if c := meta.FindStatusCondition(p.Status.Conditions, v1alpha1.ConditionPodAccepted); c != nil && c.Status == metav1.ConditionFalse {
			return p.Name + ": " + c.Message
		}
	}
	for _, o := range v.open {
		for i := range o.Status.Instances {
			if s := &o.Status.Instances[i]; len(s.Reasons) > 0 && acmrequest.SystemCode(s.Reasons[0]) == acmrequest.CodePodRefused {
				return s.Pod + ": " + s.Reasons[0].Message
			}
		}
	}
	return ""
}

func (v *view) templateValid() metav1.Condition {
	if problem := v.problem(); problem != nil {
		return condition(v1alpha1.ConditionTemplateValid, false, problem.reason, problem.message)
	}
	what := "the template is Revision "
	if v.in.Set.Spec.Revision != "" {
		what = "spec.revision takes the template's place: Revision "
	}
	return condition(v1alpha1.ConditionTemplateValid, true, reasonTemplateAccepted, what+v.facts.revisions.baseline.update)
}

// problem is why the spec cannot be carried out in full; nil when it can.
func (v *view) problem() *specProblem {
	return cmp.Or(v.facts.revisions.problem, v.facts.revisions.misfit)
}

func (v *view) agreed() metav1.Condition {
	if v.conflict != "" {
		return condition(v1alpha1.ConditionApplicationAgreed, false, reasonConflict, v.conflict)
	}
	return condition(v1alpha1.ConditionApplicationAgreed, true, reasonAgreed,
		fmt.Sprintf("all sets of application %s have policy %s and ACM %s", v.in.Set.ApplicationName(), v.in.Set.Spec.Policy, v.in.Set.ACMName()))
}
