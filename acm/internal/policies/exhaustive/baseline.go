package exhaustive

import (
	"context"
	"slices"
	"strings"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/policies/bundle"
)

// A team's rule may hold every step in the states: it waits for the night, for a person, or for a fact that no state has. Such a rule ends
// some day, and the other rules then decide alone. So the check first looks at a healthy application, and sets these rules aside.

// chooseRecording gives the states the raw facts under which the fewest of the team's rules hold a healthy application.
// It sets aside the rules that still do.
func (c *checker) chooseRecording(ctx context.Context, recordings []recordedRaw) {
	if len(recordings) == 0 {
		recordings = []recordedRaw{{}}
	}
	candidates := make([]checker, len(recordings))
	for i, r := range recordings {
		candidates[i] = *c
		candidates[i].recorded = r
		candidates[i].setAside, candidates[i].undecided = candidates[i].findStandingHolds(ctx)
	}
	*c = slices.MinFunc(candidates, func(a, b checker) int {
		return len(slices.Concat(a.setAside[:]...)) - len(slices.Concat(b.setAside[:]...))
	})
}

// codesByKind has reason codes for each kind of step.
type codesByKind [len(stepKinds)][]string

// findStandingHolds returns the codes by which a team's rules hold a follower of three healthy members.
// undecided has the message for each code that holds only because its rule cannot be decided.
func (c checker) findStandingHolds(ctx context.Context) (codes codesByKind, undecided map[string]string) {
	undecided = map[string]string{}
	// A rule that depends on acm.clear, or a deferral beside a denial, shows only once the other reason is set aside.
	const rounds = 3
	w := c.fixtureOf(c.healthyState(), "baseline")
	for kind := update; kind <= scaleOut; kind++ {
		st := step{kind, len(w.state.members) - 1}
		if kind == scaleOut {
			st.index++
		}
		for range rounds {
			w.setAside = codes
			j := c.evaluateStep(ctx, w, st)
			for _, r := range j.Reasons {
				if isStandingHold(r, j.Verdict, st) && !slices.Contains(codes[kind], r.Code) {
					codes[kind] = append(codes[kind], r.Code)
					if r.UnknownFact {
						undecided[r.Code] = r.Message
					}
				}
			}
			if len(codes[kind]) == len(w.setAside[kind]) {
				break
			}
		}
	}
	return codes, undecided
}

// isStandingHold reports whether a reason that holds a healthy application is a team's, and will end. A denied scale-in may be meant for good.
func isStandingHold(r decision.Reason, verdict decision.Verdict, st step) bool {
	check, _, _ := strings.Cut(r.Code, ".")
	// These checks read facts that a team chooses, and that no state has.
	lacksFacts := r.ByPolicy && (check == "requires" || check == "traffic")
	return (isOfTeam(r) || lacksFacts) && (verdict == decision.Defer || st.isRestart())
}

// isOfTeam reports whether one of a team's rules gave the reason.
func isOfTeam(r decision.Reason) bool {
	check, _, _ := strings.Cut(r.Code, ".")
	return r.ByPolicy && !bundle.IsShippedCode(r.Code) && check != "budget"
}

// healthyState returns three healthy members.
func (sys system) healthyState() state {
	return state{members: slices.Repeat([]member{{condition: healthy, ready: true}}, 3), led: sys.hasLeader, firstIsSpecial: sys.hasLeader}
}

// restartToCount returns the kind of restart whose approvals are counted: a drain, unless only an update gets through.
func (c checker) restartToCount(ctx context.Context) stepKind {
	w := c.fixtureOf(c.healthyState(), "baseline")
	if c.approvalOf(ctx, w, step{update, 2}) > c.approvalOf(ctx, w, step{drain, 2}) {
		return update
	}
	return drain
}
