package quota

import (
	"errors"
	"math"
	"sync"
)

// Unlimited is a limit that is never reached.
const Unlimited = math.MaxInt

// The errors of Take say which limit was reached.
var (
	ErrNamespace = errors.New("the namespace has used up its quota")
	ErrTotal     = errors.New("all namespaces together have used up the quota")
)

// Usage counts what each namespace holds at present, such as bytes or requests in flight. It refuses and never waits, so no
// namespace waits for another.
type Usage struct {
	mu          sync.Mutex
	byNamespace map[string]int
	total       int
}

// Take adds n, which may be negative, unless the sum would exceed a limit.
func (u *Usage) Take(namespace string, n, maxOfNamespace, maxTotal int) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	switch {
	case u.byNamespace[namespace]+n > maxOfNamespace:
		return ErrNamespace
	case u.total+n > maxTotal:
		return ErrTotal
	}
	if u.byNamespace == nil {
		u.byNamespace = map[string]int{}
	}
	u.total += n
	u.byNamespace[namespace] += n
	if u.byNamespace[namespace] == 0 {
		delete(u.byNamespace, namespace)
	}
	return nil
}

// Release gives back what Take has added.
func (u *Usage) Release(namespace string, n int) {
	_ = u.Take(namespace, -n, Unlimited, Unlimited) //nolint:errcheck // there is no limit to exceed
}
