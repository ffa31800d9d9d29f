package exhaustive

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/engine"
	"assent.dev/assent/acm/internal/policies/gate"
	"assent.dev/assent/acm/internal/policies/testcheck"
)

// A rule that never fires approves what it was written to hold. So what has not fired in a team's tests is tried in the states, with each
// form of step, and at each hour of a week.

// stepForms has the causes and stages that each kind of step can have. The first of each is the usual one.
var stepForms = []struct {
	kind   stepKind
	causes []string
	stages []decision.Stage
}{
	{update, []string{"rollout", "canary", "restart"}, []decision.Stage{decision.StageRemove, decision.StageDrain, decision.StageUpdate}},
	{drain, []string{"eviction", "maintenance", "node-lost", "rebuild", "restart"}, []decision.Stage{decision.StageRemove, decision.StageDrain, decision.StageRelease}},
	{scaleIn, []string{"edit"}, []decision.Stage{decision.StageRemove, decision.StageDrain, decision.StageRelease}},
	{swap, []string{"maintenance", "eviction", "node-lost", "rebuild"}, []decision.Stage{decision.StageRemove, decision.StageAdd, decision.StageDrain, decision.StageRelease}},
	{scaleOut, []string{"edit", "restore"}, []decision.Stage{decision.StageAdd}},
}

// whyNever returns why no step has this type, cause and stage, or "". A test may leave each of them out.
func whyNever(step decision.OptionsKey) string {
	for _, form := range stepForms {
		switch {
		case string(stepKinds[form.kind].operation) != step.Type:
		case step.Cause != "" && !slices.Contains(form.causes, step.Cause):
			return fmt.Sprintf("no %s has the cause %s", step.Type, step.Cause)
		case step.Stage != "" && !slices.Contains(form.stages, decision.Stage(step.Stage)):
			return fmt.Sprintf("no %s has the stage %s", step.Type, step.Stage)
		}
	}
	return ""
}

// scenario is one step in one state.
type scenario struct {
	fixture *fixture
	step    step
	// cause and stage are empty for those of instanceOf.
	cause string
	stage decision.Stage
	// eventful is true for a step that has just begun to wait, after a recent change, and that has each optional flag.
	eventful bool
}

// hoursOfWeek is how many times are tried. The first is the clock of the tests.
const hoursOfWeek = 7 * 24

// timeOf returns the time of an hour of the week. Each day has another minute, for rules that read minutes.
func timeOf(hour int) time.Time {
	minute := hour / 24 * 10 % 60
	return now.Add(time.Duration(hour)*time.Hour + time.Duration(minute)*time.Minute)
}

// FindIdle returns a warning for each rule, override and window of a team that has had no effect in its tests, and has none in the states.
// It returns nothing for a bundle whose firings the gate has not recorded.
func FindIdle(ctx context.Context, loaded *gate.Loaded, at Setting) bundle.Problems {
	policy, isRego := loaded.Policy.(*engine.Policy)
	if !isRego || loaded.Firings == nil {
		return nil
	}
	loaded.Firings.ForgetInventedSteps(whyNever, "cause", "stage")
	loaded.Firings.ForgetInventedSteps(at.whyNotAsked, "type", "cause", "leaves", "joins", "deletes_data", "rollback", "canary",
		"revision_from", "revision_to", "images_from", "images_to")
	c := newChecker(policy, loaded.Bundle.Manifest)
	c.at = at
	collected, _ := loaded.Bundle.CollectRecordings(ctx) //nolint:errcheck // Check reports it
	ofHealthy := c.healthyScenarios(recordedRawOf(collected))
	q, snapshot := ofHealthy[0].inputAt(0, policy)
	windows := engine.WindowTrial{
		Question: q, Snapshot: snapshot, Today: at.Today,
		TestTimes: slices.Clone(loaded.Firings.WindowTimes), InheritedOverrides: loaded.Content.InheritedOverrides,
	}
	steps := slices.Collect(maps.Keys(loaded.Firings.Steps))
	for _, s := range ofHealthy {
		steps = append(steps, s.optionsKey())
	}
	windows.Steps = slices.DeleteFunc(slices.Clone(steps), func(key decision.OptionsKey) bool {
		return key.Stage == string(decision.StageAdd) || key.Stage == string(decision.StageRelease)
	})
	if loaded.Firings.Pending() != nil {
		c.tryRules(ctx, slices.Concat(ofHealthy, c.troubledScenarios(ofHealthy[0].fixture)), loaded.Firings)
	}
	if ctx.Err() != nil {
		return bundle.Problems{{Message: "the search for rules that never fire was stopped: " + ctx.Err().Error()}}
	}
	settings := slices.Concat(policy.IdleOverrides(steps, loaded.Content.InheritedOverrides), policy.IdleWindows(ctx, windows))
	c.recorded = ofHealthy[0].fixture.recorded
	guesses := slices.Concat(c.guessesOfMappings(ctx, loaded.Bundle), c.guessesOfQueries(ctx, loaded.Bundle.Manifest, recordedRawOf(collected)))
	return loaded.Locate(slices.Concat(loaded.Firings.NeverFired(), settings, c.findOverlaps(ctx, loaded.Bundle.Manifest), guesses))
}

