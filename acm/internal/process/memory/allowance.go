package memory

import (
	"context"
	"fmt"
	"sync"
)

// errSpent is the problem of a member whose application's replies have used up the allowance.
var errSpent = fmt.Errorf("the replies of this application would take more than %d MiB of memory in one collection; %s", Scaled(MaxBytes)>>20, howToRaise)

// Allowance bounds what all replies of one collection cost together. They count until its end, unless the collector calls Refund.
// A nil Allowance has no bound.
type Allowance struct {
	mu    sync.Mutex
	spent int
	// refusal is why the last reply that did not fit was refused.
	refusal error
	// pool is nil outside a Pool, and after the collection: a client's own goroutines may read on.
	pool      *Pool
	namespace string
}

type allowanceKey struct{}

// Allow returns a context with a new Allowance of MaxBytes, for a collection that runs alone.
func Allow(ctx context.Context) context.Context {
	return context.WithValue(ctx, allowanceKey{}, &Allowance{})
}

// AllowanceOf returns the Allowance of the collection, or nil outside one.
func AllowanceOf(ctx context.Context) *Allowance {
	a, _ := ctx.Value(allowanceKey{}).(*Allowance)
	return a
}

// Spend counts bytes that are about to be allocated, or returns an error if they do not fit. Refused bytes are not counted, so smaller
// replies still fit.
func (a *Allowance) Spend(bytes int) error {
	if a == nil {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if bytes > Scaled(MaxBytes)-a.spent {
		a.refusal = errSpent
		return errSpent
	}
	if a.pool != nil {
		if err := a.pool.reserveBytes(a.namespace, bytes, a.spent+bytes <= small); err != nil {
			a.refusal = err
			return err
		}
	}
	a.spent += bytes
	return nil
}

// Refund gives back what was spent on a reply of which the collector keeps nothing.
func (a *Allowance) Refund(bytes int) {
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	bytes = min(bytes, a.spent)
	a.spent -= bytes
	if a.pool != nil {
		a.pool.running.Release(a.namespace, bytes)
	}
}

// Refusal returns the limit that a reply has exceeded, or nil.
func (a *Allowance) Refusal() error {
	if a == nil {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.refusal
}

// Spent returns how many bytes the collection has spent.
func (a *Allowance) Spent() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.spent
}

// Wanted returns how many bytes the collection has spent. If something did not fit, it returns twice MaxBytes: the real size is unknown,
// and the next collection would read as much for nothing.
func (a *Allowance) Wanted() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.refusal != nil {
		return 2 * MaxBytes
	}
	return a.spent
}
