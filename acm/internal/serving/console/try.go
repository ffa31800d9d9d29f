package console

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/decisionlog"
	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/engine"
	"assent.dev/assent/acm/internal/policies/explain"
	"assent.dev/assent/acm/internal/process/await"
	"assent.dev/assent/acm/internal/process/recovery"
)

const (
	// maxTrialBytes bounds all that one trial sends.
	maxTrialBytes = 1 << 20
	// trialTimeout limits the wait for an earlier trial, and the loading of the bundle. The evaluation has the engine's own CPU limit.
	trialTimeout = time.Minute
)

// trial is a policy with an input and facts, all as edited on the page.
type trial struct {
	Policy string `json:"policy"`
	// Files are the edited files of the bundle, by name.
	Files map[string]string `json:"files"`
	Input string            `json:"input"`
	Facts string            `json:"facts"`
}

// The names under which problems and the page know a trial's two documents.
const (
	inputName = "input"
	factsName = "data.facts"
)

// outcome is the result of a trial. It has either Problems or all other fields.
type outcome struct {
	Problems    []problem           `json:"problems,omitempty"`
	Verdict     decision.Verdict    `json:"verdict,omitempty"`
	Explanation explain.Explanation `json:"explanation"`
	// Silent are the checks and the bundle's own rules that could have objected and did not.
	Silent []string `json:"silent"`
	Test   string   `json:"test"`
}

type problem struct {
	File    string `json:"file"`
	Line    int    `json:"line"`
	Message string `json:"message"`
}

// handleTrial serves POST /api/try. Only one trial runs at a time, which leaves the other CPUs to real decisions.
func (c *Console) handleTrial(w http.ResponseWriter, r *http.Request) {
	t, err := readTrial(http.MaxBytesReader(w, r.Body, maxTrialBytes))
	if err != nil {
		writeResponse(w, nil, err)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), trialTimeout)
	defer cancel()
	if !await.Token(ctx, c.trying) {
		writeResponse(w, nil, newHTTPError(http.StatusTooManyRequests, "Another trial is still running. Try again."))
		return
	}
	out, err := c.runTrial(ctx, t)
	<-c.trying
	if problems, ok := errors.AsType[bundle.Problems](err); ok {
		for _, p := range problems {
			out.Problems = append(out.Problems, problem{p.File, p.Line, p.Message})
		}
		err = nil
	}
	writeResponse(w, out, err)
}

func readTrial(body io.Reader) (t trial, err error) {
	strict := json.NewDecoder(body)
	strict.DisallowUnknownFields()
	err = strict.Decode(&t)
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return t, newHTTPError(http.StatusRequestEntityTooLarge, "The files, input and facts are larger than %d KiB together.", maxTrialBytes>>10)
	}
	if err != nil {
		return t, newHTTPError(http.StatusBadRequest, "reading the trial: %v; want JSON with policy, files, input and facts", err)
	}
	for name, text := range t.Files {
		if len(text) > maxFileBytes {
			return t, newHTTPError(http.StatusRequestEntityTooLarge, "%s is larger than %d KiB.", name, maxFileBytes>>10)
		}
	}
	return t, nil
}

// runTrial evaluates the trial with the policy alone. It leaves out what the ACM adds, such as caps and the age of facts.
func (c *Console) runTrial(ctx context.Context, t trial) (out outcome, err error) {
	defer recovery.Catch(func(p *recovery.Panic) {
		out = outcome{}
		err = bundle.Problems{{Message: fmt.Sprintf("the engine cannot take this policy or input: %v", p.Value)}}
	})
	var q decision.Question
	var facts map[string]json.RawMessage
	if err := decodeStrict(inputName, t.Input, &q); err != nil {
		return out, err
	}
	if err := decodeStrict(factsName, t.Facts, &facts); err != nil {
		return out, err
	}
	for name, set := range q.Application.Sets {
		if set == nil {
			return out, bundle.Problems{{File: inputName, Message: fmt.Sprintf("application.sets.%s is null; leave it out", name)}}
		}
	}
	policy, err := c.loadEditedPolicy(ctx, t)
	if err != nil {
		return out, err
	}
	// Both the evaluation and the test get the input as the ACM would complete it.
	q.Take(policy.Options(q.OptionsKey()))
	replay, err := explain.Trace(ctx, policy, &decisionlog.Record{Input: &q, Facts: []decisionlog.Fact{{Value: json.RawMessage(t.Facts)}}})
	if err != nil {
		return out, err
	}
	out = outcome{Verdict: replay.Decision.Verdict, Explanation: replay.Explanation(), Test: regoTestOf(t.Policy, &q, facts, &replay.Decision)}
	out.Silent = passedChecks(replay, slices.Concat(out.Explanation.Reasons, out.Explanation.Warnings))
	return out, nil
}

// decodeStrict reads one JSON object, and refuses unknown fields: a misspelled one would change nothing, and nobody would see why.
func decodeStrict(name, text string, into any) error {
	strict := json.NewDecoder(strings.NewReader(text))
	strict.DisallowUnknownFields()
	// Unmarshal also refuses what follows the object, which a Decoder leaves unread.
	err := json.Unmarshal([]byte(text), &map[string]json.RawMessage{})
	if err == nil {
		err = strict.Decode(into)
	}
	switch {
	case err != nil:
		return bundle.Problems{bundle.SyntaxProblem(name, []byte(text), err)}
	case strings.TrimSpace(text) == "null":
		return bundle.Problems{{File: name, Line: 1, Message: "is null; want an object, such as {}"}}
	}
	return nil
}

// loadEditedPolicy applies the trial's edits to the bundle in force, and loads the result through the load gate. So it has the same
// capabilities and limits as a bundle in force.
func (c *Console) loadEditedPolicy(ctx context.Context, t trial) (*engine.Policy, error) {
	loaded, _ := c.o.Bundles.LastGood(t.Policy)
	if loaded == nil {
		return nil, newHTTPError(http.StatusNotFound, "No bundle %q is in force.", t.Policy)
	}
	if loaded.Bundle.Compiler == nil {
		return nil, newHTTPError(http.StatusConflict, "The Rego of Policy %s runs only in a sandbox. Try it with: acm eval --bundle policy.yaml", t.Policy)
	}
	if len(t.Files) > 0 {
		content, err := loaded.Content.Edited(t.Files)
		if err != nil {
			return nil, err
		}
		loaded, _, err = c.o.Gate.Load(ctx, content)
		if err != nil {
			return nil, err
		}
	}
	policy, ok := loaded.Policy.(*engine.Policy)
	if !ok {
		return nil, fmt.Errorf("the gate made a %T", loaded.Policy)
	}
	return policy, nil
}

// passedChecks returns the names of the checks and rules that gave none of the reasons. The codes of a check begin with its name.
func passedChecks(replay *explain.Replay, given []explain.Reason) []string {
	var names []string
	for _, check := range slices.Sorted(maps.Keys(replay.Checks())) {
		if !slices.ContainsFunc(given, func(r explain.Reason) bool { return strings.HasPrefix(r.Code, check+".") }) {
			names = append(names, "Check "+check)
		}
	}
	for _, rule := range replay.Objections() {
		if !slices.ContainsFunc(given, func(r explain.Reason) bool { return r.Place == rule.Place }) {
			names = append(names, strings.TrimSpace(rule.Title+" ("+rule.Place+")"))
		}
	}
	return names
}
