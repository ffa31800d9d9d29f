package cause

import (
	"slices"
	"strings"
	"time"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
)

// This file derives the advice for a rule's reason from what the rule declares. It knows no system's codes.

// codeDiskFails is the library's code for a member whose disk is full. Its repair is a command for Kubernetes.
const codeDiskFails = "guard.disk_fails"

// orCalledOff ends the text of a wait that going back would end too.
const orCalledOff = ", or the change is called off"

// adviceForRule returns the advice for a reason that a rule has given the step.
func adviceForRule(r v1alpha1.Reason, step *v1alpha1.InstanceStatus) advice {
	m := acmrequest.MeaningOf(r)
	a := advice{ofPolicy: true, ways: []way{applySettings, callOff, skipChecks}}
	switch m.Ends {
	case v1alpha1.EndsByItself:
		a.endsWhen = "the application has got there, which happens by itself unless a member is cut off"
		a.followsFromDownPod = true
	case v1alpha1.EndsAsPlanned:
		a.endsWhen = "the planned hold is over"
	case v1alpha1.EndsWithRepair:
		a.endsWhen = "what the message names has changed, which may need a repair"
		a.findOut = "what the message asks for"
		a.oftenStuck = true
		a.followsFromDownPod = true
	case v1alpha1.EndsWithDecision:
		a.endsWhen = "somebody decides" + orCalledOff
		a.findOut = "what the message asks for"
		a.needsPerson = true
	default:
		a.endsWhen = "the policy approves; it is evaluated again whenever the facts change"
		a.findOut = "from the rule's author what it waits for"
		a.uncertain = true
	}
	switch {
	case m.OnlyOrders() && step.State != v1alpha1.Denied:
		a.endsWhen = "the pods before it have gone and the members have settled, which happens by itself"
		a.queued = true
	case r.Kind == v1alpha1.KindAwaitsRemoval:
		a.endsWhen = "you have removed " + strings.Join(acmrequest.MembersOf(r), ", ") + " as the message says, or brought their pods back"
		a.findOut = "whether their pods are gone for good"
		a.needsPerson = true
		a.followsFromDownPod = false
		a.ways = []way{skipChecks} // going back removes no member
	case r.Code == codeDiskFails && len(step.Needs) == 0:
		a.endsWhen = "the member can write to its disk again, so free or enlarge its volume; a restart before that may lose data"
		a.needsPerson = true
		a.followsFromDownPod = false
		a.ways = []way{growPVC, rebuildCorruptMember, callOff}
		a.details = []way{describePVCs, podLog}
	case step.State == v1alpha1.Denied && m.Ends != v1alpha1.EndsWithDecision:
		a.endsWhen = "the change is called off, or the policy is edited"
		a.needsPerson = true
	}
	if r.Kind == v1alpha1.KindFloor {
		a.endsWhen = "the platform's floor policy no longer objects"
	}
	return a
}

// aboutMembers returns the advice for a reason that waits for the members that it names, and that no fault of theirs explains.
func (a advice) aboutMembers(names []string) advice {
	a.findOut = "what keeps " + strings.Join(names, ", ") + " from being healthy and caught up"
	a.details = []way{logOfMember}
	return a
}

// UsualWait is how long a step may wait for a reason that ends by itself, before that is in doubt. A member may be cut off.
const UsualWait = 3 * time.Minute

// lacksEvidenceOfProgress reports whether it is in doubt that the reason ends by itself. A member that is behind may as well have stopped:
// only its condition can tell. Any other reason is in doubt once it should have ended.
func (s situation) lacksEvidenceOfProgress(r v1alpha1.Reason) bool {
	m := acmrequest.MeaningOf(r)
	if m.Ends != v1alpha1.EndsByItself || m.OnlyOrders() {
		return false
	}
	return awaitsMembers(s.step, r) || (s.step.Since != nil && s.Now.Sub(s.step.Since.Time) >= UsualWait)
}

// awaitsMembers reports whether a rule's reason waits for members to recover, and not for an action, a time or a decision.
func awaitsMembers(step *v1alpha1.InstanceStatus, r v1alpha1.Reason) bool {
	m := acmrequest.MeaningOf(r)
	endsWithRecovery := m.Ends == v1alpha1.EndsByItself || m.Ends == v1alpha1.EndsWithRepair
	protectsService := m.Cost == v1alpha1.CostsOutage || m.Cost == v1alpha1.CostsData
	return acmrequest.ByPolicy(r) && len(step.Needs) == 0 && endsWithRecovery && protectsService
}

