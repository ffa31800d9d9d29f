package recovery_test

import (
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/process/recovery"
)

func caught(f func()) (p *recovery.Panic) {
	defer recovery.Catch(func(is *recovery.Panic) { p = is })
	f()
	return nil
}

func breaks() { panic("oops") }

func TestAPanicOfAGoroutineGoesOnInWaitWithTheStackWhereItHappened(t *testing.T) {
	var others atomic.Int32
	p := caught(func() {
		var g recovery.Group
		g.Go(func() { others.Add(1) })
		g.Go(breaks)
		g.Go(func() { others.Add(1) })
		g.Wait()
	})
	require.EqualError(t, p, "panic: oops")
	require.Contains(t, p.Stack, "recovery_test.breaks")
	require.Equal(t, int32(2), others.Load(), "Wait is for all")
}

func TestWithoutAPanicNothingIsCaught(t *testing.T) {
	require.Nil(t, caught(func() {
		var g recovery.Group
		g.Go(func() {})
		g.Wait()
	}))
}
