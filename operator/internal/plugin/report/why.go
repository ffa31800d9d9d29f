package report

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/cause"
	"assent.dev/assent/operator/internal/plan/drainable"
	"assent.dev/assent/operator/internal/plan/guard"
	"assent.dev/assent/operator/internal/plan/maintenance"
	"assent.dev/assent/operator/internal/plan/question"
	"assent.dev/assent/operator/internal/plan/turn"
	"assent.dev/assent/operator/internal/plan/workload"
	"assent.dev/assent/operator/internal/plugin/look"
)

// Why tells what a subject waits for.
type Why struct {
	// Subject is such as pod/db-1.
	Subject string  `json:"subject"`
	Outcome Outcome `json:"outcome"`
	// Suspended: Assent holds no guarded pod.
	Suspended bool `json:"suspended,omitempty"`
	// Note is what there is to say beside the causes, or in their place.
	Note   string  `json:"note,omitempty"`
	Causes []Cause `json:"causes"`
	// More pods wait for other reasons than those shown.
	More  int      `json:"more,omitempty"`
	Lacks []string `json:"lacks,omitempty"`
}

// kinds has the names that kubectl users know.
var kinds = map[string]string{
	"pod": "pod", "pods": "pod", "po": "pod", "spod": "pod", "operation": "operation", "operations": "operation", "op": "operation",
	"node": "node", "nodes": "node", "no": "node", "set": "set", "lss": "set", "listatefulset": "set", "sts": "set", "statefulset": "set",
}

// Why explains a pod, an Operation, a set or a node: the first of these that has the name. A prefix such as node/ chooses.
func (r *Reporter) Why(ctx context.Context, subject string) (*Why, error) {
	kind, name := "", subject
	if prefix, rest, found := strings.Cut(subject, "/"); found {
		prefix, _, _ = strings.Cut(prefix, ".") // as kubectl get -o name prints it
		if kind, name = kinds[prefix], rest; kind == "" {
			return nil, fmt.Errorf("%.80q: write pod/, operation/, set/ or node/ before the name, or the name alone", subject)
		}
	}
	if len(validation.IsDNS1123Subdomain(name)) > 0 {
		return nil, fmt.Errorf("%.80q is no name of a pod, an Operation, a set or a node", name)
	}
	for _, try := range []struct {
		kind string
		why  func(context.Context, *Why, string) (found bool, err error)
	}{{"pod", r.whyPod}, {"operation", r.whyOperation}, {"set", r.whySet}, {"node", r.whyNode}} {
		if kind != "" && kind != try.kind {
			continue
		}
		answer := &Why{Subject: try.kind + "/" + name, Outcome: Done, Causes: []Cause{}}
		if found, err := try.why(ctx, answer, name); err != nil || found {
			r.finish(ctx, answer)
			answer.Suspended = r.Suspended
			return answer, err
		}
	}
	if workload := r.plainStatefulSet(ctx, kind, name); workload != "" {
		return nil, fmt.Errorf("StatefulSet %s is not guarded, so Assent holds none of its pods; to guard it: %s",
			workload, r.Shell.Kubectl(r.Namespace, "assent", "guard", workload))
	}
	lacks := strings.Join(slices.Insert(r.Lacks, 0, ""), "; could not get ")
	return nil, fmt.Errorf("%s is none of Assent's pods, Operations and sets in namespace %s, and no node; see: %s%s",
		subject, r.Namespace, r.Shell.Kubectl(r.Namespace, "assent", "status"), lacks)
}

// plainStatefulSet is the unlabeled StatefulSet that has the name, or a pod of that name; empty if there is none.
// It only improves an error, so its own errors do not matter.
func (r *Reporter) plainStatefulSet(ctx context.Context, kind, name string) string {
	pod, set := &corev1.Pod{}, &appsv1.StatefulSet{}
	found := func(o client.Object) bool {
		return r.Client.Get(ctx, client.ObjectKey{Namespace: r.Namespace, Name: name}, o) == nil
	}
	if found(pod) && (kind == "" || kind == "pod") && metav1.GetControllerOf(pod) != nil {
		kind, name = "set", metav1.GetControllerOf(pod).Name
	}
	if !found(set) || kind != "" && kind != "set" || metav1.HasLabel(set.ObjectMeta, v1alpha1.LabelPolicy) {
		return ""
	}
	return name
}

// get says whether the object exists. One that may not be read counts as absent: other objects may tell.
func (r *Reporter) get(ctx context.Context, namespace, name string, into client.Object) (bool, error) {
	switch err := r.Client.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, into); {
	case apierrors.IsNotFound(err), apierrors.IsForbidden(err), meta.IsNoMatchError(err):
		return false, nil
	case err != nil:
		return false, fmt.Errorf("reading %s: %w", name, err)
	}
	return true, nil
}

func (a *Why) add(c Cause) { a.Causes, a.Outcome = append(a.Causes, c), worse(a.Outcome, c.Outcome) }

