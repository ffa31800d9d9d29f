// Package load writes to a real system all the time and remembers what it acknowledged, so that a test can
// say afterwards whether anything acknowledged was lost.
package load

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"assent.dev/assent/test/harness/wait"
)

// prefix of the keys written; a run writes <prefix><number> = <number>.
const prefix = "load/"

// followEvery is after how many writes the writer looks where the members are.
const followEvery = 20

// readWithin is for how long reading back is tried again after an error.
const readWithin = 30 * time.Second

// Store is a system as its careful user sees it.
type Store interface {
	// Put writes a new key. Nil means that it was acknowledged, and must never be lost.
	Put(ctx context.Context, key, value string) error
	// All reads everything whose key begins with the prefix, as it is now and not as it was a moment ago.
	All(ctx context.Context, prefix string) (map[string]string, error)
	// Follow tells where the members are now.
	Follow(members []string)
	Close() error
}

// Login is how a client logs in. The empty one is for servers that want none.
type Login struct{ User, Password string }

// Writer puts one new key after another into a store.
type Writer struct {
	store   Store
	members func() []string
	pause   time.Duration
	stop    context.CancelFunc
	done    chan struct{}

	mu       sync.Mutex
	acked    []int
	ackedAt  []time.Time
	outage   time.Duration
	refused  int
	lastAck  time.Time
	longest  time.Duration
	longestT time.Time
}

// Report is what a writer saw.
type Report struct {
	// Acknowledged writes, and writes whose outcome is unknown (an error came back; the key may exist all the same).
	Acknowledged, Unknown int
	// Lost are acknowledged keys that were not found with their value at the end.
	Lost []string
	// LongestGap between two acknowledgements, and when it ended.
	LongestGap   time.Duration
	LongestGapAt time.Time
	// Outage is the sum of all gaps that are longer than a second.
	Outage time.Duration
}

// Start begins writing to the members as they are now and become, one write after another with a pause between them. An error of a
// single one is counted and never stops the writer. Stop it with Finish, which closes the store.
func Start(ctx context.Context, store Store, members func() []string, pause time.Duration) *Writer {
	ctx, cancel := context.WithCancel(ctx)
	w := &Writer{store: store, members: members, pause: pause, stop: cancel, done: make(chan struct{})}
	go w.run(ctx)
	return w
}

func (w *Writer) run(ctx context.Context) {
	defer close(w.done)
	tick := time.NewTicker(w.pause)
	defer tick.Stop()
	timedOut := false
	for n := 0; ; n++ {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		// The address of a pod that is gone is silent. Waiting for it again and again would count as the system's pause.
		if n%followEvery == 0 || timedOut {
			if now := w.members(); len(now) > 0 {
				w.store.Follow(now)
			}
		}
		put, cancel := context.WithTimeout(ctx, 3*time.Second)
		err := w.store.Put(put, keyOf(n), fmt.Sprint(n))
		timedOut = put.Err() != nil
		cancel()
		w.note(n, err)
	}
}

func (w *Writer) note(n int, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if err != nil {
		w.refused++
		return
	}
	now := time.Now()
	if gap := now.Sub(w.lastAck); !w.lastAck.IsZero() && gap > w.longest {
		w.longest, w.longestT = gap, now
	}
	if gap := now.Sub(w.lastAck); !w.lastAck.IsZero() && gap > time.Second {
		w.outage += gap
	}
	w.lastAck = now
	w.acked, w.ackedAt = append(w.acked, n), append(w.ackedAt, now)
}

func keyOf(n int) string { return fmt.Sprintf("%s%08d", prefix, n) }

// KeyOf returns the last key that was acknowledged before that time. If there is none, it returns one that is never written.
func (w *Writer) KeyOf(at time.Time) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	if after, _ := slices.BinarySearchFunc(w.ackedAt, at, time.Time.Compare); after > 0 {
		return keyOf(w.acked[after-1])
	}
	return prefix
}

// LongestGapSince returns the longest gap between two acknowledgements that has ended after that time.
func (w *Writer) LongestGapSince(at time.Time) (longest time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	after, _ := slices.BinarySearchFunc(w.ackedAt, at, time.Time.Compare)
	for i := max(after, 1); i < len(w.ackedAt); i++ {
		longest = max(longest, w.ackedAt[i].Sub(w.ackedAt[i-1]))
	}
	return longest
}

// Acknowledged tells how many writes were acknowledged so far.
func (w *Writer) Acknowledged() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.acked)
}

// Finish stops writing, reads everything back and compares.
func (w *Writer) Finish(ctx context.Context) (Report, error) {
	w.stop()
	<-w.done
	defer func() { _ = w.store.Close() }() // nothing can be done about a store that does not close
	return w.Check(ctx)
}

// Check reads back everything that was acknowledged so far and compares, while writing goes on.
func (w *Writer) Check(ctx context.Context) (Report, error) {
	w.mu.Lock()
	acked := slices.Clone(w.acked)
	r := Report{Acknowledged: len(acked), Unknown: w.refused, LongestGap: w.longest, LongestGapAt: w.longestT, Outage: w.outage}
	w.mu.Unlock()
	var found map[string]string
	// A connection that breaks meanwhile says nothing of what was kept.
	err := wait.Within(ctx, readWithin, "all writes to be read back", func(context.Context) (err error) {
		// All that was written takes a while to read, so only ctx bounds that.
		found, err = w.store.All(ctx, prefix)
		return err
	})
	if err != nil {
		return Report{}, err
	}
	for _, n := range acked {
		key := keyOf(n)
		if found[key] != fmt.Sprint(n) {
			r.Lost = append(r.Lost, key)
		}
	}
	return r, nil
}

// patiently tries to prepare a store until that works. Members that are Ready may not take writes yet.
func patiently(prepare func(context.Context) error) error {
	return wait.Until(context.Background(), "the store to take writes", func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, readWithin)
		defer cancel()
		return prepare(ctx)
	})
}
