package report

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/acm/inspect"
	"assent.dev/assent/operator/internal/diagnose/cause"
	"assent.dev/assent/operator/internal/diagnose/dryrun"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

// Limits of one application's preview. The ACM evaluates and logs each pod of each turn.
const (
	maxTurns = 20
	maxAsked = 100
	// firstFactsTimeout is how long an ACM may take to collect the facts of an application that has had no request lately.
	firstFactsTimeout = 10 * time.Second
)

// Notes on steps without a verdict.
const (
	noteLater   = "not asked: beyond the preview's limit"
	noteAfter   = "comes after a pod that may not go"
	noteNew     = "not asked: the ACM previews only pods that exist"
	noteNoACM   = "not asked: no answer from the ACM"
	noteFirst   = "the first pod of a new revision goes alone"
	noteStayOut = "stays down until its node is back"
)

// turnOrder finds the order of one application's steps. It previews all remaining steps, gives the approved ones the next turn, and repeats.
type turnOrder struct {
	*Reporter
	set     *snapshot.Set
	preview *Preview
	turn    int
	steps   []Step
	// tried has the untried updates that have had a first pod in an earlier turn.
	tried map[string]bool
	// topDown has the sets whose pods are updated from the highest index down.
	topDown map[string]bool
	// heldBack is as in Application.
	heldBack []Step
}

// previewApplication previews the steps, and adds the application to the preview. The returned pointer is valid until the next application is
// added.
func (r *Reporter) previewApplication(ctx context.Context, preview *Preview, set *snapshot.Set, steps []dryrun.Step, topDown map[string]bool) *Application {
	t := &turnOrder{Reporter: r, set: set, preview: preview, steps: []Step{}, topDown: topDown, tried: map[string]bool{}}
	for _, kind := range []v1alpha1.OperationType{v1alpha1.Disrupt, v1alpha1.ScaleIn, v1alpha1.SwapPods, v1alpha1.Deployment, v1alpha1.ScaleOut} {
		left := slices.DeleteFunc(slices.Clone(steps), func(s dryrun.Step) bool { return s.Type != kind })
		if kind == v1alpha1.Deployment && slices.ContainsFunc(left, t.isQueued) {
			slices.SortStableFunc(left, func(a, b dryrun.Step) int { return cmp.Compare(b.Index, a.Index) })
		}
		t.addSteps(ctx, left)
	}
	a := Application{Namespace: set.Namespace, Name: set.ApplicationName(), Policy: set.Spec.Policy, Bundle: set.Guard().Bundle, Steps: t.steps}
	a.set = set.LiStatefulSet
	a.heldBack = t.heldBack
	slices.SortStableFunc(a.Steps, func(a, b Step) int { return cmp.Compare(a.sortRank(), b.sortRank()) })
	outcome := Done
	for i := range a.Steps {
		outcome = worseOutcome(outcome, a.Steps[i].outcome())
	}
	if outcome != Done {
		a.InTheWay = obstaclesOf(set, "")
	}
	isDeniedEviction := func(s Step) bool { return s.Type == v1alpha1.Disrupt && s.Verdict == string(acmrequest.Deny) }
	if len(a.Steps) > 1 && slices.ContainsFunc(a.Steps, isDeniedEviction) {
		a.Notes = append(a.Notes, "while one pod is denied, the application's other pods on that node stay too")
	}
	if at := slices.IndexFunc(a.Steps, func(s Step) bool { return len(s.Needs) > 0 }); at >= 0 {
		a.Notes = append(a.Notes, "the operator would ask the application for "+strings.Join(a.Steps[at].Needs, ", ")+
			". Where the policy has an action for that, or the pods have an agent, nobody has to do it by hand")
	}
	for _, s := range steps {
		if s.ClosedPDB.Code != "" {
			a.Notes = append(a.Notes, s.Pod+": "+s.ClosedPDB.Message)
		}
	}
	r.addNodesAndRoles(ctx, set, a.Steps)
	preview.Outcome = worseOutcome(preview.Outcome, outcome)
	preview.Applications = append(preview.Applications, a)
	return &preview.Applications[len(preview.Applications)-1]
}

// sortRank orders steps: by turn, then those that may not go, then those that were not evaluated.
func (s *Step) sortRank() int {
	switch {
	case s.Turn > 0:
		return s.Turn
	case s.Verdict != "":
		return maxTurns + 1
	}
	return maxTurns + 2
}

func (s *Step) outcome() Outcome {
	switch {
	case len(s.Reasons) == 0:
		return Done
	case s.Verdict == string(acmrequest.Deny) || cause.NeedsPerson(s.Reasons[0]):
		return NeedsPerson
	}
	return Waits
}

