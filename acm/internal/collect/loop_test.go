package collect

import (
	"context"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/stretchr/testify/require"
	clocktesting "k8s.io/utils/clock/testing"

	"assent.dev/assent/acm/internal/decision"
	"assent.dev/assent/acm/internal/facts"
	"assent.dev/assent/acm/internal/memory"
	"assent.dev/assent/test/wait"
)

// spending is a collector whose replies take so many bytes.
type spending int

func (s spending) Collect(ctx context.Context, _ *facts.Snapshot, _ time.Time) (*facts.Facts, error) {
	return &facts.Facts{}, memory.AllowanceOf(ctx).Spend(int(s))
}

func (spending) Close() {}

func TestPause(t *testing.T) {
	for bytes, want := range map[spending]time.Duration{costly: 0, costly + 1: time.Second / 4, memory.Most + 1: 4 * time.Second} {
		clock := clocktesting.NewFakeClock(t0)
		app := Open(Options{Clock: clock, Log: logr.Discard()}, decision.ApplicationRef{Namespace: "pause"}, nil)
		l := &loop{Application: app, name: "x", collector: bytes}
		l.collect(t.Context(), t0)
		ended := make(chan bool, 1)
		go func() { ended <- l.pause(t.Context()) }()
		if want > 0 {
			wait.For(t, "the pause", clock.HasWaiters)
			clock.Step(want - time.Millisecond)
			require.True(t, clock.HasWaiters(), "%d bytes", bytes)
			clock.Step(2 * time.Millisecond)
		}
		require.True(t, wait.Receive(t, "the end of the pause", ended))
		app.Close()
	}
}
