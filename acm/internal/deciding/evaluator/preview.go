package evaluator

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/process/await"
)

// Query asks about steps that nobody has asked for yet: of the named pods, or of all on a node or in a zone.
type Query struct {
	Application decision.ApplicationRef
	Type        decision.Type
	// Stage is empty for the type's first, and Cause for none.
	Stage      decision.Stage
	Cause      string
	Pods       []string
	Node, Zone string
	// Updates are by pod.
	Updates map[string]Update
	// Own says that an operator has named this policy for the application. Only such a policy may start collectors: they
	// send the application's credentials wherever the bundle says.
	Own bool
	// Background previews repeat for every idle application, and are not logged: they would drown the real decisions.
	Background bool
}

// Update is what a deployment would bring to a pod. Its fields are as in decision.Instance.
type Update struct {
	RevisionFrom, RevisionTo string
	ImagesFrom, ImagesTo     map[string]string
	Rollback                 bool
}

// Preview answers as Evaluate would, each step as if the approved ones before it were in flight,
// and reserves nothing. What the operator last reported is what it builds on; before the first
// request the sets are taken from the pods. The error is why nothing could be evaluated, whichever steps
// are asked about: the answer then has a decision only for those pods that are named or known.
func (ev *Evaluator) Preview(ctx context.Context, q Query) (decision.Answer, *decision.SystemError) {
	policy, fault := ev.Policies.Policy(q.Application.Policy)
	if !await.Token(ctx, ev.turn) {
		return decision.Answer{}, nil
	}
	// The copy evaluates, so that no request of the operator waits for a preview.
	quiet := func() *Evaluator {
		defer func() { <-ev.turn }()
		if fault == nil && q.Own {
			ev.collect(policy.Manifest())
		}
		return ev.quiet()
	}()
	if q.Background {
		quiet.Log = noLog{}
	}
	return quiet.preview(ctx, q, policy, fault)
}

// PreviewOnce is Preview for an application for which nothing is collected. It reads the pods, starts no collector and
// logs nothing. The caller closes the facts.
func PreviewOnce(ctx context.Context, d Deps, q Query) (decision.Answer, *decision.SystemError) {
	d.Log = noLog{}
	ev := New(d)
	policy, fault := d.Policies.Policy(q.Application.Policy)
	if fault == nil {
		ev.collect(contract.Manifest{Groups: policy.Manifest().Groups})
	}
	return ev.preview(ctx, q, policy, fault)
}

// preview needs an evaluator of its own. The fault is that of looking up the policy.
func (ev *Evaluator) preview(ctx context.Context, q Query, policy contract.Policy, fault *decision.SystemError) (decision.Answer, *decision.SystemError) {
	snapshot := ev.Facts.Snapshot()
	if fault == nil {
		snapshot, fault = ev.factsFor(q.Application.Policy, policy.Manifest(), snapshot)
	}
	s, now := ev.supposed(q, snapshot), ev.Clock.Now()
	if fault != nil {
		s.Instances = append(s.Instances, unseen(q, snapshot)...)
		return ev.refuse(s, fault), fault
	}
	flight := decision.NewFlight(s, now, ev.ExpiresAfter)
	b := ev.newBatch(ctx, ev.complete(s, snapshot, flight, now), policy, snapshot, flight, now)
	b.locked = maps.Clone(flight.Steps())
	return decision.Answer{Decisions: b.run(ctx)}, nil
}

// factsFor gives the facts as a policy would see them if it decided, or says why those that are collected will not do.
func (ev *Evaluator) factsFor(policy string, wants contract.Manifest, all *facts.Snapshot) (*facts.Snapshot, *decision.SystemError) {
	if lacking := ev.collected.Lacks(wants); len(lacking) > 0 {
		return all, &decision.SystemError{Code: decision.CodeFactsMissing, Message: fmt.Sprintf(
			"no operator has named policy %s for this application, and a preview does not start its %s; try it with: acm collect", policy, strings.Join(lacking, ", "))}
	}
	if !podsKnown(all) {
		return all, &decision.SystemError{
			Code: decision.CodeFactsMissing, Message: "this ACM has only begun to look at the application, and knows none of its pods yet; ask again in a few seconds",
		}
	}
	var unwanted []string
	for name := range ev.collected.Collectors {
		if _, wanted := wants.Collectors[name]; !wanted && name != facts.Kubernetes {
			unwanted = append(unwanted, name)
		}
	}
	if len(unwanted) > 0 {
		return all.Without(unwanted...), nil
	}
	return all, nil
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
				Step: decision.Step{Operation: "preview", Type: q.Type, Stage: q.stage(), Pod: name}, State: decision.Waiting,
			})
		}
	}
	return instances
}

// quiet is a copy for one preview, with a log that says so. It shares only what requests replace and never change.
// The caller has the turn.
func (ev *Evaluator) quiet() *Evaluator {
	deps := ev.Deps
	deps.Log = previewLog{ev.Log}
	q := New(deps)
	q.last, q.reservations, q.collected, q.flight.changedAt = ev.last, ev.reservations, ev.collected, ev.flight.changedAt
	return q
}

type noLog struct{}

// Decided drops the entry.
func (noLog) Decided(contract.Entry) {}

type previewLog struct{ contract.Log }

// Decided marks the entry as one of a preview.
func (l previewLog) Decided(e contract.Entry) {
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
		u := q.Updates[name]
		instances = append(instances, decision.Instance{
			Step: decision.Step{
				Operation: "preview", Type: q.Type, Stage: q.stage(), Set: p.Set, Pod: name, Index: p.Index, Incarnation: p.Incarnation,
			},
			State: decision.Waiting, WaitingSince: now, RevisionFrom: cmp.Or(u.RevisionFrom, p.Revision), RevisionTo: u.RevisionTo,
			ImagesFrom: u.ImagesFrom, ImagesTo: u.ImagesTo, Rollback: u.Rollback,
			Cause: q.Cause, DeletesData: q.Type == decision.Swap && q.stage() == decision.StageRemove,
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

func (q Query) stage() decision.Stage {
	if q.Stage != "" {
		return q.Stage
	}
	if q.Type == decision.ScaleOut || q.Type == decision.Swap {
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