// addNodesAndRoles sets the node and the role of each step's pod.
func (r *Reporter) addNodesAndRoles(ctx context.Context, set *snapshot.Set, steps []Step) {
	if len(steps) == 0 {
		return
	}
	members, _ := r.readMembers(ctx, set)
	nodes := map[string]string{}
	for _, s := range set.Application {
		for i := range s.StatefulPods {
			nodes[s.StatefulPods[i].Name] = s.StatefulPods[i].Status.Node
		}
	}
	for i := range steps {
		steps[i].Role = members[steps[i].Pod].Role
		steps[i].Node = nodes[steps[i].Pod]
	}
}

// isQueued reports whether the steps of this type and set go one after another, as they are listed.
func (t *turnOrder) isQueued(s dryrun.Step) bool {
	return s.Type == v1alpha1.ScaleIn || (s.Type == v1alpha1.Deployment && t.topDown[s.Set])
}

// nextInLine returns the steps that could have the next turn: the first of each queue, and all that are in none.
func (t *turnOrder) nextInLine(left []dryrun.Step) []dryrun.Step {
	hasFirst := map[string]bool{}
	return slices.DeleteFunc(slices.Clone(left), func(s dryrun.Step) bool {
		isBehind := t.isQueued(s) && hasFirst[s.Set]
		hasFirst[s.Set] = true
		return isBehind
	})
}

// addBlocked adds the steps that are next in line and blocked by the operator, and those in a queue behind them. It returns the others.
func (t *turnOrder) addBlocked(left []dryrun.Step) []dryrun.Step {
	blocked := map[string]bool{}
	stuckQueues := map[string]bool{}
	for _, s := range t.nextInLine(left) {
		blocked[s.Pod] = t.addIfBlocked(s)
		stuckQueues[s.Set] = blocked[s.Pod] && t.isQueued(s)
	}
	return slices.DeleteFunc(left, func(s dryrun.Step) bool {
		if stuckQueues[s.Set] && !blocked[s.Pod] {
			t.steps = append(t.steps, Step{Pod: s.Pod, Type: s.Type, Note: noteAfter})
		}
		return stuckQueues[s.Set] || blocked[s.Pod]
	})
}

// addSteps adds steps of one type, each with its turn, its verdict or a note.
func (t *turnOrder) addSteps(ctx context.Context, left []dryrun.Step) {
	note := ""
	for note == "" {
		left = t.addBlocked(left)
		switch {
		case len(left) == 0:
			return
		case left[0].Type == v1alpha1.ScaleOut:
			note = noteNew
		case t.turn == maxTurns:
			note = noteLater
		default:
			next := t.nextInLine(left)
			asked := stepsToAsk(next)
			var placed map[string]bool
			placed, note = t.addTurn(ctx, asked)
			if note == noteLater && len(asked) == len(next) {
				note = noteAfter // only the rest of the queues is left
			}
			left = slices.DeleteFunc(left, func(s dryrun.Step) bool { return placed[s.Pod] })
		}
	}
	for _, s := range left {
		t.steps = append(t.steps, Step{Pod: s.Pod, Type: s.Type, Note: note})
	}
}

// stepsToAsk returns at most maxAsked of the steps. Of more, it returns those of one zone, since a part of each would split the zones.
func stepsToAsk(left []dryrun.Step) []dryrun.Step {
	asked := left
	if len(left) > maxAsked {
		asked = slices.DeleteFunc(slices.Clone(left), func(s dryrun.Step) bool { return s.Zone != left[0].Zone })
	}
	return asked[:min(len(asked), maxAsked)]
}

// addIfBlocked adds the step as deferred if the operator would not send it to the ACM, and reports whether it did. A new pod that waits for a
// lower index does not count, since that wait is short.
func (t *turnOrder) addIfBlocked(s dryrun.Step) bool {
	waitsForLowerIndex := s.Type == v1alpha1.ScaleOut && s.Obstacle.Code == acmrequest.CodePodBusy
	if s.Obstacle.Code == "" || waitsForLowerIndex {
		return false
	}
	t.steps = append(t.steps, Step{Pod: s.Pod, Type: s.Type, Verdict: string(acmrequest.Defer), Reasons: []v1alpha1.Reason{s.Obstacle}})
	return true
}

