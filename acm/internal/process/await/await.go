// Package await has the waits that end with a context.
package await

import (
	"context"
	"time"

	"k8s.io/utils/clock"
)

// Sleep waits for the duration. It returns false if ctx ends first.
func Sleep(ctx context.Context, c clock.Clock, d time.Duration) bool {
	timer := c.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-timer.C():
		return true
	}
}

// Token waits for room in the channel. It returns false if ctx ends first. Otherwise the caller returns the token by receiving.
func Token(ctx context.Context, tokens chan<- struct{}) bool {
	select {
	case tokens <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}
