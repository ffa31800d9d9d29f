package gate

import (
	"context"
	"path"
	"slices"
	"time"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/compile"
	"assent.dev/assent/acm/internal/policies/lint"
	"assent.dev/assent/acm/internal/policies/testcheck"
	"assent.dev/assent/acm/internal/process/memory"
)

// loadTimeout bounds work that takes long in few steps, such as built-ins over huge values. No machine is busy enough to reach it.
const loadTimeout = 10 * time.Minute

// NoTests is the warning about a bundle without tests.
const NoTests = "no tests"

// Gate is everything a bundle must pass before it decides.
type Gate struct {
	Library *compile.Library
	// Key is what bundles must be signed with. If it is nil, no signature is required.
	Key *bundle.Key
	// Build creates the policy, checks its thresholds and tries one decision. An error refuses the bundle.
	Build func(context.Context, *compile.Bundle) (contract.Policy, error)
	// TestSteps bounds all tests of a bundle; 0 means MaxTestSteps.
	TestSteps int
	// Untested skips the bundle's tests, for offline commands.
	Untested bool
	// RecordsFirings sets Loaded.Firings, for acm test.
	RecordsFirings bool
	// Passed has the number of tests of each revision whose tests need not run again. A revision covers the bundle's files,
	// its tests and the library, so any edit runs them.
	Passed map[string]int
	// Sandbox takes a mounted bundle through the gate in a child process, where a test cannot end the ACM. The error is a Problems
	// if the bundle is at fault. Without a Sandbox the tests run in this process, as those of the offline commands do.
	Sandbox func(ctx context.Context, c *bundle.Content, lowPriority bool) (_ Report, warnings bundle.Problems, _ error)
	// LowPriority is passed to the Sandbox.
	LowPriority bool
}

// Loaded is a bundle that passed the gate.
type Loaded struct {
	Bundle *compile.Bundle
	Policy contract.Policy
	Tests  Report
	// Content is what the bundle was made from.
	Content *bundle.Content
	// Firings has what the tests have made of a team's rules. It is nil for a shipped bundle, and without Gate.RecordsFirings.
	Firings *testcheck.Firings
	// Lookups is what Bundle.Lookups has returned in a sandbox. It is set only for a bundle that this process has not compiled.
	Lookups []compile.Lookup
}

// Load takes a bundle's content through the whole gate. The error is a Problems. The Report is filled as far as the tests got. Load
// honors ctx between and within the tests.
func (g Gate) Load(ctx context.Context, c *bundle.Content) (*Loaded, Report, error) {
	limited, free := memory.Limit(ctx, memory.MaxBytes)
	defer free()
	loaded, report, err := g.verifyAndLoad(limited, c, g.compileAndTest)
	if exceeded := memory.Exceeded(limited); exceeded != nil {
		return nil, report, bundle.ProblemsIn(c.Name, "loading the bundle was stopped: %v", exceeded)
	}
	return loaded, report, err
}

// verifyAndLoad checks the signature, and calls load with a deadline.
func (g Gate) verifyAndLoad(ctx context.Context, c *bundle.Content, load func(context.Context, *bundle.Content) (*Loaded, Report, error)) (*Loaded, Report, error) {
	if err := g.Key.Verify(c); err != nil {
		return nil, Report{}, err
	}
	limited, done := context.WithTimeout(ctx, loadTimeout)
	defer done()
	loaded, report, err := load(limited, c)
	if limited.Err() != nil && ctx.Err() == nil {
		return nil, report, bundle.ProblemsIn(c.Name, "loading the bundle was stopped after %s", loadTimeout)
	}
	return loaded, report, err
}

// LoadMounted is Load for a mounted bundle. The heap is not watched: only the whole heap can be measured, so a load would be stopped for
// what others allocated.
func (g Gate) LoadMounted(ctx context.Context, c *bundle.Content) (*Loaded, Report, error) {
	return g.verifyAndLoad(ctx, c, g.testInSandbox)
}

// testInSandbox runs a bundle's tests in the Sandbox, unless they are known to pass. Then it compiles the bundle in this process too,
// where decisions are faster.
func (g Gate) testInSandbox(ctx context.Context, c *bundle.Content) (*Loaded, Report, error) {
	manifest, err := bundle.ParseManifest(bundle.ManifestName, c.Files[bundle.ManifestName])
	if g.Sandbox == nil || err != nil || g.Passed[g.Library.RevisionOf(manifest, c)] > 0 {
		return g.compileAndTest(ctx, c)
	}
	report, warnings, err := g.Sandbox(ctx, c, g.LowPriority)
	if err != nil {
		return nil, report, err
	}
	g.Untested = true
	loaded, _, err := g.compileAndTest(ctx, c)
	if err == nil {
		loaded.Tests = report
		loaded.Bundle.Warnings = warnings
	}
	return loaded, report, err
}

// compileAndTest compiles a bundle, builds its policy, and runs its tests.
func (g Gate) compileAndTest(ctx context.Context, c *bundle.Content) (*Loaded, Report, error) {
	b, err := Linted(g.Library, c)
	if err != nil {
		return nil, Report{}, err
	}
	policy, err := g.Build(ctx, b)
	if err != nil {
		return nil, Report{}, c.WithLineNumbers(err, b.Manifest)
	}
	earlier := Report{Passed: g.Passed[b.Revision]}
	if g.Untested || c.PassedBefore || earlier.Passed > 0 {
		return &Loaded{Bundle: b, Policy: policy, Tests: earlier, Content: c}, earlier, nil
	}
	var firings *testcheck.Firings
	if g.RecordsFirings && (c.OfPolicy || !c.IsShipped()) {
		firings = testcheck.NewFirings(ctx, b, g.Library, c.OfPolicy)
		defer firings.EndTests()
	}
	report, err := g.testBundle(ctx, b, firings)
	if report.Failed > 0 {
		// A fact that never exists may well be why a test fails, so those warnings come first.
		likelyCauses := slices.DeleteFunc(bundle.Problems(b.Warnings), func(p bundle.Problem) bool { return !p.FailsCheck })
		err = append(likelyCauses, bundle.ProblemsOf(err)...)
	}
	if err != nil {
		return nil, report, err
	}
	if report.Passed == 0 {
		b.Warnings = append(b.Warnings, bundle.Problem{File: b.Folder, Message: NoTests})
	}
	return &Loaded{Bundle: b, Policy: policy, Tests: report, Content: c, Firings: firings}, report, nil
}

// Linted compiles a bundle and runs the linter, which are the gate's first steps after the signature.
func Linted(library *compile.Library, c *bundle.Content) (*compile.Bundle, error) {
	b, err := library.Compile(c)
	if err != nil {
		return nil, err
	}
	problems, warnings := lint.Check(b, library)
	if len(problems) > 0 {
		return nil, problems.SortByPlace()
	}
	warnings = append(warnings, bundle.ProblemsAtPaths(path.Join(c.Name, bundle.ManifestName), c.Files[bundle.ManifestName], b.Manifest.SettingsWarnings())...)
	if len(warnings) > 0 {
		b.Warnings = bundle.ProblemsOf(c.WithLineNumbers(warnings, b.Manifest))
	}
	return b, nil
}

// Locate returns problems that were found after the gate with the places that the gate's own have: lines, and a Policy's fields.
func (l *Loaded) Locate(found bundle.Problems) bundle.Problems {
	if len(found) == 0 {
		return nil
	}
	located := bundle.ProblemsOf(l.Content.WithLineNumbers(found, l.Bundle.Manifest))
	if l.Content.OfPolicy {
		return bundle.InSpec(located)
	}
	return located
}
