package kube

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSuspension(t *testing.T) {
	t.Run("begins at once, ends a poll later, and outlasts errors", func(t *testing.T) {
		down := errors.New("connection refused")
		s := &Suspension{}
		for i, poll := range []struct {
			read   bool
			err    error
			active bool
		}{{false, nil, false}, {true, nil, true}, {false, down, true}, {false, down, true}, {false, nil, true}, {false, nil, false}} {
			s.Read = func(context.Context) (SuspensionState, error) { return SuspensionState{Suspended: poll.read}, poll.err }
			s.Poll(t.Context())
			require.Equal(t, poll.active, s.Active(), i)
		}
	})
}
