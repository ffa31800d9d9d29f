package evaluator

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"assent.dev/assent/acm/internal/decision"
	"assent.dev/assent/acm/internal/facts"
)

// Query asks about steps that nobody has asked for yet: of the named pods, or of all on a node or in a zone.
type Query struct {
	Application decision.ApplicationRef
	Type        decision.Type
	Pods        []string
	Node, Zone  string
}

// Preview answers as Evaluate would, each step as if the approved ones before it were in flight,
// and reserves nothing. What the operator last reported is what it builds on; before the first
// request the sets are taken from the pods. The error is why nothing could be evaluated, whichever steps
// are asked about: the answer then has a decision only for those pods that are named or known.
func (ev *Evaluator) Preview(ctx context.Context, q Query) (decision.Answer, *decision.SystemError) {
	select {
	case ev.turn <- struct{}{}:
		defer func() { <-ev.turn }()
	case <-ctx.Done():
		return decision.Answer{}, nil
	}
	refuse := func(fault *decision.SystemError) (decision.Answer, *decision.SystemError) {
		snapshot := ev.Facts.Snapshot()
		s := ev.supposed(q, snapshot)
		if !podsKnown(snapshot) {
			s.Instances = append(s.Instances, unseen(q, snapshot)...)
		}
		return ev.quiet().refuse(s, fault), fault
	}
	policy, fault := ev.Policies.Policy(q.Application.Policy)
	if fault != nil {
		return refuse(fault)
	}
	if fault := ev.collectFor(q.Application.Policy, policy.Manifest()); fault != nil {
		s := ev.supposed(q, ev.Facts.Snapshot())
		s.Instances = append(s.Instances, unseen(q, ev.Facts.Snapshot())...)
		return ev.quiet().refuse(s, fault), fault
	}
	snapshot := ev.Facts.Snapshot()
	if !podsKnown(snapshot) {
		return refuse(&decision.SystemError{
			Code: decision.CodeFactsMissing, Message: "this ACM has only begun to look at the application, and knows none of its pods yet; ask again in a few seconds",
		})
	}
	s, quiet, now := ev.supposed(q, snapshot), ev.quiet(), ev.Clock.Now()
	flight := decision.NewFlight(s, now, ev.ExpiresAfter)
	b := quiet.newBatch(ctx, quiet.complete(s, snapshot, flight, now), policy, snapshot, flight, now)
	b.locked = maps.Clone(flight.Steps())
	return decision.Answer{Decisions: b.run(ctx)}, nil
}

// collectFor starts a policy's collectors, unless an operator has named another policy. That one's collectors go on, and the
// application's credentials go to no other server. The other policy is previewed if their facts will do for it.
func (ev *Evaluator) collectFor(name string, wants Manifest) *decision.SystemError {
	if ev.last == nil || ev.last.Application.Policy == name {
		ev.Facts.Configure(wants)
		return nil
	}
	deciding := ev.last.Application.Policy
	if live, fault := ev.Policies.Policy(deciding); fault == nil && live.Manifest().covers(wants) {
		return nil
	}
	return &decision.SystemError{Code: decision.CodeFactsMissing, Message: fmt.Sprintf(
		"policy %s needs other facts than policy %s, which decides, and a preview changes no collector; try it with: acm collect", name, deciding)}
}

// covers says whether all that another manifest collects is collected alike.
func (m Manifest) covers(other Manifest) bool {
	for name, wanted := range other.Collectors {
		if has, ok := m.Collectors[name]; !ok || !reflect.DeepEqual(has.Settings, wanted.Settings) {
			return false
		}
	}
	for name, keys := range other.Groups {
		if !slices.Equal(m.Groups[name], keys) {
			return false
		}
	}
	return true
}

// podsKnown says whether a pod that the snapshot does not have is none of the application's. Before the first facts, and
// where nobody collects any, it has none at all.
func podsKnown(snapshot *facts.Snapshot) bool {
	return snapshot.Pods().Len() > 0 || snapshot.Collectors()[facts.Kubernetes].Delivered()
}

// unseen are the steps of those named pods that the snapshot does not have.
func unseen(q Query, snapshot *facts.Snapshot) []decision.Instance {
	var instances []decision.Instance
	for _, name := range q.Pods {
		if snapshot.Pods().Get(name) == nil {
			instances = append(instances, decision.Instance{
				Step: decision.Step{Operation: "preview", Type: q.Type, Stage: firstStage(q.Type), Pod: name}, State: decision.Waiting,
			})
		}
	}
	return instances
}

// quiet is an evaluator for one preview: a log that says so, and nobody to notify.
func (ev *Evaluator) quiet() *Evaluator {
	deps := ev.Deps
	deps.Log = previewLog{ev.Log}
	deps.Notify = func(string) {}
	q := New(deps)
	q.flight, q.view = ev.flight, ev.view
	return q
}

type previewLog struct{ Log }

// Decided marks the entry as one of a preview.
func (l previewLog) Decided(e Entry) {
	e.Preview = true
	l.Log.Decided(e)
}

// supposed is the last request with what waits exchanged for the steps asked about.
func (ev *Evaluator) supposed(q Query, snapshot *facts.Snapshot) *decision.State {
	var s *decision.State
	if ev.last != nil {
		s = new(*ev.last)
	} else {
		s = stateOfPods(q.Application, snapshot)
	}
	var instances []decision.Instance
	for _, i := range s.Instances {
		if i.State.InFlight() {
			instances = append(instances, i)
		}
	}
	now := ev.Clock.Now()
	for name, p := range snapshot.Pods().All() {
		if !(slices.Contains(q.Pods, name) || q.Node != "" && p.Node == q.Node || q.Zone != "" && p.Zone == q.Zone) {
			continue
		}
		instances = append(instances, decision.Instance{
			Step: decision.Step{
				Operation: "preview", Type: q.Type, Stage: firstStage(q.Type), Set: p.Set, Pod: name, Index: p.Index, Incarnation: p.Incarnation,
			},
			State: decision.Waiting, RevisionFrom: p.Revision, WaitingSince: now,
		})
	}
	// The operator's caps are of its last request, which may be long ago.
	s.Instances, s.Application, s.Caps, s.Holding, s.Backlog = instances, q.Application, nil, nil, nil
	for _, r := range ev.reservations {
		if r.OutcomeUnknown || now.Before(r.ExpiresAt) {
			s.Holding = append(s.Holding, r.Holding)
		}
	}
	return s
}

func firstStage(t decision.Type) decision.Stage {
	if t == decision.ScaleOut || t == decision.Swap {
		return decision.StageAdd
	}
	return decision.StageRemove
}

// stateOfPods supposes that what is there should be there, and that one pod of each set may be down.
func stateOfPods(a decision.ApplicationRef, snapshot *facts.Snapshot) *decision.State {
	s := &decision.State{Application: a, MaxUnavailable: 1}
	at := map[string]int{}
	for _, p := range snapshot.Pods().All() {
		i, known := at[p.Set]
		if !known {
			i = len(s.Sets)
			at[p.Set] = i
			s.Sets = append(s.Sets, decision.Set{Name: p.Set, MaxUnavailable: 1})
		}
		one := facts.Range{First: p.Index, Last: p.Index}
		if !facts.Contains(s.Sets[i].Wanted, p.Index) {
			s.Sets[i].Wanted = append(s.Sets[i].Wanted, one)
			s.Sets[i].EverAvailable = append(s.Sets[i].EverAvailable, one)
		}
	}
	return s
}
