package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clocktesting "k8s.io/utils/clock/testing"

	"assent.dev/assent/operator/internal/plugin/report"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

// skippingClock ends each wait at once, and advances by its duration.
type skippingClock struct{ *clocktesting.FakeClock }

func (c skippingClock) After(d time.Duration) <-chan time.Time {
	fired := c.FakeClock.After(d)
	c.Step(d)
	return fired
}

func TestWatchStatus(t *testing.T) {
	noSet := fmt.Errorf("%w is called db", snapshot.ErrNoSet)
	for name, c := range map[string]struct {
		untilDone bool
		// Each read fails with readErr, except one in every foundEvery. The watch reads once a second.
		readErr    error
		foundEvery int
		want       error
	}{
		"the set is gone":                 {untilDone: true, readErr: noSet, foundEvery: 600, want: snapshot.ErrNoSet},
		"the set is missing now and then": {untilDone: true, readErr: noSet, foundEvery: 30},
		"the API server is unreachable":   {untilDone: true, readErr: errors.New("connection refused"), foundEvery: 600},
		"--watch goes on without the set": {readErr: noSet, foundEvery: 600},
	} {
		t.Run(name, func(t *testing.T) {
			const maxReads = 300
			ctx, interrupt := context.WithCancel(t.Context())
			defer interrupt()
			waits := &report.Status{Outcome: report.Waits}
			reads := 0
			read := func(context.Context) (*report.Status, error) {
				reads++
				if reads == maxReads {
					interrupt()
				}
				if reads%c.foundEvery == 0 {
					return waits, nil
				}
				return nil, c.readErr
			}
			clock := skippingClock{clocktesting.NewFakeClock(time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC))}
			r := &reportRun{plugin: &plugin{out: io.Discard, clock: clock}, format: "json"}

			require.ErrorIs(t, r.watchStatus(ctx, waits, read, c.untilDone), c.want)
			require.Equal(t, c.want == nil, reads == maxReads, "only the interrupt ends a watch without an error")
		})
	}
}
