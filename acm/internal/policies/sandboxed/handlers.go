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
	"assent.dev/assent/acm/internal/policies/compile"
	"assent.dev/assent/acm/internal/policies/engine"
	"assent.dev/assent/acm/internal/policies/explain"
	"assent.dev/assent/acm/internal/policies/gate"
	"assent.dev/assent/acm/internal/process/sandbox"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

const (
	gateHandler  = "gate"
	rulesHandler = "rules"
	// compileCPU bounds one compilation, and gateCPU the tests after it.
	compileCPU = 5 * time.Second
	gateCPU    = 20 * time.Second
	// maxLookups bounds the work for a Policy's status, which is done outside the sandbox.
	maxLookups = 200
	// maxCompiled is how much memory the compiled rules in one sandbox keep. The least recently used go first.
	maxCompiled = sandbox.Memory * 2 / 5
)

// init turns this process into a sandbox if it was started as one. So any binary that can start a sandbox can be one, also a test's.
func init() {
	sandbox.Serve(map[string]sandbox.Handler{gateHandler: serveGate, rulesHandler: (&compiledCache{}).serveRules, httpjson.MappingHandler: httpjson.ServeMapping})
}

// source is all that a sandbox needs to compile.
type source struct {
	Content       *bundle.Content
	EvaluationCPU time.Duration
	// CPU replaces compileCPU and gateCPU; 0 for a team's rules.
	CPU time.Duration
}

// gateResult is the result of a gate's job.
type gateResult struct {
	Problems, Warnings bundle.Problems
	Revision           string
	Tests              gate.Report
	HasParameters      bool
	Lookups            []compile.Lookup
}

// request is a job for compiled rules. It has an Input to evaluate, a Record to explain, or neither, which only compiles.
type request struct {
	Digest     string
	Input      *decision.Question
	Parameters bool
	Record     *decisionlog.Record
	Ages       []decisionlog.Age
}

type reply struct {
	Outcome     decision.Outcome
	Parameters  any
	Explanation explain.Explanation
}

// parentQuery asks the ACM for the source, or for the fact at a path.
type parentQuery struct {
	Source bool
	Path   []string
}

// fact is the reply to a parentQuery for a path. Value is empty for an absent fact, which differs from null.
type fact struct {
	Value json.RawMessage `json:",omitempty"`
}

// loadSource decodes a source and takes it through the gate. It also returns the source's CPU limit for one evaluation.
func loadSource(call *sandbox.Call, raw json.RawMessage, skipTests bool) (*gate.Loaded, gate.Report, time.Duration, error) {
	call.Allow(compileCPU)
	l, err := compile.BuiltInLibrary()
	var s source
	if err == nil {
		err = json.Unmarshal(raw, &s)
	}
	if err != nil {
		return nil, gate.Report{}, 0, err
	}
	if s.CPU > 0 {
		call.Allow(s.CPU)
	}
	gate := engine.Gate(l, s.EvaluationCPU)
	build := gate.Build
	gate.Untested = skipTests
	gate.Build = func(ctx context.Context, b *compile.Bundle) (contract.Policy, error) {
		defer call.Allow(cmp.Or(s.CPU, gateCPU))
		return build(ctx, b)
	}
	loaded, report, err := gate.Load(context.Background(), s.Content)
	return loaded, report, s.EvaluationCPU, err
}

// serveGate handles a job that takes a bundle through the whole gate.
func serveGate(call *sandbox.Call, raw json.RawMessage) (any, error) {
	loaded, report, _, err := loadSource(call, raw, false)
	for i, test := range report.Results {
		report.Results[i].Message = acmv1.CutBundleError(test.Message)
		if test.Pass {
			report.Results[i].Message = "" // a passing test's output is not needed
		}
	}
	if err != nil {
		return gateResult{Problems: truncateProblems(bundle.ProblemsOf(err)), Tests: report}, nil
	}
	lookups := loaded.Bundle.Lookups()
	return gateResult{
		Warnings: truncateProblems(loaded.Bundle.Warnings), Revision: loaded.Bundle.Revision, Tests: report, HasParameters: loaded.Policy.(*engine.Policy).HasParameters(),
		Lookups: lookups[:min(len(lookups), maxLookups)],
	}, nil
}

// truncateProblems keeps the first 20 problems, and shortens their messages. A team can make the list as long as it likes.
func truncateProblems(all bundle.Problems) bundle.Problems {
	all = all[:min(len(all), 20)]
	for i := range all {
		all[i].Message = acmv1.CutBundleError(all[i].Message)
	}
	return all
}

// compiledCache has the rules that a sandbox has compiled, the most recently used at the end.
type compiledCache []rules

type rules struct {
	digest   string
	policy   *engine.Policy
	cpuLimit time.Duration
}

// getOrCompile returns the rules with that digest. If they are not cached, it frees memory as needed, gets the source from the ACM, and
// compiles it.
func (c *compiledCache) getOrCompile(call *sandbox.Call, digest string) (rules, error) {
	if at := slices.IndexFunc(*c, func(r rules) bool { return r.digest == digest }); at >= 0 {
		found := (*c)[at]
		*c = append(slices.Delete(*c, at, at+1), found)
		return found, nil
	}
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	for len(*c) > 0 && live[0].Value.Uint64() > maxCompiled {
		call.Allow(compileCPU)
		*c = slices.Delete(*c, 0, len(*c)/4+1)
		runtime.GC()
		metrics.Read(live)
	}
	raw, err := call.Ask(parentQuery{Source: true})
	if err != nil {
		return rules{}, err
	}
	loaded, _, cpuLimit, err := loadSource(call, raw, true)
	if err != nil {
		return rules{}, err
	}
	*c = append(*c, rules{digest, loaded.Policy.(*engine.Policy), cpuLimit})
	return (*c)[len(*c)-1], nil
}

// serveRules handles a request.
func (c *compiledCache) serveRules(call *sandbox.Call, raw json.RawMessage) (any, error) {
	var r request
	if err := json.Unmarshal(raw, &r); err != nil {
		return nil, err
	}
	found, err := c.getOrCompile(call, r.Digest)
	if err != nil {
		return nil, err
	}
	// The engine stops an evaluation at its CPU limit, where it can. The extra time is for the garbage collector.
	call.Allow(engine.MaxCPUFactor*found.cpuLimit + 2*time.Second)
	ctx := context.Background()
	out := reply{}
	if r.Record != nil {
		out.Explanation = explain.Recorded(ctx, found.policy, r.Record, r.Ages)
	}
	if r.Input == nil {
		return out, nil
	}
	read := func(path []string) ([]byte, error) {
		var f fact
		raw, err := call.Ask(parentQuery{Path: path})
		if err == nil {
			err = json.Unmarshal(raw, &f)
		}
		return f.Value, err
	}
	r.Input.Options = found.policy.Options(r.Input.OptionsKey())
	if r.Parameters {
		out.Parameters, out.Outcome.Err = found.policy.ParametersWith(ctx, r.Input, read)
	} else {
		out.Outcome = found.policy.EvaluateWith(ctx, r.Input, read)
	}
	return out, nil
}
