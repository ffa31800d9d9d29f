package report

import (
	"cmp"
	"context"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/acm/inspect"
	"assent.dev/assent/operator/internal/plan/guard"
	"assent.dev/assent/operator/internal/plugin/look"
)

// Cause is one thing that waits: a pod, a set or a node.
type Cause struct {
	// Subject is such as pod/db-1.
	Subject   string  `json:"subject"`
	Namespace string  `json:"namespace,omitempty"`
	Outcome   Outcome `json:"outcome"`
	State     string  `json:"state"`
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
	InTheWay  []Obstacle       `json:"inTheWay,omitempty"`
	EndsWhen  string           `json:"endsWhen"`
	WaysOut   []Way            `json:"waysOut,omitempty"`
	// Alike are further pods in the same state for the same reasons.
	Alike []string `json:"alike,omitempty"`
}

// mostCauses are explained in one answer. Each may cost a call to the ACM.
const mostCauses = 10

// podCauses explains the chosen pods that are not at rest. Pods that wait alike share a cause.
func (r *Reporter) podCauses(ctx context.Context, answer *Why, set *look.Set, chosen func(*Pod) bool) {
	first := map[string]int{}
	pods := podsOf(set)
	for i := range pods {
		p := &pods[i]
		if p.State == Available || !chosen(p) {
			continue
		}
		answer.Outcome = worse(answer.Outcome, p.outcome())
		switch at, known := first[p.likeness()]; {
		case known:
			answer.Causes[at].Alike = append(answer.Causes[at].Alike, p.Name)
		case len(answer.Causes) >= mostCauses:
			answer.More++
		default:
			first[p.likeness()] = len(answer.Causes)
			answer.Causes = append(answer.Causes, r.podCause(ctx, set, p))
		}
	}
}

// likeness is the same for pods that one explanation fits.
func (p *Pod) likeness() string {
	key := []string{p.State, p.Reason, p.advice.endsWhen}
	if op := p.step.Operation; op != nil {
		key = append(key, string(op.Spec.Type), op.Spec.Target.Node)
		for _, r := range p.step.Reasons {
			key = append(key, r.Code)
		}
	}
	if p.Reason == "" {
		key = append(key, p.unavailable)
	}
	return strings.Join(key, "\n")
}

func (r *Reporter) podCause(ctx context.Context, set *look.Set, p *Pod) Cause {
	c := Cause{
		Subject: "pod/" + p.Name, Namespace: set.Namespace, Outcome: p.outcome(), State: p.State, Since: p.Since, Verdict: p.Verdict,
		EndsWhen: p.EndsWhen, Reasons: []inspect.Reason{{Code: p.Reason, Message: p.Message}},
	}
	s := situation{Shell: r.Shell, set: set, op: p.step.Operation, pod: p.Name, node: p.Node}
	if op := s.op; op != nil {
		c.Operation, c.Type, c.Cause, c.Stage, c.Decision = op.Name, op.Spec.Type, op.Spec.Cause, p.step.Stage, p.step.DecisionID
		s.node = cmp.Or(op.Spec.Target.Node, s.node)
	}
	if s.op != nil && !p.step.State.InFlight() {
		for _, further := range p.step.Reasons[min(1, len(p.step.Reasons)):] {
			c.Reasons = append(c.Reasons, inspect.Reason{Code: further.Code, Message: further.Message})
		}
		r.explain(ctx, set, p, &c)
		r.collectorError(ctx, set, p, &c.Reasons[0])
		if p.unavailable != "" {
			c.Reasons = append(c.Reasons, inspect.Reason{Message: "the pod itself is down: " + p.unavailable})
		}
	}
	if p.advice.others {
		c.InTheWay = obstacles(set, p.Name)
	}
	if len(c.InTheWay) > 0 {
		other := c.InTheWay[0].Pod
		c.WaysOut = []Way{{"see what " + other + " waits for", r.Shell.Why(set.Namespace, "pod/"+other)}}
	}
	s.reasons = c.Reasons
	c.WaysOut = append(c.WaysOut, s.ways(p.advice.ways)...)
	return c
}