// addSet adds what is wrong with the set itself. Past the progress deadline, a pod's wait needs a person.
func (r *Reporter) addSet(ctx context.Context, a *Why, set *look.Set) {
	if len(a.Causes) > 0 && meta.IsStatusConditionTrue(set.Status.Conditions, v1alpha1.ConditionStalled) {
		a.Outcome = NeedsPerson
	}
	causes := set.Causes(r.Shell, nil)
	all := causes.OfSet()
	if set.Behind() {
		all = []cause.Cause{causes.Behind()}
	} else if order := causes.TopDown(); len(a.Causes) > 0 && order.Subject != "" {
		all = append(all, order)
	}
	for _, c := range all {
		if !slices.ContainsFunc(a.Causes, func(told Cause) bool { return told.EndsWhen == c.EndsWhen() }) {
			a.add(causeOf(set, set.Status.Summary.State, c))
		}
	}
	if set.Behind() || len(set.Steps()) > 0 {
		r.addOperatorDown(ctx, a, set, "")
	} else {
		r.noteOperatorDown(ctx, set)
	}
	if set.Behind() {
		a.Outcome = Waits
	}
}

func (r *Reporter) whyPod(ctx context.Context, a *Why, name string) (bool, error) {
	set, err := r.setOfPod(ctx, name)
	if set == nil {
		return false, err
	}
	if set.Suspended {
		a.explainSuspended(set)
		return true, nil
	}
	r.podCauses(ctx, a, set, func(p *Pod) bool { return p.Name == name })
	if len(a.Causes) == 0 {
		a.Note = "is available, and no Operation concerns it"
	}
	if guard.Observes(set.LiStatefulSet) {
		a.Note = "is not held, since its Policy has mode Observe; what would have been: " + r.Shell.Kubectl(r.Namespace, "assent", "status", set.Name)
	}
	r.addSet(ctx, a, set)
	return true, nil
}

// setOfPod also finds a pod that only an Operation names so far. It is nil when there is none.
func (r *Reporter) setOfPod(ctx context.Context, name string) (*look.Set, error) {
	pod := &v1alpha1.StatefulPod{}
	found, err := r.get(ctx, r.Namespace, name, pod)
	if err != nil {
		return nil, err
	}
	if found {
		return r.Set(ctx, r.Namespace, pod.Spec.Set)
	}
	set, err := r.Set(ctx, r.Namespace, name[:max(0, strings.LastIndex(name, "-"))])
	switch {
	case errors.Is(err, look.ErrNoSet):
		return nil, nil
	case err == nil && (set.Suspended || guard.HoldsNothing(set.LiStatefulSet)): // its pods have no StatefulPods
		if found, err := r.get(ctx, r.Namespace, name, &corev1.Pod{}); !found {
			return nil, err
		}
	case err != nil || !slices.ContainsFunc(set.Steps(), func(s cause.Step) bool { return s.Pod == name }):
		return nil, err
	}
	return set, nil
}

func (r *Reporter) whyOperation(ctx context.Context, a *Why, name string) (bool, error) {
	op := &v1alpha1.Operation{}
	if found, err := r.get(ctx, r.Namespace, name, op); !found {
		return false, err
	}
	set, err := r.Set(ctx, r.Namespace, op.Spec.Set)
	if err != nil {
		return false, err
	}
	if r.podCauses(ctx, a, set, func(p *Pod) bool { return p.Operation == name }); len(a.Causes) == 0 {
		a.Note = "has ended"
		return true, nil
	}
	r.addSet(ctx, a, set)
	return true, nil
}

func (r *Reporter) whySet(ctx context.Context, a *Why, name string) (bool, error) {
	set, err := r.Set(ctx, r.Namespace, name)
	if errors.Is(err, look.ErrNoSet) {
		return r.whyUnguarded(ctx, a, name)
	} else if err != nil {
		return false, err
	}
	if set.Suspended {
		a.explainSuspended(set)
		return true, nil
	}
	r.podCauses(ctx, a, set, func(*Pod) bool { return true })
	r.addSet(ctx, a, set)
	if a.Outcome = worse(a.Outcome, r.setOf(set).Outcome); len(a.Causes) == 0 {
		a.Note = strings.TrimSuffix("is "+set.Status.Summary.State+": "+set.Status.Summary.WaitingFor, ": ") + r.finalHold(ctx, set)
		veto := workload.FactsOf(set.LiStatefulSet).Veto
		nextDrain := drainable.Current(set.LiStatefulSet)
		switch {
		case r.operatorIsDown(ctx, set):
			a.Note += ". A drain would not end, since Assent's operator does not answer"
		case veto != nil:
			a.Note += ". A drain would wait (" + veto.Code + "): " + veto.Message
		case strings.Contains(a.Note, "held for good"): // finalHold has said more
		case nextDrain != nil && nextDrain.Status == metav1.ConditionFalse:
			a.Note += ". A drain would wait: " + nextDrain.Text()
		}
	}
	return true, nil
}

