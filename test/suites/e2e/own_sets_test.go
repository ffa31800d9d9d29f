//go:build systems

package e2e

import (
	"context"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/test/suites/e2e/scenario"
)

// TestOwnSets is part of `make test-systems SUITE=scenarios`. Each case needs a cluster of its own.
func TestOwnSets(t *testing.T) {
	for _, c := range []struct {
		name string
		system
		run func(*scenario.Run, context.Context) error
	}{
		{"a swap waits for its stream", system{name: "nats", app: scenario.OwnNATS()}, (*scenario.Run).RetireNATSServer},
		{"give-back after a swap", system{name: "etcd", app: scenario.PlainEtcd(), nodes: scenario.Nodes()}, (*scenario.Run).GiveBackAfterSwap},
		{"give-back with parameters", system{name: "etcd", app: scenario.Etcd(), nodes: scenario.Nodes()}, (*scenario.Run).GiveBackWithParameters},
		{"a member stays for its replacement", system{name: "etcd", app: scenario.PlainEtcd(), nodes: scenario.Nodes()}, (*scenario.Run).RetireWithoutAgent},
		{"one edit grows an ensemble", system{name: "zookeeper", app: scenario.ListedZooKeeper(), nodes: scenario.Nodes()}, (*scenario.Run).GrowInOneEdit},
	} {
		for _, s := range chosen(t, []system{c.system}) {
			t.Run(c.name, func(t *testing.T) {
				ctx, r := start(t, s.options())
				require.NoError(t, noted(t, c.run(r, ctx)))
				result, err := r.Finish(ctx)
				require.NoError(t, err)
				require.Positive(t, result.Load.Acknowledged)
				require.Empty(t, result.Load.Lost)
				t.Logf("%d writes acknowledged, %d lost", result.Load.Acknowledged, len(result.Load.Lost))
			})
		}
	}
}

// TestOnlyPod is part of `make test-systems SUITE=scenarios`.
func TestOnlyPod(t *testing.T) {
	all := slices.DeleteFunc(systems(), func(s system) bool { return !slices.Contains([]string{"etcd", "patroni", "redis"}, s.name) })
	for _, s := range chosen(t, all) {
		t.Run(s.name, func(t *testing.T) {
			ctx, r := start(t, scenario.Options{Application: s.app.AsOnlyPod(), Nodes: s.nodes})
			for _, life := range r.OnlyPodLives() {
				require.NoError(t, noted(t, r.Live(ctx, life)))
			}
			result, err := r.Finish(ctx)
			require.NoError(t, err)
			require.Empty(t, result.Load.Lost)
			require.Less(t, result.Load.LongestGap, result.Election, "the longest pause")
			t.Logf("%d writes acknowledged, %d lost, longest pause %s", result.Load.Acknowledged, len(result.Load.Lost), result.Load.LongestGap)
		})
	}
}