// collectorError takes the newest message of facts.missing. An Operation keeps the first message of a code, which is mostly from
// before the collector's first try.
func (r *Reporter) collectorError(ctx context.Context, set *look.Set, p *Pod, reason *inspect.Reason) {
	if reason.Code != "facts.missing" {
		return
	}
	r.ask(set, "the collector's newest error", func() error {
		e, err := r.ACM.Explain(ctx, set.LiStatefulSet, p.Operation, p.Name)
		if len(e.Reasons) > 0 && e.Reasons[0].Code == reason.Code {
			reason.Message = e.Reasons[0].Message
		}
		return err
	})
}

// explain adds the rules and facts behind a policy's reasons. The Operation says which reasons hold: the ACM may have decided again
// since, or not at all because the operator holds the step back.
func (r *Reporter) explain(ctx context.Context, set *look.Set, p *Pod, c *Cause) {
	if !slices.ContainsFunc(c.Reasons, func(r inspect.Reason) bool { return fromPolicy(r.Code) }) {
		return
	}
	c.Policy = set.Spec.Policy
	var e inspect.Explanation
	answered, unknown := r.ask(set, "rules and facts", func() (err error) {
		e, err = r.ACM.Explain(ctx, set.LiStatefulSet, p.Operation, p.Name)
		return err
	})
	for i := range c.Reasons {
		if at := slices.IndexFunc(e.Reasons, func(r inspect.Reason) bool { return r.Code == c.Reasons[i].Code }); at >= 0 {
			c.Reasons[i], c.Decision, c.DecidedAt = e.Reasons[at], e.ID, &metav1.Time{Time: e.Time}
			e.Reasons = slices.Delete(e.Reasons, at, at+1)
		}
	}
	if unknown || answered && c.DecidedAt == nil {
		r.Lack("rules and facts: the ACM no longer has that decision")
	}
}

const behind = "the operator has not seen the newest edit yet"

// setCauses are the conditions of a set that no pod's step explains.
func (r *Reporter) setCauses(set *look.Set) []Cause {
	s := situation{Shell: r.Shell, set: set}
	if set.Behind() {
		return []Cause{s.cause("set/"+set.Name, "Waiting", nil, inspect.Reason{Message: behind}, advice{endsWhen: "the operator has seen it", ways: []way{operatorPods}})}
	}
	var causes []Cause
	for _, c := range set.Status.Conditions {
		bad := metav1.ConditionFalse
		if c.Type == v1alpha1.ConditionStalled {
			bad = metav1.ConditionTrue
		}
		a, known := byCondition[c.Reason]
		if c.Type == v1alpha1.ConditionMembersVisible {
			a, known = unseen, true
		}
		told := slices.ContainsFunc(causes, func(other Cause) bool { return other.Reasons[0].Code == c.Reason })
		if known && c.Status == bad && c.Type != v1alpha1.ConditionReady && !told {
			causes = append(causes, s.cause("set/"+set.Name, set.Status.Summary.State, &c.LastTransitionTime, inspect.Reason{Code: c.Reason, Message: c.Message}, a))
		}
	}
	return causes
}

// topDown names the StatefulSet's update strategy where it keeps lower pods waiting behind a rollout's step.
func (r *Reporter) topDown(a *Why, set *look.Set) []Cause {
	w := set.Workload
	if len(a.Causes) == 0 || w == nil || !guard.FromTheTop(w) || w.Status.CurrentReplicas < 2 || w.Status.CurrentRevision == w.Status.UpdateRevision {
		return nil
	}
	anyOrder := func(s situation) Way {
		return Way{"let the policy choose the order", s.patch(`{"updateStrategy":{"rollingUpdate":{"partition":0}}}`)}
	}
	s, until := situation{Shell: r.Shell, set: set}, advice{endsWhen: "the highest old pod is updated", ways: []way{anyOrder}}
	return []Cause{s.cause("set/"+set.Name, "Waiting", nil, inspect.Reason{Message: guard.TopDown}, until)}
}

// cause is one of a set or a node.
func (s situation) cause(subject, state string, since *metav1.Time, reason inspect.Reason, a advice) Cause {
	s.reasons = []inspect.Reason{reason}
	c := Cause{Subject: subject, Outcome: Waits, State: state, Since: since, Reasons: s.reasons, EndsWhen: a.endsWhen, WaysOut: s.ways(a.ways)}
	if a.person {
		c.Outcome = NeedsPerson
	}
	if s.set != nil {
		c.Namespace = s.set.Namespace
	}
	return c
}