// whyUnguarded is about a StatefulSet whose label has no effect. Only the operator's event tells why.
func (r *Reporter) whyUnguarded(ctx context.Context, a *Why, name string) (bool, error) {
	_, unguarded, err := r.Sets(ctx, r.Namespace)
	for i := range unguarded {
		if unguarded[i].Name != name {
			continue
		}
		events := &corev1.EventList{}
		about := client.MatchingFields{"involvedObject.uid": string(unguarded[i].UID), "reason": "NotGuarded"}
		if err := r.List(ctx, "events", events, client.InNamespace(r.Namespace), about); err != nil {
			return false, err
		}
		reason := v1alpha1.Reason{Message: "it has the label " + v1alpha1.LabelPolicy + ", and the operator has created no stand-in"}
		if _, labeled := unguarded[i].Labels[v1alpha1.LabelPolicy]; !labeled {
			reason.Message = "a Policy selects it, and the operator has created no stand-in"
		}
		reason.Message += "; it may be down, or the installation may exclude this namespace"
		if len(events.Items) > 0 {
			reason.Message = slices.MaxFunc(events.Items, func(a, b corev1.Event) int { return a.CreationTimestamp.Compare(b.CreationTimestamp.Time) }).Message
		}
		a.add(causeOf(nil, "NotGuarded", cause.NotGuarded(r.Shell, &unguarded[i], reason.Message)))
		return true, nil
	}
	return false, err
}

func (r *Reporter) whyNode(ctx context.Context, a *Why, name string) (bool, error) {
	node := &corev1.Node{}
	err := r.Client.Get(ctx, client.ObjectKey{Name: name}, node)
	if apierrors.IsForbidden(err) {
		r.Lack("the node's own state: you may not read nodes")
	} else if client.IgnoreNotFound(err) != nil {
		return false, fmt.Errorf("reading node %s: %w", name, err)
	}
	found, pods := err == nil, 0
	sets, err := r.Everywhere(ctx, r.Namespace)
	if err != nil {
		return false, err
	}
	for _, set := range sets {
		for _, p := range podsOf(set, set.Causes(r.Shell, nil)) {
			if p.Node == name && !p.hasLeft() {
				pods++
				// Without the operator, an eviction is refused and leaves no Operation.
				if isBeingEmptied(node) || !found {
					r.addOperatorDown(ctx, a, set, p.Name)
				}
			}
		}
		r.podCauses(ctx, a, set, func(p *Pod) bool { return p.concerns(name) && !p.hasLeft() })
	}
	if err := r.addOwnPods(ctx, a, node); err != nil {
		return false, err
	}
	if len(a.Causes) == 0 { // pods that have left hold no drain up, and their way out would undo it
		for _, set := range sets {
			r.podCauses(ctx, a, set, func(p *Pod) bool { return p.concerns(name) && p.hasLeft() })
		}
		if a.Note = fmt.Sprintf("has %d of Assent's pods, and none of them waits", pods); len(a.Causes) > 0 {
			a.Note += "; these have left it, and are not up yet"
		}
	}
	r.addAnswer(a, node)
	r.addTurn(a, node)
	return found || pods > 0 || len(a.Causes) > 0, nil
}

// addTurn adds whom the node waits for among other nodes, and its deadline.
func (r *Reporter) addTurn(a *Why, node *corev1.Node) {
	t := turn.Of(node)
	notes := []string{a.Note}
	if t != nil && t.Behind != "" {
		notes = append(notes, fmt.Sprintf("has its turn once node %s is open again; see: %s", t.Behind, r.Shell.Kubectl("", "assent", "why", "node/"+t.Behind)))
	}
	if t != nil && t.Deadline != nil && a.Outcome != Done {
		then := map[bool]string{true: "goes anyway", false: "is given up by its drainer"}[t.Forces]
		notes = append(notes, then+" at "+t.Deadline.UTC().Format(time.RFC3339))
	}
	if metav1.HasAnnotation(node.ObjectMeta, v1alpha1.AnnotationMaintain) {
		notes = append(notes, "is in an upgrade of kubectl assent maintain: if that has ended, run it again, or with --cancel")
	}
	a.Note = strings.TrimPrefix(strings.Join(notes, "; it "), "; it ")
}

// addAnswer adds the operator's answer to a node's mark, where that says more than the pods do.
func (r *Reporter) addAnswer(a *Why, node *corev1.Node) {
	answer := maintenance.AnswerOf(node)
	if answer == nil || !maintenance.Answers(node) {
		return
	}
	a.Note = fmt.Sprintf("is under maintenance: %s, with %d of Assent's pods left", answer.State, answer.Pods)
	if answer.State == maintenance.Clear {
		a.Outcome = Done // pods that wait for the node's return do not hold its maintenance up
		return
	}
	a.Outcome = worse(a.Outcome, Waits)
	// The node may be back since the answer, and a Ready node must never be declared lost.
	if code := answer.Code(); !answer.ByPolicy && (strings.HasPrefix(code, "maintenance.") || code == question.CodeNodeUnproven && cause.NodeOf(node).Dead) {
		reason := v1alpha1.Reason{Code: code, Message: strings.TrimPrefix(answer.Reason, code+": ")}
		a.add(causeOf(nil, string(answer.State), cause.OfNode(r.Shell, node, reason, &answer.Since)))
	}
}
