package report

import (
	"strings"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/explain"
	"assent.dev/assent/operator/internal/plan/question"
)

// advice is what ends a wait. The operator's own message says what the wait is.
type advice struct {
	endsWhen string
	// person: nothing helps but a person.
	person bool
	ways   []way
	// others: pods that are down or in flight may be the cause.
	others bool
}

var (
	askedAgain = advice{endsWhen: "the operator has asked again, by itself"}
	noAnswer   = advice{endsWhen: "an ACM answers in time", ways: []way{acmPods, force}}
	noFacts    = advice{endsWhen: "the ACM gets fresh facts from the application", ways: []way{acmLog, force}, others: true}
	badPolicy  = advice{endsWhen: "the policy is corrected", person: true, ways: []way{callOff, force}}
	deferred   = advice{endsWhen: "the policy no longer objects; it is asked whenever the facts change", ways: []way{callOff, skipCheck}, others: true}
	denied     = advice{endsWhen: "the change is called off, or the policy is edited", person: true, ways: []way{callOff, skipCheck}}
	down       = advice{endsWhen: "its Pod is available", ways: []way{describePod, podLog, callOffBroken}}
	claimGoes  = advice{endsWhen: "the claim is gone; its finalizers say who holds it", ways: []way{describeClaims}}
)

// byCode has the system's reason codes. Every other code is a policy's.
var byCode = map[string]advice{
	question.CodeNotAsked:     {endsWhen: "the operator has asked, and an ACM has answered", ways: []way{operatorPods}},
	question.CodeUnavailable:  noAnswer,
	question.CodeTimeout:      noAnswer,
	question.CodeNotDeciding:  askedAgain,
	question.CodeGrantExpired: askedAgain,
	question.CodeStateChanged: askedAgain,
	question.CodeForced:       {endsWhen: "the forced step is done"},
	question.CodeMalformed:    {endsWhen: "the versions of operator and ACM fit", person: true, ways: []way{acmLog, force}},
	question.CodeRefused:      {endsWhen: "the ACM takes the operator's question", person: true, ways: []way{acmLog, force}},
	question.CodeCapFull:      {endsWhen: "one more pod may be down", ways: []way{budgets}, others: true},
	question.CodePodBusy:      {endsWhen: "what the message names has ended", ways: []way{whySet}, others: true},
	question.CodeSwaps:        {endsWhen: "one of the open swaps ends", others: true},
	question.CodePreparing:    {endsWhen: "the pod that prepares is done", ways: []way{whySet}, others: true},
	question.CodeActionFailed: {endsWhen: "the call succeeds; it is repeated", ways: []way{callOff, force}},
	question.CodePaused:       {endsWhen: "the set is resumed", person: true, ways: []way{resume}},
	question.CodeConflict:     {endsWhen: "all sets of the application name the same policy and ACM", person: true, ways: []way{agree}},
	question.CodePodRefused:   {endsWhen: "the API server accepts the Pod", person: true, ways: []way{quota, callOff}},
	question.CodeNodeGroup:    {endsWhen: "that many pods may be down at once, or the node is no longer emptied", person: true, ways: []way{callOff, together}},
	question.CodeNodeDenied:   {endsWhen: "the denied pod may leave too, or the node is no longer emptied", person: true, ways: []way{whyNode, callOff}},
	question.CodeNoPlace:      {endsWhen: "another node is open, or the pod has waited for ten minutes", ways: []way{nodes, callOff, force}},
	question.CodeClaimDeleted: {endsWhen: "the data is safe: " + explain.ClaimDeletedAdvice, person: true, ways: []way{describeClaims}},

	question.CodeMaintenanceInvalid:     {endsWhen: "the node's mark is corrected or removed", person: true, ways: []way{unmark}},
	question.CodeMaintenanceUnderway:    {endsWhen: "the approved step is done"},
	question.CodeMaintenanceReturning:   {endsWhen: "the pods are available again", ways: []way{uncordon}},
	question.CodeMaintenanceSchedulable: {endsWhen: "the node is cordoned", person: true, ways: []way{cordon}},
	question.CodeNodeUnproven:           {endsWhen: "the node is back, or is declared lost", person: true, ways: []way{outOfService}},

	"acm.starting":       askedAgain,
	"session.superseded": askedAgain,
	"session.new":        {endsWhen: "the approvals of the operator's last leader have expired, by itself"},
	"facts.behind":       {endsWhen: "the ACM has facts from after the last step, by itself"},
	"facts.stale":        noFacts,
	"facts.missing":      noFacts,
	"bundle.missing":     {endsWhen: "the ACM has a policy of that name", person: true, ways: []way{editSet, force}},
	"bundle.invalid":     badPolicy,
	"policy.undefined":   badPolicy,
	"policy.conflict":    badPolicy,
	"policy.error":       badPolicy,
	"policy.malformed":   badPolicy,
	"policy.no_approval": {endsWhen: "a rule of the policy approves", ways: []way{callOff, force}},
	"policy.timeout":     {endsWhen: "the policy answers within its time", ways: []way{acmLog, force}},
}

