//go:build systems

package e2e

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/test/suites/e2e/scenario"
)

// TestSwapOnNATS is part of `make test-systems SUITE=scenarios`.
func TestSwapOnNATS(t *testing.T) {
	for _, s := range chosen(t, []system{{name: "nats", app: scenario.OwnNATS()}}) {
		ctx, r := start(t, s.options())
		require.NoError(t, noted(t, r.RetireNATSServer(ctx)))
		result, err := r.Finish(ctx)
		require.NoError(t, err)
		require.Positive(t, result.Load.Acknowledged)
		require.Empty(t, result.Load.Lost)
		t.Logf("%d writes acknowledged, %d lost", result.Load.Acknowledged, len(result.Load.Lost))
	}
}

// TestGiveBackAfterSwap is part of `make test-systems SUITE=scenarios`.
func TestGiveBackAfterSwap(t *testing.T) {
	for range chosen(t, []system{{name: "etcd"}}) {
		ctx, r := start(t, scenario.Options{Application: scenario.PlainEtcd(), Nodes: scenario.Nodes()})
		require.NoError(t, noted(t, r.GiveBackAfterSwap(ctx)))
		result, err := r.Finish(ctx)
		require.NoError(t, err)
		require.Positive(t, result.Load.Acknowledged)
		require.Empty(t, result.Load.Lost)
		t.Logf("%d writes acknowledged, %d lost", result.Load.Acknowledged, len(result.Load.Lost))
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
