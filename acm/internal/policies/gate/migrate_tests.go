package gate

import (
	"context"
	"path"
	"slices"
	"strings"

	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/compile"
)

// This file is a migration. Users have mounted copies of the shipped bundles of 0.1.0, with their tests, and a failing test would hold
// every step.

// outdatedTests are those tests, if they expect an approval that the ACM never gave or that loses data, or other reasons than it gives.
var outdatedTests = []string{
	"test_a_broker_with_the_only_copy_is_not_swapped",
	"test_a_node_with_a_classic_queue_is_not_swapped",
	"test_a_partition_without_a_spare_copy_allows_only_a_restart",
	"test_a_pod_whose_sentinel_votes_is_not_scaled_in",
	"test_a_primary_that_writes_nothing_to_disk_stays",
	"test_an_unready_single_cache_that_kubernetes_leaves_running_is_told_why",
	"test_standbys_that_miss_removed_wal_are_rebuilt_in_turn",
}

// skipOutdatedTests turns the failure of such a test into a warning.
func skipOutdatedTests(b *compile.Bundle, report *Report) {
	for i := range report.Results {
		r := &report.Results[i]
		name := strings.TrimPrefix(path.Ext(r.Name), ".")
		if r.Pass || r.Skip || !slices.Contains(outdatedTests, name) {
			continue
		}
		r.Skip = true
		report.Failed--
		report.Skipped++
		b.Warnings = append(b.Warnings, bundle.Problem{File: r.File, Line: r.Line, Message: name + " expects a verdict of 0.1.0; copy it from the shipped bundle again"})
	}
}

// skipTestsOfUndecidedRules turns a failure into a warning if the test passed while a rule that cannot be decided held nothing.
func (g Gate) skipTestsOfUndecidedRules(ctx context.Context, b *compile.Bundle, data map[string]any, report *Report) {
	if report.Failed == 0 || !b.HasDoubts() {
		return
	}
	compiler, err := g.Library.CompileTests(b.WithoutDoubts())
	if err != nil {
		return
	}
	ctx, steps := g.withStepLimit(ctx)
	defer steps.stop(nil)
	results, _ := runTests(ctx, b, compiler, data, steps) //nolint:errcheck // then the failures stand
	for _, then := range summarizeResults(results).Results {
		i := slices.IndexFunc(report.Results, func(r TestResult) bool { return r.Name == then.Name && !r.Pass && !r.Skip })
		if i < 0 || !then.Pass {
			continue
		}
		report.Results[i].Skip = true
		report.Failed--
		report.Skipped++
		b.Warnings = append(b.Warnings, bundle.Problem{File: then.File, Line: then.Line, InStatus: true, Message: strings.TrimPrefix(path.Ext(then.Name), ".") +
			" fails, since it lacks a fact that a rule reads, and such a step waits; give its spec that fact: " + strings.Join(strings.Fields(report.Results[i].Message), " ")})
	}
}
