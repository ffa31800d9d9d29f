package ask

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/facts"
)

type fakeConnection struct {
	closed atomic.Bool
	broken error
}

func (c *fakeConnection) Close() error {
	c.closed.Store(true)
	return nil
}

// dialer has all connections that it has opened.
type dialer struct {
	kept   Connections[*fakeConnection]
	opened []*fakeConnection
}

func (d *dialer) use(ctx context.Context, p *facts.Pod) error {
	open := func() (*fakeConnection, error) {
		d.opened = append(d.opened, &fakeConnection{})
		return d.opened[len(d.opened)-1], nil
	}
	return d.kept.Use(ctx, p, "db:1", open, func(c *fakeConnection) error { return c.broken })
}

func TestConnections(t *testing.T) {
	serving := &facts.Pod{UID: "a", Phase: "Running", Ready: true}
	// each runs a case after the first use of a connection.
	each := func(name string, run func(*testing.T, *dialer)) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := &dialer{}
				require.NoError(t, d.use(t.Context(), serving))
				run(t, d)
				d.kept.Close()
				for _, c := range d.opened {
					require.True(t, c.closed.Load())
				}
			})
		})
	}
	each("age", func(t *testing.T, d *dialer) {
		<-time.After(maxConnectionAge - time.Second)
		require.NoError(t, d.use(t.Context(), serving))
		require.Len(t, d.opened, 1)
		<-time.After(2 * time.Second)
		require.True(t, d.opened[0].closed.Load())
	})
	each("one that the server has closed is replaced at once", func(t *testing.T, d *dialer) {
		d.opened[0].broken = io.EOF
		require.NoError(t, d.use(t.Context(), serving))
		require.Len(t, d.opened, 2)
	})
	each("a server that hangs costs one time-out", func(t *testing.T, d *dialer) {
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		d.opened[0].broken = errors.New("no answer")
		require.EqualError(t, d.use(ended, serving), "no answer")
		require.Len(t, d.opened, 1)
		require.True(t, d.opened[0].closed.Load())
	})
	each("a server that stops does not wait for the ACM", func(t *testing.T, d *dialer) {
		require.NoError(t, d.use(t.Context(), &facts.Pod{UID: "a", Phase: "Running", Ready: true, Terminating: true}))
		require.True(t, d.opened[0].closed.Load())
	})
	each("another pod at the address gets its own", func(t *testing.T, d *dialer) {
		require.NoError(t, d.use(t.Context(), &facts.Pod{UID: "b", Phase: "Running", Ready: true}))
		require.Len(t, d.opened, 2)
	})
}
