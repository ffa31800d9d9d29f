package exhaustive

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"assent.dev/assent/acm/internal/facts/httpjson"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/compile"
	"assent.dev/assent/acm/internal/policies/judge"
)

// A fact that is unknown holds a step. A mapping that makes up a value in its place lifts that hold, and a guess may only hold.

const (
	mappedCollector  = "http"
	queriedCollector = "prometheus"
)

// queryDefault matches the part of a query that gives a number in place of no result.
var queryDefault = regexp.MustCompile(`(?i)\bor\s+(?:on\s*\(\s*\)\s*)?vector\s*\(\s*([-+.e\d]+)\s*\)[\s)]*(?:$|or\b)`)

// guessesOfQueries returns a warning for each default of a query that lets a step pass, unless a recording has another result.
func (c checker) guessesOfQueries(ctx context.Context, m bundle.Manifest, recordings []recordedRaw) (warnings bundle.Problems) {
	queries := bundle.ObjectIn(m.Collectors[queriedCollector].Settings, "raw")
	for _, name := range slices.Sorted(maps.Keys(queries)) {
		found := queryDefault.FindStringSubmatch(fmt.Sprint(queries[name]))
		if found == nil {
			continue
		}
		value, err := strconv.ParseFloat(found[1], 64)
		hasAnother := func(r recordedRaw) bool {
			result := bundle.ObjectIn(r.byCollector, queriedCollector)[name]
			return result != nil && fmt.Sprint(result) != fmt.Sprint(value)
		}
		if err == nil && !slices.ContainsFunc(recordings, hasAnother) && c.liftsHold(ctx, queriedCollector, map[string]any{name: value}) {
			warnings = append(warnings, bundle.Problem{Message: fmt.Sprintf("the query %s gives %v if its metric is misspelled or not scraped, and that guess lets a step pass; "+
				"replace its default with `or 0 * sum(METRIC)`, for a metric of the same server that always exists. If the guess is right, record another result", name, value)})
		}
	}
	return warnings
}

// guessesOfMappings returns a warning for each value that a team's mapping makes up, if that lets a step pass and no recording has tried it.
func (c checker) guessesOfMappings(ctx context.Context, b *compile.Bundle) (warnings bundle.Problems) {
	shipped := httpjson.Guesses(ctx, compile.ShippedSettings(b.Manifest.Policy).Manifest.Collectors[mappedCollector].Given())
	answers := recordedAnswers(b)
	for _, g := range httpjson.Guesses(ctx, b.Manifest.Collectors[mappedCollector].Given()) {
		isSame := func(other httpjson.Guess) bool {
			return other.Setting == g.Setting && other.Field == g.Field && slices.Equal(other.Keys, g.Keys)
		}
		if slices.ContainsFunc(shipped, isSame) || g.IsTried(ctx, answers) {
			continue
		}
		if g.RawPath != nil && !c.liftsHold(ctx, mappedCollector, bundle.NestAtPath(g.Value, g.RawPath)) {
			continue
		}
		value, _ := json.Marshal(g.Value) //nolint:errcheck // jq gives JSON
		warnings = append(warnings, bundle.Problem{Message: fmt.Sprintf("the mapping %s gives %.80s if .%s is null or missing, and that guess lets a step pass; "+
			"give null or a value that holds. If the guess is right, record an answer that gives another value, and one that needs the default if there is one",
			strings.TrimSuffix(g.Setting+"."+g.Field, "."), value, strings.Join(g.Keys, " or ."))})
	}
	return warnings
}

// recordedAnswers returns the bodies in all recordings by their request.
func recordedAnswers(b *compile.Bundle) map[string][]any {
	bodies := map[string][]any{}
	for _, recording := range b.RecordingsByName() {
		answers, _ := bundle.ObjectIn(recording)["answers"].([]any)
		for _, one := range answers {
			answer := bundle.ObjectIn(one)
			request := fmt.Sprint(answer["path"], answer["url"])
			if answer["body"] != nil {
				bodies[request] = append(bodies[request], answer["body"])
			}
		}
	}
	return bodies
}

// liftsHold reports whether a team's rule waits while a collector's raw facts are unknown, and no longer once it has the guessed one.
func (c checker) liftsHold(ctx context.Context, collector string, guess map[string]any) bool {
	const midday = 12
	for _, hour := range []int{0, midday} {
		for _, st := range []step{{update, 2}, {drain, 2}, {scaleIn, 2}, {update, 0}} {
			reasonsWith := func(raw map[string]any) []decision.Reason {
				c.recorded = recordedRaw{pods: []string{httpjson.EachPod}, byCollector: map[string]any{collector: raw}}
				q, snapshot := scenario{fixture: c.fixtureOf(c.healthyState(), "guess"), step: st}.inputAt(hour, c.policy)
				j, _ := judge.Answer(ctx, c.policy, q, snapshot, nil)
				return j.Reasons
			}
			if lacksReason(reasonsWith(guess), reasonsWith(map[string]any{})) {
				return true
			}
		}
	}
	return false
}

// lacksReason reports whether a team's code is only among the reasons before a guess.
func lacksReason(after, before []decision.Reason) bool {
	if slices.ContainsFunc(after, func(r decision.Reason) bool { return !r.UnknownFact }) {
		return false // Beside another reason, a rule that cannot be decided gives none.
	}
	return slices.ContainsFunc(before, func(r decision.Reason) bool {
		return isOfTeam(r) && !slices.ContainsFunc(after, func(other decision.Reason) bool { return other.Code == r.Code })
	})
}