// addTurn previews the steps once, and returns the pods that it has added. A note that is not empty ends the turns, and applies to the
// remaining steps.
func (t *turnOrder) addTurn(ctx context.Context, asked []dryrun.Step) (placed map[string]bool, note string) {
	verdicts, answered := t.requestVerdicts(ctx, asked)
	if !answered {
		t.preview.Unanswered = true
		return nil, noteNoACM
	}
	byPod := map[string]dryrun.Step{}
	for _, s := range asked {
		byPod[s.Pod] = s
	}
	placed, isLastTurn := t.addApproved(byPod, verdicts)
	if len(placed) > 0 {
		t.turn++
		if t.steps[len(t.steps)-1].Note != noteFirst {
			t.noteHeldBack(verdicts, byPod)
		}
		if !isLastTurn {
			return placed, ""
		}
	}
	for _, v := range verdicts {
		if !placed[v.Pod] {
			t.steps = append(t.steps, Step{Pod: v.Pod, Type: asked[0].Type, Verdict: string(v.Verdict), Reasons: v.Reasons, Needs: v.Needs})
			placed[v.Pod] = true
		}
	}
	if len(verdicts) < len(asked) {
		return placed, noteNew
	}
	return placed, noteLater
}

// addApproved gives the next turn to the approved steps, and returns their pods. isLastTurn is true if one of them stays down.
func (t *turnOrder) addApproved(byPod map[string]dryrun.Step, verdicts []inspect.Verdict) (placed map[string]bool, isLastTurn bool) {
	placed = map[string]bool{}
	// A set whose first pod has this turn gets no second one. The application's other sets go on.
	hasFirstPod := map[string]bool{}
	for _, v := range verdicts {
		s := byPod[v.Pod]
		if v.Verdict != acmrequest.Approve || hasFirstPod[s.Set] {
			continue
		}
		step := Step{Turn: t.turn + 1, Pod: v.Pod, Type: s.Type, Zone: s.Zone, Verdict: string(v.Verdict), Warnings: v.Warnings}
		if s.StaysDown {
			step.Note = noteStayOut
			isLastTurn = true // the others were evaluated with this pod down, and it stays down
		}
		hasFirstPod[s.Set] = t.awaitsFirstPod(s.Set, byPod)
		if s.Untried != "" && !t.tried[s.Untried] {
			step.Note = noteFirst
			t.tried[s.Untried] = true
		}
		t.steps = append(t.steps, step)
		placed[v.Pod] = true
	}
	return placed, isLastTurn
}

// awaitsFirstPod reports whether one of the set's steps brings an update that no pod has tried. The set's pods go alone until then.
func (t *turnOrder) awaitsFirstPod(set string, byPod map[string]dryrun.Step) bool {
	for _, s := range byPod {
		if s.Set == set && s.Untried != "" && !t.tried[s.Untried] {
			return true
		}
	}
	return false
}

// noteHeldBack records why pods wait although others of their zone have the turn.
func (t *turnOrder) noteHeldBack(verdicts []inspect.Verdict, byPod map[string]dryrun.Step) {
	zone := t.steps[len(t.steps)-1].Zone
	for _, v := range verdicts {
		if zone == "" || byPod[v.Pod].Zone != zone || len(v.Reasons) == 0 {
			continue
		}
		isKnown := slices.ContainsFunc(t.heldBack, func(s Step) bool { return s.Reasons[0].Code == v.Reasons[0].Code })
		if !isKnown {
			t.heldBack = append(t.heldBack, Step{Pod: v.Pod, Reasons: v.Reasons})
		}
	}
}

// requestVerdicts returns the ACM's verdicts on the steps. It retries while the ACM is still collecting its first facts.
func (t *turnOrder) requestVerdicts(ctx context.Context, asked []dryrun.Step) (verdicts []inspect.Verdict, answered bool) {
	var pods []string
	for _, s := range asked {
		pods = append(pods, s.Pod)
	}
	answered, unknown := t.tryPreview(t.set, func() (err error) {
		_ = wait.PollUntilContextTimeout(ctx, time.Second/2, firstFactsTimeout, true, func(context.Context) (bool, error) { //nolint:errcheck // the last answer counts
			if asked[0].IsForMark && asked[0].Type == v1alpha1.Disrupt {
				verdicts, err = t.ACM.PreviewMark(ctx, t.set.LiStatefulSet, pods...)
			} else {
				verdicts, err = t.ACM.Preview(ctx, t.set.LiStatefulSet, asked[0].Type, pods, dryrun.Updates(asked)...)
			}
			return err != nil || !slices.ContainsFunc(verdicts, lacksFacts), nil
		})
		return err
	})
	if unknown {
		t.NoteMissing("verdicts: the ACM knows the application under another cluster's name; check --acm-cluster")
	}
	return verdicts, answered
}

func lacksFacts(v inspect.Verdict) bool {
	return len(v.Reasons) > 0 && strings.HasPrefix(acmrequest.SystemCode(v.Reasons[0]), "facts.")
}
