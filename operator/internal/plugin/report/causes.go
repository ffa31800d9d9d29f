package report

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/acm/inspect"
	"assent.dev/assent/operator/internal/diagnose/cause"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/actionrecord"
	"assent.dev/assent/operator/internal/plugin/scan"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

// Cause is one root cause, with the first pod, set or node that waits for it.
type Cause struct {
	// Subject is such as pod/db-1.
	Subject   string  `json:"subject"`
	Namespace string  `json:"namespace,omitempty"`
	Outcome   Outcome `json:"outcome"`
	State     string  `json:"state"`
	// Root is stored without its ways out. WaysOut has those that the user has the permissions for.
	Root *v1alpha1.RootCause `json:"root"`
	// Rule is the root's rule and facts, if the policy gave it. Warnings are Kubernetes' events about the root.
	Rule     *inspect.Reason `json:"rule,omitempty"`
	Warnings []string        `json:"warnings,omitempty"`
	// Operation, its type and cause, and the stage that the pod is at.
	Operation string                 `json:"operation,omitempty"`
	Type      v1alpha1.OperationType `json:"type,omitempty"`
	Cause     string                 `json:"cause,omitempty"`
	Stage     v1alpha1.Stage         `json:"stage,omitempty"`
	Since     *metav1.Time           `json:"since,omitempty"`
	Verdict   string                 `json:"verdict,omitempty"`
	// Policy that gave the verdict; empty when the system did.
	Policy    string           `json:"policy,omitempty"`
	Decision  string           `json:"decision,omitempty"`
	DecidedAt *metav1.Time     `json:"decidedAt,omitempty"`
	Reasons   []inspect.Reason `json:"reasons,omitempty"`
	// Calls say how the last try of each action of the Operation has ended.
	Calls    []string    `json:"calls,omitempty"`
	InTheWay []Obstacle  `json:"inTheWay,omitempty"`
	EndsWhen string      `json:"endsWhen"`
	WaysOut  []cause.Way `json:"waysOut,omitempty"`
	Withheld []Withheld  `json:"withheld,omitempty"`
	// Ask names who can end the wait, if the user has no safe way after which the change completes.
	Ask string `json:"ask,omitempty"`
	// Details are commands that only show more.
	Details []cause.Way `json:"details,omitempty"`
	// Alike are further pods that wait for the same cause.
	Alike []string `json:"alike,omitempty"`

	root cause.Cause
	set  *snapshot.Set
	// ofPolicy is true if a rule gave one of the Reasons.
	ofPolicy bool
}

var shippedSystems = sync.OnceValues(scan.Shipped)

// maxCauses limits the causes in one report. Each may cost a call to the ACM.
const maxCauses = 10

// addPodCauses adds a cause for each chosen pod that is not idle. Pods with the same root cause share one entry.
func (r *Reporter) addPodCauses(ctx context.Context, answer *Why, set *snapshot.Set, chosen func(*Pod) bool) {
	r.readNetwork(ctx, set)
	if systems, err := shippedSystems(); err == nil {
		set.RejoinUndeclared = systems.LeavesRejoinUndeclared(set.Spec.Policy, set.Policies)
	}
	causes := set.Causes(r.Shell, r.Now, nil)
	isIdleOrOther := func(p Pod) bool { return p.own.Subject == "" || !chosen(&p) }
	pods := slices.DeleteFunc(podsOf(set, causes), isIdleOrOther)
	// An unhealthy member of an idle set would block the next drain. For a node, checking that would cost a call for each set of the cluster.
	readsMembers := meta.FindStatusCondition(set.Status.Conditions, v1alpha1.ConditionMembersVisible) != nil
	showsSickMembers := readsMembers && len(pods) == 0 && !strings.HasPrefix(answer.Subject, "node/")
	dependsOnMembers := func(p Pod) bool { return p.own.FollowsFromDownPod() || (readsMembers && p.own.OfPod()) }
	if showsSickMembers || slices.ContainsFunc(pods, dependsOnMembers) {
		causes = set.Causes(r.Shell, r.Now, r.newestMembers(ctx, set))
		pods = slices.DeleteFunc(podsOf(set, causes), isIdleOrOther)
	}
	indexByKey := map[string]int{} // indices in answer.Causes
	for i := range pods {
		p := &pods[i]
		root := causes.RootCause(p.Name, p.step)
		answer.Outcome = worseOutcome(answer.Outcome, p.outcome())
		key := root.Code
		if !strings.HasPrefix(root.Subject, "pod/") {
			key += " " + root.Subject
		}
		if root.Code == cause.CodeMemberCondition { // each condition has its own repair
			key += " " + root.EndsWhen()
		}
		at, known := indexByKey[key]
		switch {
		case !known:
			indexByKey[key] = len(answer.Causes)
			answer.addCause(podCause(set, p, root))
		case answer.Causes[at].Operation == "" && p.Operation != "": // prefer a pod with a step: canceling that is one more way out
			alike := answer.Causes[at].Alike
			answer.Causes[at] = podCause(set, p, root)
			answer.Causes[at].Alike = alike
		case "pod/"+p.Name != answer.Causes[at].Subject && (p.Operation != "" || root.Subject != answer.Causes[at].root.Subject):
			answer.Causes[at].Alike = append(answer.Causes[at].Alike, p.Name)
		}
	}
}

