package memory

import (
	"context"
	"fmt"
	"sync"

	"golang.org/x/sync/semaphore"
)

const (
	// mostOfNamespace is for all collections of a namespace that run at once: a team can have any number of applications.
	mostOfNamespace = Most
	// mostOfAll leaves a whole allowance to the others, whatever one namespace takes.
	mostOfAll = 2 * mostOfNamespace
	// small collections fit whatever other namespaces take. Those of most databases are far smaller.
	small = 1 << 20
)

var (
	errNamespace = fmt.Errorf("the replies of this namespace's applications would take more than %d MiB of memory at once", mostOfNamespace>>20)
	errAll       = fmt.Errorf("the replies of all applications would take more than %d MiB of memory at once", mostOfAll>>20)
)

// Replies is the Pool of this process, as the heap is.
var Replies = &Pool{}

// Pool bounds the sum of the collections that run at once. It refuses and never waits, so no team waits for another.
type Pool struct {
	mu     sync.Mutex
	spent  int
	shares map[string]*share
	// kept is the sum of each namespace's Kept.
	kept map[string]int
}

// share is what the running collections of one namespace have. The pool's lock guards it.
type share struct {
	pool           *Pool
	spent, running int
	lent           *semaphore.Weighted
}

// Allow gives a collection of the namespace its Allowance. The function returned gives all back, and must be called once.
func (p *Pool) Allow(ctx context.Context, namespace string) (context.Context, func()) {
	s := p.join(namespace)
	a := &Allowance{lent: s.lent, share: s}
	return context.WithValue(ctx, allowanceKey{}, a), func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.share = nil
		p.leave(namespace, a.spent)
	}
}

func (p *Pool) join(namespace string) *share {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.shares == nil {
		p.shares = map[string]*share{}
	}
	if p.shares[namespace] == nil {
		p.shares[namespace] = &share{pool: p, lent: semaphore.NewWeighted(mostLent)}
	}
	p.shares[namespace].running++
	return p.shares[namespace]
}

func (p *Pool) leave(namespace string, spent int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.shares[namespace]
	p.spent, s.spent, s.running = p.spent-spent, s.spent-spent, s.running-1
	if s.running == 0 {
		delete(p.shares, namespace)
	}
}

func (s *share) take(bytes int, isSmall bool) error {
	s.pool.mu.Lock()
	defer s.pool.mu.Unlock()
	switch {
	case s.spent+bytes > mostOfNamespace:
		return errNamespace
	case s.pool.spent+bytes > mostOfAll && !isSmall:
		return errAll
	}
	s.spent, s.pool.spent = s.spent+bytes, s.pool.spent+bytes
	return nil
}
