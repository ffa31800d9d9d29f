package evaluator

import (
	"cmp"
	"context"
	"reflect"
	"slices"
	"strings"
	"time"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/policies/judge"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// situation is everything but time on which a verdict depends.
type situation struct {
	content  uint64
	revision string
	state    *decision.State
	// approved: the answer approved something, so the next question differs in any case.
	approved bool
}

func (s situation) same(o situation) bool {
	return s.state != nil && o.state != nil && !s.approved && s.content == o.content && s.revision == o.revision &&
		reflect.DeepEqual(s.state, o.state)
}

// timeless is the state without what changes in every request.
func timeless(s *decision.State) *decision.State {
	c := *s
	c.RequestNumber, c.Session.ExclusiveFor, c.History = 0, 0, &decision.History{Approved: s.History.Approved}
	return &c
}

// cachedResult is a defer that is repeated. A policy's defer is valid until the state changes or its retry_after has passed.
// The ACM's own defer is repeated whenever the same fault occurs.
type cachedResult struct {
	decision decision.Decision
	until    time.Time
	unknown  string
	system   bool
	// round is the one in which the step was last evaluated.
	round int
	// needsRequest is nil unless the policy named needs that count against the caps.
	needsRequest *needsRequest
}

// seen is a snapshot without some collectors, and its meaning.
type seen struct {
	snapshot *facts.Snapshot
	view     *decision.View
}

// factBasis says which facts one step is evaluated without.
type factBasis struct {
	// unknown are the collectors whose facts are left out.
	unknown []string
	// unseen is true for a drain that missing facts about the members may no longer hold. excused is the fault of a collector that defers
	// it otherwise, or nil.
	unseen  bool
	excused *decision.SystemError
}

// key changes when a cached defer must not be repeated.
func (f factBasis) key() string {
	key := strings.Join(f.unknown, ",")
	if f.unseen {
		key += "+unseen"
	}
	return key
}

// batch is the work on one request.
type batch struct {
	*Evaluator
	questions decision.Batch
	policy    contract.Policy
	snapshot  *facts.Snapshot
	fresh     freshness
	cap       decision.Budget
	// tooNew is why the leader that asks may only add pods; nil when it may do everything.
	tooNew *decision.SystemError
	// locked are the steps in flight by pod, in a preview: no operator has left out what has to wait for them.
	locked map[string]decision.Step
	// unchanged: the situation is that of the request before.
	unchanged bool
	approved  bool
	// cut: the time was spent before everybody's turn.
	cut      bool
	without  map[string]seen
	cached   map[decision.Step]*cachedResult
	deadline time.Time
	// ahead is how many more steps are evaluated behind a full cap, because the policy lets several pods prepare.
	ahead int
}

// budget is the time for a request's evaluations: a quarter of what the caller waits is left for the way back.
func (ev *Evaluator) budget(ctx context.Context) time.Duration {
	if deadline, has := ctx.Deadline(); has {
		return min(ev.BatchBudget, time.Until(deadline)*3/4) //nolint:forbidigo // contexts end by the real clock
	}
	return ev.BatchBudget
}

func (ev *Evaluator) newBatch(ctx context.Context, s *decision.State, p contract.Policy, snapshot *facts.Snapshot, flight *decision.Flight, now time.Time) *batch {
	ev.view = decision.NewView(snapshot, ev.view)
	is := situation{content: snapshot.Content(), revision: p.Revision(), state: timeless(s)}
	if !ev.cut || is.revision != ev.before.revision {
		ev.round++
	}
	b := &batch{
		Evaluator: ev, policy: p, snapshot: snapshot, fresh: newFreshness(p.Manifest(), s, snapshot, ev.flight.changedAt, now),
		cap: decision.NewBudget(s.Caps), unchanged: ev.before.same(is), without: map[string]seen{},
		cached: make(map[decision.Step]*cachedResult, len(ev.cached)), deadline: now.Add(ev.budget(ctx)),
		questions: decision.Batch{
			Now: now, State: s, View: ev.view, Flight: flight, History: s.History.At(now), Options: p.Options, Unasked: ev.unasked.Pods(s.Backlog),
		},
	}
	ev.before = is
	return b
}

// run decides one instance after the other; each sees the approvals before it.
func (b *batch) run(ctx context.Context) []decision.Decision {
	waiting := decision.Order(b.questions.State, b.questions.Flight)
	out := slices.Grow([]decision.Decision(nil), len(waiting))
	var candidates []candidate
	for _, i := range waiting {
		d := b.instance(ctx, i)
		if d == nil {
			continue
		}
		out = append(out, *d) // within its capacity, so pointers into it stay good
		if m := b.cached[i.Step]; m != nil && m.needsRequest != nil {
			candidates = append(candidates, candidate{i, m, &out[len(out)-1]})
			b.ahead = d.MaxPreparing - len(candidates)
		}
	}
	b.admitPreparations(candidates)
	b.Evaluator.cached, b.Evaluator.cut, b.before.approved = b.cached, b.cut, b.approved
	return out
}

// instance decides one; nil when a parked denial stands and needs no answer.
func (b *batch) instance(ctx context.Context, i *decision.Instance) *decision.Decision {
	if i.State == decision.Denied {
		return nil
	}
	if fault := b.obstacle(i); fault != nil {
		return b.systemDefer(i, fault)
	}
	fault, unknown := b.fresh.gate(i, b.snapshot, false)
	if fault != nil && b.snapshot.Pods().Len() == 1 && b.questions.Derive(i).OnlyPodMayGo() {
		fault, unknown = b.fresh.gate(i, b.snapshot, true)
	}
	basis := factBasis{unknown: unknown}
	if failing, unseen := b.unseenDrain(i); unseen {
		basis = factBasis{unknown: failing, unseen: true, excused: fault}
	}
	policy := b.policy
	if fault != nil && !basis.unseen {
		if policy = b.policyWithoutFacts(fault); policy == nil {
			return b.systemDefer(i, fault)
		}
	}
	blocked, first := b.cap.Blocks(i)
	if blocked != "" && !first && !b.mayPrepare(i) {
		return b.systemDefer(i, capFull(blocked))
	}
	if m, ok := b.Evaluator.cached[i.Step]; ok && b.stands(m, basis.key()) {
		m.round = b.round
		b.cached[i.Step] = m
		return &m.decision
	}
	if !b.Clock.Now().Before(b.deadline) || ctx.Err() != nil {
		b.cut = true
		return b.systemDefer(i, &decision.SystemError{
			Code: decision.CodePolicyTimeout, Message: "the time for one request was spent before this pod's turn; the next one goes on here",
		})
	}
	return b.evaluatePolicy(ctx, policy, i, basis, blocked)
}

// stands says whether the policy's defer is given again: nothing has changed, or the requests before this one ran out of time after it.
// Those at the end get their turn only if the first are not evaluated anew with every change.
func (b *batch) stands(m *cachedResult, unknown string) bool {
	if m.system || m.unknown != unknown {
		return false
	}
	return b.unchanged && b.questions.Now.Before(m.until) || m.round == b.round
}

// evaluatePolicy evaluates the policy for one step, applies the cap, and logs the decision.
func (b *batch) evaluatePolicy(ctx context.Context, policy contract.Policy, i *decision.Instance, basis factBasis, blocked string) *decision.Decision {
	began := b.Clock.Now()
	at := b.seenWithout(basis.unknown)
	b.questions.View = at.view
	q := b.questions.Derive(i)
	// The policy is not asked, or it would have a leader moved for a step that never follows.
	if refusal := q.RebuildRefusal(b.snapshot); refusal != nil {
		return b.systemDefer(i, refusal)
	}
	beyond, waived := basis.excused, false
	if basis.unseen {
		if waiving, blind := b.waive(ctx, i, q, at, basis.excused != nil); waiving != nil {
			q, at, beyond, waived = waiving, blind, nil, true
		}
	}
	ctx, reads := contract.WithReads(ctx)
	if blocked != "" {
		beyond = capFull(blocked)
	}
	beyond = cmp.Or(q.LosesOnlyCopy(), q.RebuildDelay(at.snapshot, basis.unknown), beyond)
	d := b.decision(i)
	d.Judgement, d.Parameters = judge.Answer(ctx, policy, q, at.snapshot, beyond)
	if waived && d.Verdict == decision.Approve {
		d.Judgement = d.DrainedUnseen(b.DrainUnseenAfter)
	}
	prepares := takesPlace(i, d.Judgement, q.Options)
	if prepares {
		d.MaxPreparing = q.Options.MaxPreparing()
	}
	b.record(i, &d, basis.key())
	e := contract.Entry{Decision: d, Question: q, Reads: reads, Manifest: b.policy.Manifest(), Facts: at.snapshot, Took: b.Clock.Now().Sub(began)}
	if prepares {
		b.cached[i.Step].needsRequest = &needsRequest{entry: e}
	} else {
		b.log(i, e)
	}
	return &d
}

// record counts an approval for the rest of the request, gives a deny its token and caches a defer.
func (b *batch) record(i *decision.Instance, d *decision.Decision, unknown string) {
	now, s := b.questions.Now, b.questions.State
	switch d.Verdict {
	case decision.Approve:
		d.ExpiresAfter, d.RebuildChecked = b.ExpiresAfter, i.Cause == decision.CauseRebuild
		b.questions.Flight.Approve(i, d.ID)
		b.cap.Take(i)
		if i.TakesDown() && !i.OutOfService { // a pod that is out of service is in the history since an earlier stage
			b.questions.History = b.questions.History.With(now)
		}
		b.approved = true
	case decision.Deny:
		d.DenialToken = s.DenialToken(i, b.policy.Revision(), now)
		d.RetryAfter = cmp.Or(d.RetryAfter, decision.DenyRetry)
	default:
		until := now.Add(d.RetryAfter)
		if near := i.Deadline.Add(-acmv1.NearDeadline); near.After(now) && near.Before(until) {
			until = near
		}
		b.cached[i.Step] = &cachedResult{decision: *d, until: until, unknown: unknown, round: b.round}
	}
}

// obstacle is what in the request itself keeps a step from being approved; nil when nothing does.
func (b *batch) obstacle(i *decision.Instance) *decision.SystemError {
	if fault := b.questions.State.CheckInstance(i); fault != nil {
		return fault
	}
	if other, found := b.questions.Flight.Approved(i.Step); found {
		return &decision.SystemError{Code: decision.CodePodBusy, Message: other.Operation + " is approved on " + other.Pod}
	}
	if other, found := b.locked[i.Pod]; found {
		return &decision.SystemError{Code: decision.CodePodBusy, Message: other.Operation + " is under way on " + other.Pod}
	}
	if i.Stage == decision.StageAdd {
		return nil
	}
	return b.tooNew
}

func (b *batch) decision(i *decision.Instance) decision.Decision {
	return decision.Decision{
		ID: b.NewID(), Step: i.Step, BundleRevision: b.policy.Revision(),
		FactsVersion: b.snapshot.Version(), FactsAge: b.fresh.oldest(b.snapshot),
	}
}

// systemDefer is a decision without the policy. While the same stands against a step, the decision is the same and is logged
// once: a thousand pods that wait for a spent cap would drown the few decisions that matter.
func (b *batch) systemDefer(i *decision.Instance, fault *decision.SystemError) *decision.Decision {
	m, known := b.Evaluator.cached[i.Step]
	if !known || !m.system || m.decision.Reasons[0].Code != fault.Code || m.decision.Reasons[0].Message != fault.Message {
		d := b.decision(i)
		d.Judgement = decision.Failed(fault)
		b.log(i, contract.Entry{Decision: d})
		m = &cachedResult{decision: d, system: true}
	}
	b.cached[i.Step] = m
	return &m.decision
}

// log completes an entry by the instance's key and by what all of the batch share.
func (b *batch) log(i *decision.Instance, e contract.Entry) {
	s := b.questions.State
	e.Time, e.Application, e.Session, e.Request, e.Key = b.questions.Now, s.Application, s.Session.ID, s.RequestNumber, i.Key
	b.Log.Decided(e)
}

// seenWithout is the snapshot as if some collectors had never delivered.
func (b *batch) seenWithout(unknown []string) seen {
	if len(unknown) == 0 {
		return seen{b.snapshot, b.view}
	}
	key := strings.Join(unknown, ",")
	if at, ok := b.without[key]; ok {
		return at
	}
	s := b.snapshot.Without(slices.Clone(unknown)...)
	at := seen{s, decision.NewView(s, b.view)}
	b.without[key] = at
	return at
}

func capFull(why string) *decision.SystemError {
	return &decision.SystemError{Code: decision.CodeCapFull, Message: why}
}