// newestMembers asks the ACM what is wrong with the members. The set's status may lag by half a minute.
// It returns nil without an answer, so that the status is used.
func (r *Reporter) newestMembers(ctx context.Context, set *snapshot.Set) *snapshot.Members {
	members, _ := r.readMembers(ctx, set)
	if len(members) == 0 {
		return nil
	}
	newest := &snapshot.Members{Unhealthy: map[string]cause.Sickness{}, Conditions: map[string]v1alpha1.MemberCondition{}}
	hasLeader := slices.ContainsFunc(slices.Collect(maps.Values(members)), func(m inspect.Member) bool { return m.Role == "leader" })
	for name, m := range members {
		if m.Condition != nil {
			newest.Conditions[name] = *m.Condition
		}
		if m.Role != inspect.RoleUnhealthy && m.Role != inspect.RoleUnresponsive {
			continue
		}
		sickness := cause.SicknessOf(m.Problem, m.ProblemFact)
		sickness.Silent = m.Role == inspect.RoleUnresponsive
		sickness.BesideLeader = hasLeader
		newest.Unhealthy[name] = sickness
	}
	return newest
}

// podCause returns the Cause of one pod's wait, with its step if it has one.
func podCause(set *snapshot.Set, p *Pod, root cause.Cause) Cause {
	c := causeOf(set, p.State, root)
	c.Subject = "pod/" + p.Name
	c.Outcome = worseOutcome(c.Outcome, p.outcome())
	c.Since = p.Since
	c.Verdict = p.Verdict
	c.Reasons = []inspect.Reason{{Code: p.Reason, Message: p.Message}}
	op := p.step.Operation
	if op == nil {
		return c
	}
	c.Operation = op.Name
	c.Type = op.Spec.Type
	c.Cause = op.Spec.Cause
	c.Stage = p.step.Stage
	c.Decision = p.step.DecisionID
	if !p.step.State.InFlight() {
		c.ofPolicy = slices.ContainsFunc(p.step.Reasons, acmrequest.ByPolicy)
		for _, further := range p.step.Reasons[min(1, len(p.step.Reasons)):] {
			c.Reasons = append(c.Reasons, inspect.Reason{Code: further.Code, Message: further.Message})
		}
	}
	return c
}

// causeOf returns a Cause whose subject is the root cause's own. The set may be nil.
func causeOf(set *snapshot.Set, state string, root cause.Cause) Cause {
	c := Cause{
		Subject: root.Subject, Outcome: Waits, State: state, Since: root.Since, Root: root.Status(), EndsWhen: root.EndsWhen(),
		Reasons: []inspect.Reason{{Code: root.Code, Message: root.Message}}, root: root, set: set,
	}
	if root.NeedsPerson() {
		c.Outcome = NeedsPerson
	}
	if set != nil {
		c.Namespace = set.Namespace
	}
	return c
}

