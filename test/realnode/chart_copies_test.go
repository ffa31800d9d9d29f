//go:build integration

package realnode

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"testing"
	"time"

	"assent.dev/assent/test/e2e/load"
)

// currentWithin is how far a current copy may be behind, and how long it may take to answer.
const currentWithin = 2 * time.Second

// copies asks each member by itself, and believes neither probes nor Assent.
type copies struct {
	size int

	mu               sync.Mutex
	current, leading map[string]bool
	// leader is the member that last became primary.
	leader           string
	failovers, least int
}

func (r *trial) watchCopies(t *testing.T, writer *load.Writer) *copies {
	c := &copies{size: int(*r.chart.set.Spec.Replicas), current: map[string]bool{}, leading: map[string]bool{}}
	var watchers sync.WaitGroup
	t.Cleanup(watchers.Wait)
	for pod := range r.recorder.Addresses(0) {
		watchers.Go(func() { r.watchMember(t, pod, writer, c) })
		if r.slow && r.chart.replication != 0 {
			watchers.Go(func() { r.slowDown(t, pod) })
		}
	}
	return c
}

// eachTick calls do with the pod's address, which may be empty, until the test ends.
func (r *trial) eachTick(t *testing.T, pod string, period time.Duration, do func(address string)) {
	tick := time.NewTicker(period)
	defer tick.Stop()
	for {
		select {
		case <-t.Context().Done():
			return
		case <-tick.C:
			do(r.recorder.Addresses(r.chart.port)[pod])
		}
	}
}

func (r *trial) watchMember(t *testing.T, pod string, writer *load.Writer, c *copies) {
	var m member
	hangUp := func() {
		if m != nil {
			_ = m.Close() // it has failed anyway
			m = nil
		}
	}
	defer hangUp()
	r.eachTick(t, pod, 300*time.Millisecond, func(address string) {
		ctx, cancel := context.WithTimeout(t.Context(), currentWithin)
		defer cancel()
		if m == nil && address != "" {
			if dialed, err := r.chart.dial(ctx, address, r.slow); err == nil {
				m = dialed
			}
		}
		var primary, has bool
		if m != nil {
			var err error
			if primary, has, err = m.look(ctx, writer.KeyOf(time.Now().Add(-currentWithin))); err != nil {
				hangUp()
			}
		}
		if c.note(pod, primary, has) {
			r.recorder.Say("%s: primary %t, current %t", pod, primary, has)
		}
	})
}

// slowDown keeps each successor of the pod from catching up. A successor has a new address.
func (r *trial) slowDown(t *testing.T, pod string) {
	known := r.recorder.Addresses(r.chart.port)[pod]
	r.eachTick(t, pod, 50*time.Millisecond, func(address string) {
		ip, _, err := net.SplitHostPort(address)
		if err != nil || address == known {
			return
		}
		known = address
		mend, err := r.cutReplication(ip, r.chart.replication)
		behind, cancel := context.WithTimeout(t.Context(), catchUp)
		defer cancel()
		<-behind.Done()
		if err := errors.Join(err, mend()); err != nil {
			t.Error(err)
		}
	})
}

func (c *copies) note(pod string, primary, current bool) (changed bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if primary && !c.leading[pod] && c.leader != pod {
		c.leader = pod
		c.failovers++
	}
	changed = c.leading[pod] != primary || c.current[pod] != current
	c.leading[pod], c.current[pod] = primary, current
	c.least = min(c.least, count(c.current))
	return changed
}

func count(members map[string]bool) (n int) {
	for _, is := range members {
		if is {
			n++
		}
	}
	return n
}

// begin forgets the installation.
func (c *copies) begin() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failovers, c.least = 0, count(c.current)
}

func (c *copies) whole(context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if count(c.current) != c.size || count(c.leading) != 1 {
		return fmt.Errorf("current: %v, primary: %v", c.current, c.leading)
	}
	return nil
}

func (c *copies) primary() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	for pod, leads := range c.leading {
		if leads && !c.leading[c.leader] {
			return pod
		}
	}
	return c.leader
}

func (c *copies) result() (failovers, least int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.failovers, c.least
}

func (c *copies) String() string {
	failovers, least := c.result()
	return fmt.Sprintf("%d failovers, at least %d current copies", failovers, least)
}
