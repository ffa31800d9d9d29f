package ask

import (
	"context"
	"sync"
	"time"

	"k8s.io/utils/clock"

	"assent.dev/assent/acm/internal/model/facts"
)

// maxConnectionAge is how long a connection is kept. It is short because a server may wait for its clients before it stops, as
// PostgreSQL does after SIGTERM (its manual, "Shutting Down the Server").
const maxConnectionAge = time.Minute

// Connections keeps a collector's connections from one collection to the next, since a login costs a server more than the query.
// C is a connection. The zero value is ready, and safe for concurrent use.
type Connections[C interface{ Close() error }] struct {
	mu   sync.Mutex
	idle map[connectionKey]*keptConnection[C]
}

// connectionKey has the pod's UID, since another pod may get its address.
type connectionKey struct{ uid, address string }

type keptConnection[C any] struct {
	conn    C
	openAt  time.Time
	expires clock.Timer
}

// Use calls query with a connection to the address of a pod. It calls open if none is kept.
// If a kept connection fails, it tries a new one: the server may have closed it, or restarted.
// A connection is kept only after a success, and only to a pod that serves.
func (c *Connections[C]) Use(ctx context.Context, p *facts.Pod, address string, open func() (C, error), query func(C) error) error {
	key := connectionKey{p.UID, address}
	if kept := c.take(key); kept != nil {
		err := c.queryAndKeep(key, kept, p.Serves(), query)
		if err == nil || hasEnded(ctx) {
			return err
		}
	}
	conn, err := open()
	if err != nil {
		return err
	}
	return c.queryAndKeep(key, &keptConnection[C]{conn: conn, openAt: clock.RealClock{}.Now()}, p.Serves(), query)
}

// hasEnded reports whether ctx has ended. A socket with the same deadline may notice that before the context does.
func hasEnded(ctx context.Context) bool {
	deadline, has := ctx.Deadline()
	return ctx.Err() != nil || (has && clock.RealClock{}.Since(deadline) >= 0)
}

func (c *Connections[C]) queryAndKeep(key connectionKey, kept *keptConnection[C], mayKeep bool, query func(C) error) error {
	isKept := false
	defer func() { // also after a panic
		if !isKept {
			_ = kept.conn.Close() // it was only read
		}
	}()
	err := query(kept.conn)
	isKept = err == nil && mayKeep && c.keep(key, kept)
	return err
}

// take removes the idle connection for the key, and returns it, or nil.
func (c *Connections[C]) take(key connectionKey) *keptConnection[C] {
	c.mu.Lock()
	defer c.mu.Unlock()
	kept := c.idle[key]
	if kept != nil {
		kept.expires.Stop()
		delete(c.idle, key)
	}
	return kept
}

// keep stores a connection until it expires. It returns false if the key has one already.
func (c *Connections[C]) keep(key connectionKey, kept *keptConnection[C]) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.idle[key] != nil {
		return false
	}
	if c.idle == nil {
		c.idle = map[connectionKey]*keptConnection[C]{}
	}
	c.idle[key] = kept
	kept.expires = clock.RealClock{}.AfterFunc(maxConnectionAge-clock.RealClock{}.Since(kept.openAt), func() {
		if expired := c.take(key); expired != nil {
			_ = expired.conn.Close() // it was only read
		}
	})
	return true
}

// Close closes all connections that are kept.
func (c *Connections[C]) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, kept := range c.idle {
		kept.expires.Stop()
		_ = kept.conn.Close() // it was only read
	}
	c.idle = nil
}