// completeCauses sorts the most severe cause first, keeps at most maxCauses, and adds the details that take further requests.
func (r *Reporter) completeCauses(ctx context.Context, a *Why) {
	slices.SortStableFunc(a.Causes, func(a, b Cause) int { return cause.Compare(a.root, b.root) })
	for _, left := range a.Causes[min(len(a.Causes), maxCauses):] {
		a.More += 1 + len(left.Alike)
	}
	a.Causes = a.Causes[:min(len(a.Causes), maxCauses)]
	for i := range a.Causes {
		c := &a.Causes[i]
		r.addWays(ctx, c)
		if c.set == nil {
			continue
		}
		c.Warnings = r.warningEvents(ctx, c.set, c.root)
		if state := v1alpha1.InstanceState(c.State); c.Operation != "" && !state.InFlight() {
			c.InTheWay = obstaclesOf(c.set, strings.TrimPrefix(c.Subject, "pod/"))
			c.Calls = callsFor(c)
			r.addRulesAndFacts(ctx, c)
		}
	}
	a.Lacks = r.Lacks
}

// callsFor describes the answered calls of actions for the cause's whole Operation, since one cause stands for all its pods that wait alike.
// It omits calls without an answer: a failed call is already one of the step's reasons.
func callsFor(c *Cause) (calls []string) {
	for p := range c.set.Policies {
		for _, r := range c.set.Policies[p].Status.Actions {
			if r.Operation == c.Operation && r.Answer != "" {
				calls = append(calls, actionrecord.Describe(&r))
			}
		}
	}
	return calls
}

// addRulesAndFacts adds the rules and facts behind a policy's reasons. It keeps the Operation's list of reasons: the ACM may have decided
// again since, or not at all because the operator holds the step back.
func (r *Reporter) addRulesAndFacts(ctx context.Context, c *Cause) {
	// An Operation keeps the first message of facts.missing, which is mostly from before the collector's first try.
	const factsMissing = "facts.missing"
	ofPolicy := c.root.OfPolicy() || c.ofPolicy
	if !ofPolicy && c.root.Code != factsMissing {
		return
	}
	own := strings.TrimPrefix(c.Subject, "pod/")
	e, asked := r.latestDecision(ctx, c.set, c.Operation, own)
	left := slices.Clone(e.Reasons)
	for i := range c.Reasons {
		if at := indexOfCode(left, c.Reasons[i].Code); at >= 0 {
			c.Reasons[i] = left[at]
			c.Decision = e.ID
			c.DecidedAt = &metav1.Time{Time: e.Time}
			left = slices.Delete(left, at, at+1)
		}
	}
	pod, operation := c.root.Pod()
	isOtherStep := pod != own || operation != c.Operation
	if c.root.OfPolicy() && isOtherStep {
		e, asked = r.latestDecision(ctx, c.set, operation, pod)
	}
	if ofPolicy {
		c.Policy = c.set.Spec.Policy
	}
	at := indexOfCode(e.Reasons, c.root.Code)
	switch {
	case at >= 0 && (c.root.OfPolicy() || c.root.Code == factsMissing):
		c.Rule = &e.Reasons[at]
		c.Root.Message = e.Reasons[at].Message
	case asked && c.root.OfPolicy():
		r.NoteMissing("rules and facts: the ACM no longer has that decision")
	}
}

func indexOfCode(reasons []inspect.Reason, code string) int {
	return slices.IndexFunc(reasons, func(r inspect.Reason) bool { return r.Code == code })
}

// latestDecision returns the ACM's latest decision about a step. asked is false if the ACM could not be reached.
func (r *Reporter) latestDecision(ctx context.Context, set *snapshot.Set, operation, pod string) (e inspect.Explanation, asked bool) {
	answered, unknown := r.tryACM(set, "rules and facts", func() (err error) {
		e, err = r.ACM.Explain(ctx, set.LiStatefulSet, operation, pod)
		return err
	})
	return e, answered || unknown
}