// NeedsPerson reports whether only a person can end the wait for the reason.
func NeedsPerson(r v1alpha1.Reason) bool {
	needsDecision := r.Kind == v1alpha1.KindFinal || acmrequest.MeaningOf(r).Ends == v1alpha1.EndsWithDecision
	return needsDecision || byCode[acmrequest.SystemCode(r)].needsPerson
}

// OnlyOrders reports whether a reason merely lets other pods go first, or waits for a new leader to settle.
func OnlyOrders(r v1alpha1.Reason) bool {
	return acmrequest.MeaningOf(r).OnlyOrders() || acmrequest.SystemCode(r) == acmrequest.CodePreparing
}

// unchecked is the risk of a step that no rule has judged.
const unchecked = "the application may stop or lose data"

// maxClause is how much of a reason's message a risk quotes.
const maxClause = 120

// withFinding returns the reason's code, and what its rule has found: the message up to the advice that follows a semicolon.
func withFinding(r v1alpha1.Reason) string {
	finding, _, _ := strings.Cut(r.Message, "; ")
	if finding == "" || len(finding) > maxClause {
		return r.Code
	}
	return r.Code + ": " + finding
}

// worstCost describes the worst result of going ahead against all reasons of the step. It names a stop beside a loss of data.
func (s situation) worstCost() string {
	reasonByCost := map[v1alpha1.ReasonCost]string{}
	for _, r := range slices.Backward(s.step.Reasons) {
		if acmrequest.ByPolicy(r) {
			reasonByCost[acmrequest.MeaningOf(r).Cost] = withFinding(r)
		}
	}
	data, outage, undeclared := reasonByCost[v1alpha1.CostsData], reasonByCost[v1alpha1.CostsOutage], reasonByCost[""]
	isUnjudged := !s.allReasons(acmrequest.ByPolicy) || s.applicationUnwell // the rules have not seen, or may not have seen, all of it
	switch {
	case s.allReasons(func(r v1alpha1.Reason) bool { return acmrequest.SystemCode(r) == CodeUnschedulable }) && len(s.step.Reasons) > 0:
		return s.pod + " stops, and cannot start again; " + unchecked
	case data != "" && outage != "":
		return "the application may stop (" + outage + "), and data may be lost (" + data + ")"
	case data != "":
		return unchecked + " (" + data + ")"
	case undeclared != "":
		return unchecked + ", since the rule of " + strings.Split(undeclared, ":")[0] + " declares no cost"
	case isUnjudged && outage != "":
		return "the application may stop (" + outage + "), or lose data, since nothing checks this step"
	case isUnjudged:
		return unchecked + ", since nothing checks this step"
	case outage != "":
		return "the application may stop (" + outage + ")"
	case reasonByCost[v1alpha1.CostsPause] != "":
		return "requests or a job are interrupted (" + reasonByCost[v1alpha1.CostsPause] + ")"
	}
	return "the pod goes at a time or in an order that the policy avoids (" + reasonByCost[v1alpha1.CostsNothing] + ")"
}

// allReasons reports whether the step has reasons, and the function holds for each.
func (s situation) allReasons(holds func(v1alpha1.Reason) bool) bool {
	fails := func(r v1alpha1.Reason) bool { return !holds(r) }
	return len(s.step.Reasons) > 0 && !slices.ContainsFunc(s.step.Reasons, fails)
}

// needsChoiceOfData reports whether a person has to choose which data stays.
func (s situation) needsChoiceOfData() bool {
	return slices.ContainsFunc(s.step.Reasons, isChoiceOfData)
}

func isChoiceOfData(r v1alpha1.Reason) bool {
	m := acmrequest.MeaningOf(r)
	return m.Ends == v1alpha1.EndsWithDecision && m.Cost == v1alpha1.CostsData
}

// needsText returns the end of "The wait ends when" for a step with these needs.
func needsText(needs []v1alpha1.Need) string {
	var parts []string
	for _, n := range needs {
		parts = append(parts, strings.TrimSpace(n.Action+" "+n.Subject))
	}
	return "the application has done: " + strings.Join(parts, ", ")
}
