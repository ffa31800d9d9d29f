//go:build systems

package e2e

import (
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
