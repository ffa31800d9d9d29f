package memory

import (
	"context"
	"errors"
	"fmt"

	"assent.dev/assent/proto/quota"
)

const (
	// maxOfNamespace bounds all collections of a namespace that run at once: a team can have any number of applications.
	maxOfNamespace = MaxBytes
	// maxOfAll leaves a whole allowance to the others, whatever one namespace takes.
	maxOfAll = 2 * maxOfNamespace
	// small is the size up to which a collection fits, whatever other namespaces take. Those of most databases are far smaller.
	small = 1 << 20
)

var (
	errNamespace = fmt.Errorf("the replies of this namespace's applications would take more than %d MiB of memory at once; %s", Scaled(maxOfNamespace)>>20, howToRaise)
	errAll       = fmt.Errorf("the replies of all applications would take more than %d MiB of memory at once; %s", Scaled(maxOfAll)>>20, howToRaise)
)

// Replies is the Pool of this process.
var Replies = &Pool{}

// Pool bounds the memory of all collections that run at once, and separately the memory of the facts that are kept after them.
type Pool struct{ running, kept quota.Usage }

// Allow returns a context with an Allowance for one collection of the namespace. The returned function releases all that it has spent,
// and must be called once.
func (p *Pool) Allow(ctx context.Context, namespace string) (context.Context, func()) {
	a := &Allowance{pool: p, namespace: namespace}
	return context.WithValue(ctx, allowanceKey{}, a), func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.pool = nil
		p.running.Release(namespace, a.spent)
	}
}

// reserveBytes counts bytes against the namespace, and against the total unless the collection is small.
func (p *Pool) reserveBytes(namespace string, bytes int, isSmall bool) error {
	maxTotal := Scaled(maxOfAll)
	if isSmall {
		maxTotal = quota.Unlimited
	}
	err := p.running.Take(namespace, bytes, Scaled(maxOfNamespace), maxTotal)
	switch {
	case errors.Is(err, quota.ErrNamespace):
		return errNamespace
	case err != nil:
		return errAll
	}
	return nil
}