// byCondition has the reasons of a set's conditions that no pod's step explains.
var byCondition = map[string]advice{
	"TemplateInvalid":     {endsWhen: "the template is corrected", person: true, ways: []way{editSet}},
	"RevisionNotFound":    {endsWhen: "spec.revision names a Revision of the set, or is removed", person: true, ways: []way{cancelUndo}},
	"ApplicationConflict": byCode[question.CodeConflict],
	"GuardIncomplete":     {endsWhen: "what the message names is corrected", person: true, ways: []way{editSet}},
	"ServiceTaken":        {endsWhen: "the set has a Service that fits, or accepts the one that is there", person: true, ways: []way{acceptService}},
	"ServiceInvalid":      {endsWhen: "the set's Service is corrected", person: true, ways: []way{editSet}},
	"ObjectRefused":       {endsWhen: "the API server accepts the object", person: true, ways: []way{events}},
	"NameTaken":           {endsWhen: "the other object is gone, or fits the set", person: true, ways: []way{events}},
	"Refused":             {endsWhen: "the policy is corrected; until then its last good version decides", person: true, ways: []way{acmLog}},
	"Growing":             {endsWhen: "the claims have grown", ways: []way{describeClaims}},
	"Waiting":             claimGoes,
	"SecondBudget":        {endsWhen: "one PodDisruptionBudget selects the pods", person: true, ways: []way{listBudgets}},
	"BudgetTaken":         {endsWhen: "the other PodDisruptionBudget is gone", person: true, ways: []way{listBudgets}},
	"OverrideUnreadable":  {endsWhen: "the override is removed or corrected", person: true, ways: []way{endOverride}},
}

// unseen is for the condition MembersVisible, whatever its reason. A member may answer again by itself.
var unseen = advice{endsWhen: "the ACM sees all members; the message says what to write", ways: []way{scanSets, acmLog}}

// fromPolicy says whether a rule of the policy gave the code.
func fromPolicy(code string) bool {
	_, system := byCode[code]
	return code != "" && !system
}

// adviceFor is about a pod in a state, for the first of its reasons.
func adviceFor(state, code string) advice {
	if a, system := byCode[code]; system {
		return a
	}
	switch v1alpha1.InstanceState(state) {
	case v1alpha1.Denied:
		return denied
	case v1alpha1.Waiting:
		return deferred
	case v1alpha1.Granted:
		return advice{endsWhen: "the operator has acted, by itself"}
	case v1alpha1.Acting:
		return advice{endsWhen: "Kubernetes has carried the step out", ways: []way{describePod}}
	case v1alpha1.Holding:
		return advice{endsWhen: "its node is open again", ways: []way{callOff}}
	}
	return down
}

// needsText words a policy's preconditions.
func needsText(needs []v1alpha1.Need) string {
	var parts []string
	for _, n := range needs {
		parts = append(parts, strings.TrimSpace(n.Action+" "+n.Subject))
	}
	return "the application has done: " + strings.Join(parts, ", ")
}
