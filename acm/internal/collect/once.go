package collect

import (
	"context"
	"maps"
	"slices"
	"time"

	"k8s.io/utils/clock"

	"assent.dev/assent/acm/internal/decision"
	"assent.dev/assent/acm/internal/evaluator"
	"assent.dev/assent/acm/internal/facts"
	"assent.dev/assent/acm/internal/memory"
)

// Once runs each collector of a manifest one time, on the given pods and nodes.
func Once(ctx context.Context, kinds map[string]Kind, clk clock.PassiveClock, a decision.ApplicationRef, m evaluator.Manifest, pods facts.Changes) *facts.Snapshot {
	store := facts.NewStore(nil)
	pods.At = decision.Unix(clk.Now())
	pods.Reports = []facts.Report{{Collector: facts.Kubernetes, OK: true, AsOf: pods.At}}
	admit(m.Team, pods.Pods)
	store.Apply(pods)
	for _, name := range slices.Sorted(maps.Keys(m.Collectors)) {
		if name == facts.Kubernetes {
			continue
		}
		if kinds[name] == nil {
			store.Apply(facts.Changes{At: decision.Unix(clk.Now()), Reports: []facts.Report{lacking(kinds, name)}})
			continue
		}
		var found *facts.Facts
		settings, _, err := withCredentials(ctx, m.Team, a, name, store.Snapshot(), m.Collectors[name].Settings)
		began := clk.Now()
		if err == nil {
			found, err = once(ctx, kinds[name](a, settings), store.Snapshot(), began)
		}
		report := facts.Report{Collector: name, AsOf: decision.Unix(began), OK: true, Facts: found}
		if err != nil {
			report = facts.Report{Collector: name, Error: err.Error()}
		}
		store.Apply(facts.Changes{At: decision.Unix(clk.Now()), Reports: []facts.Report{report}})
	}
	return store.Snapshot()
}

func once(ctx context.Context, c Collector, pods *facts.Snapshot, now time.Time) (*facts.Facts, error) {
	defer c.Close()
	if memory.AllowanceOf(ctx) == nil {
		ctx = memory.Allow(ctx)
	}
	return c.Collect(ctx, pods, now)
}
