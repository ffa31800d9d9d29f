package evaluator

import (
	"cmp"
	"context"
	"reflect"
	"slices"
	"strings"
	"time"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/copies"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/policies/judge"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// situation is everything that a verdict depends on, except the time.
type situation struct {
	// content is the snapshot's Content, and revision is the bundle's.
	content  uint64
	revision string
	state    *decision.State
	// approved is true if the answer approved a step. The next request then differs in any case.
	approved bool
}

// isUnchangedIn reports whether the next request has the same facts, bundle and state, with no approval in between.
func (s situation) isUnchangedIn(next situation) bool {
	if s.state == nil || next.state == nil || s.approved {
		return false
	}
	return s.content == next.content && s.revision == next.revision && reflect.DeepEqual(s.state, next.state)
}

// withoutVolatileFields returns a copy of the state without the fields that change in every request.
func withoutVolatileFields(s *decision.State) *decision.State {
	c := *s
	c.RequestNumber = 0
	c.Session.ExclusiveFor = 0
	c.History = &decision.History{Approved: s.History.Approved}
	return &c
}

// cachedResult is a defer that is repeated. A policy's defer is valid until the state changes or its retry_after has passed.
// The ACM's own defer is repeated whenever the same fault occurs.
type cachedResult struct {
	decision decision.Decision
	until    time.Time
	// basisKey is the key of the factBasis that the step was evaluated on.
	basisKey string
	// bySystem is true for a defer of the ACM itself.
	bySystem bool
	// round is the one in which the step was last evaluated.
	round int
	// getsSecondTry is true if the end of the request cut the evaluation short, and not for the second time in a row.
	getsSecondTry bool
	// needsRequest is nil unless the policy named needs that count against the caps.
	needsRequest *needsRequest
}

// factsView is a snapshot, possibly without some collectors, and the view that is derived from it.
type factsView struct {
	snapshot *facts.Snapshot
	view     *decision.View
}

// factBasis says which facts one step is evaluated without.
type factBasis struct {
	// unknown are the collectors whose facts are left out.
	unknown []string
	// unseen is true for a drain that missing facts about the members may no longer block.
	unseen bool
	// excused is the collector's fault that would otherwise defer an unseen drain, or nil.
	excused *decision.SystemError
}

// cacheKey returns a text that differs whenever a cached defer must not be repeated.
func (f factBasis) cacheKey() string {
	key := strings.Join(f.unknown, ",")
	if f.unseen {
		key += "+unseen"
	}
	return key
}

// batch holds the state of deciding the steps of one request.
type batch struct {
	*Evaluator
	inputs   decision.Batch
	policy   contract.Policy
	snapshot *facts.Snapshot
	fresh    freshness
	cap      decision.CapUsage
	zones    *decision.ZoneUsage
	// empty is the result of decision.EmptyPods.
	empty map[string]bool
	// tooNew is the fault that allows a new leader only to add pods. It is nil if the leader may do everything.
	tooNew *decision.SystemError
	// locked are the steps in flight, by pod. Only a preview sets it: an operator leaves steps on such pods out of its request.
	locked map[string]decision.Step
	// unchanged is true if the situation is that of the previous request.
	unchanged bool
	approved  bool
	// timedOut is true if the deadline passed before all steps were evaluated.
	timedOut bool
	// viewsWithout caches the results of factsWithout.
	viewsWithout map[string]factsView
	// provers caches the results of proverOf.
	provers map[*facts.Snapshot]*copies.Prover
	// cached collects the defers of this request. Those of the previous request are in Evaluator.cached.
	cached   map[decision.Step]*cachedResult
	deadline time.Time
	// lookaheadLeft is how many more steps are evaluated behind a full cap, because the policy lets several pods prepare.
	lookaheadLeft int
}

// timeForBatch returns how long the evaluations of one request may take. A quarter of the caller's time is left for the response.
func (ev *Evaluator) timeForBatch(ctx context.Context) time.Duration {
	if deadline, has := ctx.Deadline(); has {
		return min(ev.BatchTimeout, time.Until(deadline)*3/4) //nolint:forbidigo // contexts end by the real clock
	}
	return ev.BatchTimeout
}

// newBatch prepares the evaluation of one request. It begins a new round, unless the previous request ran out of time with the same
// bundle.
func (ev *Evaluator) newBatch(ctx context.Context, s *decision.State, p contract.Policy, snapshot *facts.Snapshot, flight *decision.Flight, now time.Time) *batch {
	ev.view = decision.NewView(snapshot, ev.view)
	prover := copies.NewProver(s.Application, p, snapshot)
	prover.ReuseIndexes(ev.prover)
	ev.prover = prover
	current := situation{content: snapshot.Content(), revision: p.Revision(), state: withoutVolatileFields(s)}
	if !ev.timedOut || current.revision != ev.previous.revision {
		ev.round++
	}
	b := &batch{
		Evaluator: ev, policy: p, snapshot: snapshot, fresh: newFreshness(p.Manifest(), s, snapshot, ev.flight.changedAt, now),
		cap: decision.NewCapUsage(s.Caps), unchanged: ev.previous.isUnchangedIn(current), viewsWithout: map[string]factsView{},
		cached: make(map[decision.Step]*cachedResult, len(ev.cached)), deadline: now.Add(ev.timeForBatch(ctx)), zones: decision.NewZoneUsage(s, snapshot, flight),
		empty: decision.EmptyPods(s, snapshot), provers: map[*facts.Snapshot]*copies.Prover{snapshot: prover},
		inputs: decision.Batch{
			Now: now, State: s, Flight: flight, History: s.History.At(now), Options: p.Options, BacklogPods: ev.backlogCache.Pods(s.Backlog),
		},
	}
	ev.previous = current
	return b
}

// decideAll decides the waiting instances one after the other. Each sees the approvals before it.
func (b *batch) decideAll(ctx context.Context) []decision.Decision {
	waiting := decision.EmptyPodsLast(decision.Order(b.inputs.State, b.inputs.Flight), b.empty)
	out := slices.Grow([]decision.Decision(nil), len(waiting))
	var candidates []candidate
	for _, i := range waiting {
		d := b.decideInstance(ctx, i)
		if d == nil {
			continue
		}
		out = append(out, *d) // within its capacity, so pointers into it stay good
		if m := b.cached[i.Step]; m != nil && m.needsRequest != nil {
			candidates = append(candidates, candidate{i, m, &out[len(out)-1]})
			b.lookaheadLeft = d.MaxPreparing - len(candidates)
		}
	}
	b.admitPreparations(candidates)
	b.Evaluator.cached = b.cached
	b.Evaluator.timedOut = b.timedOut
	b.previous.approved = b.approved
	return out
}

// decideInstance returns the decision for one instance. It returns nil for a denied instance, which needs no answer:
// reopenDenials has already set those with an outdated denial to Waiting.
func (b *batch) decideInstance(ctx context.Context, i *decision.Instance) *decision.Decision {
	if i.State == decision.Denied {
		return nil
	}
	if fault := b.faultInRequest(i); fault != nil {
		return b.systemDefer(i, fault)
	}
	fault, unknown := b.fresh.checkFactsFor(i, b.snapshot, false)
	if fault != nil && b.snapshot.Pods().Len() == 1 && b.deriveInput(i, b.view).RestartsOnlyPod() {
		fault, unknown = b.fresh.checkFactsFor(i, b.snapshot, true)
	}
	basis := factBasis{unknown: unknown}
	if failing, unseen := b.unseenDrain(i); unseen {
		basis = factBasis{unknown: failing, unseen: true, excused: fault}
	}
	policy := b.policy
	if fault != nil && !basis.unseen {
		policy = b.policyWithoutFacts(fault)
		if policy == nil {
			return b.systemDefer(i, fault)
		}
	}
	// The policy is still evaluated for the first step that a cap blocks, so that users see its reasons too.
	blocked, firstBlocked := b.cap.Blocks(i)
	blocked = cmp.Or(blocked, b.zones.Blocks(i, b.cap))
	if blocked != "" && !firstBlocked && !b.mayPrepare(i) {
		return b.systemDefer(i, capFull(blocked))
	}
	if m, ok := b.Evaluator.cached[i.Step]; ok && b.canRepeatDefer(m, basis.cacheKey()) {
		m.round = b.round
		b.cached[i.Step] = m
		return &m.decision
	}
	if !b.Clock.Now().Before(b.deadline) || ctx.Err() != nil {
		b.timedOut = true
		return b.systemDefer(i, &decision.SystemError{
			Code: decision.CodePolicyTimeout, Message: "the ACM ran out of time for this request before it evaluated this pod; the next request continues with it",
		})
	}
	return b.evaluatePolicy(ctx, policy, i, basis, blocked)
}

// deriveInput returns the policy's input for one instance. Each caller names the view, since the steps of one request see different facts.
func (b *batch) deriveInput(i *decision.Instance, view *decision.View) *decision.Question {
	b.inputs.View = view
	return b.inputs.Derive(i)
}

// canRepeatDefer reports whether a cached defer of the policy is given again: either nothing has changed, or the step was already
// evaluated in this round. Otherwise a request that runs out of time would start over with every change, and never reach its last steps.
func (b *batch) canRepeatDefer(m *cachedResult, basisKey string) bool {
	if m.bySystem || m.getsSecondTry || m.basisKey != basisKey {
		return false
	}
	stillValid := b.unchanged && b.inputs.Now.Before(m.until)
	return stillValid || m.round == b.round
}

// evaluatePolicy evaluates the policy for one step, applies the cap, and logs the decision. blocked is why the cap is full, or empty.
func (b *batch) evaluatePolicy(ctx context.Context, policy contract.Policy, i *decision.Instance, basis factBasis, blocked string) *decision.Decision {
	began := b.Clock.Now()
	visible := b.factsWithout(basis.unknown)
	q := b.inputAfterPreparation(ctx, policy, i, visible)
	// objection is the ACM's own, and overrides an approval by the policy.
	objection := basis.excused
	waived := false
	if basis.unseen {
		if waiving, blind := b.waiveMissingFacts(ctx, i, q, visible, basis.excused != nil); waiving != nil {
			q = waiving
			visible = blind
			objection = nil
			waived = true
		}
	}
	ctx, reads := contract.WithReads(ctx)
	if blocked != "" {
		objection = capFull(blocked)
	}
	objection = cmp.Or(q.RebuildLacksFacts(basis.unknown), objection)
	d := b.newDecision(i)
	d.Judgement, d.Parameters = judge.Answer(ctx, policy, q, visible.snapshot, objection)
	if waived && d.Verdict == decision.Approve {
		d.Judgement = d.DrainedUnseen(b.DrainUnseenAfter)
	}
	if d.Verdict == decision.Approve {
		d.Trial = q.TrialOf(b.empty)
		if i.Stage != decision.StageAdd {
			d.Copies = b.proverOf(visible.snapshot).OfStep(i.Step)
		}
	}
	prepares := countsAsPreparing(i, d.Judgement, q.Options)
	if prepares {
		d.MaxPreparing = q.Options.MaxPreparing()
	}
	b.recordVerdict(i, &d, basis.cacheKey())
	if d.Verdict == decision.Defer && ctx.Err() != nil {
		b.allowSecondTry(i)
	}
	e := contract.Entry{Decision: d, Question: q, Reads: reads, Manifest: b.policy.Manifest(), Facts: visible.snapshot, Took: b.Clock.Now().Sub(began)}
	if prepares {
		b.cached[i.Step].needsRequest = &needsRequest{entry: e}
	} else {
		b.logDecision(i, e)
	}
	return &d
}

// recordVerdict counts an approval for the rest of the request, gives a denial its token, and caches a defer.
func (b *batch) recordVerdict(i *decision.Instance, d *decision.Decision, basisKey string) {
	now := b.inputs.Now
	s := b.inputs.State
	switch d.Verdict {
	case decision.Approve:
		d.ExpiresAfter = b.ExpiresAfter
		d.RebuildChecked = i.Cause == decision.CauseRebuild
		b.inputs.Flight.Approve(i, d.ID)
		b.cap.Take(i)
		b.zones.Take(i)
		if i.TakesDown() && !i.OutOfService { // a pod that is out of service is in the history since an earlier stage
			b.inputs.History = b.inputs.History.With(now)
		}
		b.approved = true
	case decision.Deny:
		d.DenialToken = s.DenialToken(i, b.policy.Revision(), now)
		d.RetryAfter = cmp.Or(d.RetryAfter, decision.DenyRetry)
	default:
		until := now.Add(d.RetryAfter)
		nearDeadline := i.Deadline.Add(-acmv1.NearDeadline)
		if nearDeadline.After(now) && nearDeadline.Before(until) {
			until = nearDeadline
		}
		b.cached[i.Step] = &cachedResult{decision: *d, until: until, basisKey: basisKey, round: b.round}
	}
}

// allowSecondTry keeps the place of a step whose evaluation was cut short, as while its rules are compiled. There is no third try in a
// round, since a step that is always too slow would starve those after it.
func (b *batch) allowSecondTry(i *decision.Instance) {
	previous := b.Evaluator.cached[i.Step]
	hadSecondTry := previous != nil && previous.getsSecondTry
	b.cached[i.Step].getsSecondTry = !hadSecondTry
}

// faultInRequest returns what in the request itself keeps a step from being approved, or nil.
func (b *batch) faultInRequest(i *decision.Instance) *decision.SystemError {
	if fault := b.inputs.State.CheckInstance(i); fault != nil {
		return fault
	}
	if other, found := b.inputs.Flight.Approved(i.Step); found {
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

// newDecision returns a decision for the step with a new id, and without a verdict.
func (b *batch) newDecision(i *decision.Instance) decision.Decision {
	return decision.Decision{
		ID: b.NewID(), Step: i.Step, BundleRevision: b.policy.Revision(),
		FactsVersion: b.snapshot.Version(), FactsAge: b.fresh.oldestAge(b.snapshot),
	}
}

// systemDefer defers a step without evaluating the policy. While the fault stays the same, the decision is reused and logged once: a
// thousand pods that wait for a full cap would drown the few decisions that matter.
func (b *batch) systemDefer(i *decision.Instance, fault *decision.SystemError) *decision.Decision {
	m, known := b.Evaluator.cached[i.Step]
	if !known || !m.bySystem || m.decision.Reasons[0].Code != fault.Code || m.decision.Reasons[0].Message != fault.Message {
		d := b.newDecision(i)
		d.Judgement = decision.Failed(fault)
		b.logDecision(i, contract.Entry{Decision: d})
		m = &cachedResult{decision: d, bySystem: true}
	}
	b.cached[i.Step] = m
	return &m.decision
}

// logDecision adds the instance's key and the request's common fields to an entry, and logs it.
func (b *batch) logDecision(i *decision.Instance, e contract.Entry) {
	s := b.inputs.State
	e.Time = b.inputs.Now
	e.Application = s.Application
	e.Session = s.Session.ID
	e.Request = s.RequestNumber
	e.Key = i.Key
	b.Log.Decided(e)
}

// factsWithout returns the facts as if these collectors had never delivered.
func (b *batch) factsWithout(unknown []string) factsView {
	if len(unknown) == 0 {
		return factsView{b.snapshot, b.view}
	}
	key := strings.Join(unknown, ",")
	if cached, ok := b.viewsWithout[key]; ok {
		return cached
	}
	s := b.snapshot.Without(slices.Clone(unknown)...)
	visible := factsView{s, decision.NewView(s, b.view)}
	b.viewsWithout[key] = visible
	return visible
}

// proverOf returns the prover of the facts that a step was approved on.
func (b *batch) proverOf(s *facts.Snapshot) *copies.Prover {
	if b.provers[s] == nil {
		b.provers[s] = copies.NewProver(b.inputs.State.Application, b.policy, s)
	}
	return b.provers[s]
}

func capFull(why string) *decision.SystemError {
	return &decision.SystemError{Code: decision.CodeCapFull, Message: why}
}
