package cli

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/engine"
	"assent.dev/assent/acm/internal/policies/exhaustive"
)

// statesTimeout ends the exhaustive check of rules that are far slower than the shipped ones.
const statesTimeout = 2 * time.Minute

// runExtraTestChecks runs what acm test does beyond acm check: it fails outdated tests, and runs the exhaustive check. It reports whether no
// test has failed.
func runExtraTestChecks(ctx context.Context, out io.Writer, name string, loaded *bundle.Loaded) bool {
	if slices.ContainsFunc(loaded.Bundle.Warnings, func(w bundle.Problem) bool { return w.OutdatedTest }) {
		fmt.Fprintf(out, "%s: FAILED, a test expects what an earlier release did; a running ACM loads the rules, with a warning\n", name)
		return false
	}
	if policy, isRego := loaded.Policy.(*engine.Policy); isRego {
		ctx, cancel := context.WithTimeout(ctx, statesTimeout)
		defer cancel()
		printStates(out, name, exhaustive.Check(ctx, policy, loaded.Bundle.Manifest))
	}
	return true
}

// printStates prints what the exhaustive check has found. Findings are warnings, since a team may intend such rules.
func printStates(out io.Writer, name string, r exhaustive.Report) {
	for _, f := range r.Findings {
		fmt.Fprintf(out, "warning: %s: %s. That happens in %d of %d states. This test fails until the rules change:\n\n%s\n",
			name, f.Text, f.Count, r.States, f.Test)
	}
	switch {
	case r.States < r.AllStates:
		fmt.Fprintf(out, "warning: %s: only %d of %d states were tried within %s\n", name, r.States, r.AllStates, statesTimeout)
	case len(r.Findings) == 0:
		fmt.Fprintf(out, "%s: no wrong verdict in %d states\n", name, r.States)
	}
}
