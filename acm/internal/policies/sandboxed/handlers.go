package sandboxed

import (
	"cmp"
	"context"
	"encoding/json"
	"runtime"
	"runtime/metrics"
	"slices"
	"time"
	_ "time/tzdata" // policies name time zones, and the image has no zone files

	"assent.dev/assent/acm/internal/facts/httpjson"
	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/decisionlog"
	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/engine"
	"assent.dev/assent/acm/internal/policies/explain"
	"assent.dev/assent/acm/internal/process/sandbox"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

const (
	gateHandler, rulesHandler = "gate", "rules"
	// compileCPU bounds one compilation, and gateCPU the tests after it.
	compileCPU, gateCPU = 5 * time.Second, 20 * time.Second
	// maxCompiled is how much memory the compiled rules in one sandbox keep. The least recently used go first.
	maxCompiled = sandbox.Memory * 2 / 5
)

// Any binary that can start a sandbox can be one, that of a test too.
func init() {
	sandbox.Serve(map[string]sandbox.Handler{gateHandler: pass, rulesHandler: (&compiled{}).serve, httpjson.MappingHandler: httpjson.ServeMapping})
}

// source is all that a sandbox needs to compile.
type source struct {
	Content *bundle.Content
	Budget  time.Duration
	// CPU replaces compileCPU and gateCPU; 0 for a team's rules.
	CPU time.Duration
}

// verdict is the gate's.
type verdict struct {
	Problems, Warnings bundle.Problems
	Revision           string
	Tests              bundle.Report
	HasParameters      bool
}

// request has a Question to evaluate, a Record to explain, or neither.
type request struct {
	Digest     string
	Question   *decision.Question
	Parameters bool
	Record     *decisionlog.Record
	Ages       []decisionlog.Age
}

type reply struct {
	Outcome     decision.Outcome
	Parameters  any
	Explanation explain.Explanation
}

// question asks the ACM for the source, or for the fact at a path.
type question struct {
	Source bool
	Path   []string
}

// fact tells null from absent.
type fact struct {
	Value json.RawMessage `json:",omitempty"`
}

// load runs the tests unless they are known to pass.
func load(call *sandbox.Call, raw json.RawMessage, passed bool) (*bundle.Loaded, bundle.Report, time.Duration, error) {
	call.Allow(compileCPU)
	l, err := bundle.BuiltInLibrary()
	var s source
	if err == nil {
		err = json.Unmarshal(raw, &s)
	}
	if err != nil {
		return nil, bundle.Report{}, 0, err
	}
	if s.CPU > 0 {
		call.Allow(s.CPU)
	}
	gate := engine.Gate(l, s.Budget)
	build := gate.Build
	gate.Untested, gate.Build = passed, func(ctx context.Context, b *bundle.Bundle) (contract.Policy, error) {
		defer call.Allow(cmp.Or(s.CPU, gateCPU))
		return build(ctx, b)
	}
	loaded, report, err := gate.Load(context.Background(), s.Content)
	return loaded, report, s.Budget, err
}

func pass(call *sandbox.Call, raw json.RawMessage) (any, error) {
	loaded, report, _, err := load(call, raw, false)
	for i, test := range report.Results {
		if report.Results[i].Message = acmv1.CutBundleError(test.Message); test.Pass {
			report.Results[i].Message = "" // what it has printed
		}
	}
	if err != nil {
		return verdict{Problems: few(bundle.ProblemsOf(err)), Tests: report}, nil
	}
	return verdict{
		Warnings: few(loaded.Bundle.Warnings), Revision: loaded.Bundle.Revision, Tests: report, HasParameters: loaded.Policy.(*engine.Policy).HasParameters(),
	}, nil
}

// few is what the ACM keeps of a list that a team can make as long as it likes.
func few(all bundle.Problems) bundle.Problems {
	all = all[:min(len(all), 20)]
	for i := range all {
		all[i].Message = acmv1.CutBundleError(all[i].Message)
	}
	return all
}

// compiled are the rules that a sandbox has, the last used at the end.
type compiled []rules

type rules struct {
	digest string
	policy *engine.Policy
	budget time.Duration
}

func (c *compiled) get(call *sandbox.Call, digest string) (rules, error) {
	if at := slices.IndexFunc(*c, func(r rules) bool { return r.digest == digest }); at >= 0 {
		found := (*c)[at]
		*c = append(slices.Delete(*c, at, at+1), found)
		return found, nil
	}
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	for metrics.Read(live); len(*c) > 0 && live[0].Value.Uint64() > maxCompiled; metrics.Read(live) {
		call.Allow(compileCPU)
		*c = slices.Delete(*c, 0, len(*c)/4+1)
		runtime.GC()
	}
	raw, err := call.Ask(question{Source: true})
	if err != nil {
		return rules{}, err
	}
	loaded, _, budget, err := load(call, raw, true)
	if err != nil {
		return rules{}, err
	}
	*c = append(*c, rules{digest, loaded.Policy.(*engine.Policy), budget})
	return (*c)[len(*c)-1], nil
}

func (c *compiled) serve(call *sandbox.Call, raw json.RawMessage) (any, error) {
	var r request
	if err := json.Unmarshal(raw, &r); err != nil {
		return nil, err
	}
	found, err := c.get(call, r.Digest)
	if err != nil {
		return nil, err
	}
	// The engine ends what can be ended after the budget. The rest is for the garbage collector.
	call.Allow(found.budget + 2*time.Second)
	ctx, out := context.Background(), reply{}
	if r.Record != nil {
		out.Explanation = explain.Recorded(ctx, found.policy, r.Record, r.Ages)
	}
	if r.Question == nil {
		return out, nil
	}
	read := func(path []string) ([]byte, error) {
		var f fact
		raw, err := call.Ask(question{Path: path})
		if err == nil {
			err = json.Unmarshal(raw, &f)
		}
		return f.Value, err
	}
	if r.Question.Options = found.policy.Options(r.Question.OptionsKey()); r.Parameters {
		out.Parameters, out.Outcome.Err = found.policy.ParametersWith(ctx, r.Question, read)
	} else {
		out.Outcome = found.policy.EvaluateWith(ctx, r.Question, read)
	}
	return out, nil
}