// healthyScenarios returns each form of step for each member of a healthy application, with the raw facts of each recording.
func (c checker) healthyScenarios(recordings []recordedRaw) (all []scenario) {
	if len(recordings) == 0 {
		recordings = []recordedRaw{{}}
	}
	for _, recorded := range recordings {
		c.recorded = recorded
		w := c.fixtureOf(c.healthyState(), cmp.Or(c.at.Namespace, "default"))
		w.application.Name = cmp.Or(c.at.Application, setName)
		for _, form := range stepForms {
			for _, index := range w.state.indicesFor(form.kind) {
				for _, cause := range form.causes {
					for _, stage := range form.stages {
						all = append(all, scenario{fixture: w, step: step{form.kind, index}, cause: cause, stage: stage})
					}
				}
				all = append(all, scenario{fixture: w, step: step{form.kind, index}, cause: form.causes[0], stage: form.stages[0], eventful: true})
			}
		}
	}
	return slices.DeleteFunc(all, c.isNotAsked)
}

func (c checker) isNotAsked(s scenario) bool { return !c.at.asksKind(s.step.kind) }

// indicesFor returns the members that a kind of step can be about.
func (s state) indicesFor(kind stepKind) (indices []int) {
	if kind == scaleOut {
		return []int{len(s.members)}
	}
	for i := range s.members {
		indices = append(indices, i)
	}
	return indices
}

// troubledScenarios returns the steps of healthy states of each size, and of three members of which one has a fault or two have crashed.
func (c checker) troubledScenarios(like *fixture) (all []scenario) {
	for _, s := range c.allStates() {
		troubled := len(s.podsWhere(func(m member) bool { return m.countTroubles() > 0 }))
		crashed := len(s.podsWhere(func(m member) bool { return m == member{condition: gone} }))
		withoutPVCs := len(s.podsWhere(func(m member) bool { return m == member{condition: healthy, ready: true, storage: withoutPVC} }))
		isTried := troubled == 0 || (len(s.members) == 3 && (troubled == 1 || troubled == crashed || withoutPVCs == 3))
		if !isTried {
			continue
		}
		w := &fixture{system: like.system, state: s, application: like.application}
		for _, st := range s.possibleSteps() {
			if troubled == 0 || st.kind == update || st.kind == drain || st.kind == scaleIn {
				all = append(all, scenario{fixture: w, step: st})
			}
		}
	}
	return slices.DeleteFunc(all, c.isNotAsked)
}

// tryRules evaluates the pending rules until all have fired. Each scenario at each hour would take too long. So it takes the trial that
// has got a rule furthest, and tries its scenario at all hours, and its hour with all scenarios.
func (c checker) tryRules(ctx context.Context, scenarios []scenario, firings *testcheck.Firings) {
	hours := 1
	if firings.ReadsClock() {
		hours = hoursOfWeek
	}
	// A trial's number is scenario*hours + hour.
	tried := make([]bool, len(scenarios)*hours)
	nextTrial := func() (trial int, found bool) {
		for _, furthest := range firings.FurthestTrials() {
			hour := furthest % hours
			if at := slices.Index(tried[furthest-hour:][:hours], false); at >= 0 {
				return furthest - hour + at, true
			}
			for trial := hour; trial < len(tried); trial += hours {
				if !tried[trial] {
					return trial, true
				}
			}
		}
		return 0, false
	}
	for trial, found := nextTrial(); found && ctx.Err() == nil; trial, found = nextTrial() {
		tried[trial] = true
		firings.Trial = trial
		q, snapshot := scenarios[trial/hours].inputAt(trial%hours, c.policy)
		c.policy.TryRules(ctx, q, snapshot, firings)
	}
}

// inputAt returns the policy's input and the facts for the scenario at an hour of the week.
func (s scenario) inputAt(hour int, policy *engine.Policy) (*decision.Question, *facts.Snapshot) {
	r := requestFor(s.fixture.state, s.step, s.fixture.application)
	asked := &r.Instances[len(r.Instances)-1]
	asked.Cause = cmp.Or(s.cause, asked.Cause)
	asked.Stage = cmp.Or(s.stage, asked.Stage)
	asked.Canary = s.cause == "canary"
	asked.Node = "node-" + asked.Pod
	asked.Deadline = time.Time{}
	if s.step.kind == update {
		asked.RevisionFrom, asked.RevisionTo = "r1", "r2"
	}
	if s.eventful {
		asked.Rollback = s.step.kind == update
		asked.DeletesData = true
		asked.WaitingSince = timeOf(hour)
		asked.Deadline = timeOf(hour)
	}
	q, snapshot := s.fixture.inputOf(r, s.step, policy)
	q.Now = decision.Unix(timeOf(hour))
	if s.eventful {
		q.Totals.LastChange = q.Now
		q.History = &decision.History{Approved: slices.Repeat([]float64{q.Now}, 100)}
	}
	return q, snapshot
}

// optionsKey returns what an override can match in a scenario of a healthy application.
func (s scenario) optionsKey() decision.OptionsKey {
	return decision.OptionsKey{
		Application: s.fixture.application.Name, Namespace: s.fixture.application.Namespace, Set: setName, Pod: podName(s.step.index),
		Type: string(stepKinds[s.step.kind].operation), Stage: string(s.stage), Cause: s.cause,
	}
}
