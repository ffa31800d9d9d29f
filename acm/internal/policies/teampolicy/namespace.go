package teampolicy

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"golang.org/x/time/rate"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/sandboxed"
	"assent.dev/assent/acm/internal/process/await"
)

const (
	// A namespace's loads may take loadBurst at once, and loadShare of a CPU in the long run.
	loadBurst = 30 * time.Second
	loadShare = 0.05
	// readsPerSecond and readBurst bound what the ACM asks the API server for one namespace's Secrets and Services.
	readsPerSecond, readBurst = 10, 200
	// readFresh is how long such a reading is used, and readTimeout how long one may take.
	readFresh, readTimeout = 2 * time.Second, time.Second
	// sweepEvery is how long an unused reading stays in memory.
	sweepEvery   = time.Minute
	maxDownloads = 8
)

// namespace is one team's share of the ACM. Its Policies wait for each other, and not for those of other teams.
type namespace struct {
	registry *Registry
	name     string
	// policies and used belong to the registry's lock.
	policies map[string]*worker
	used     time.Time
	// Each holds a token while one Policy is put in force, one is checked at apply, one download runs, or the gate does.
	loading, checking, downloading, compiling chan struct{}
	// latest has passed the gate, and belongs to compiling. What is checked at apply is loaded next.
	latest *bundle.Loaded

	mu         sync.Mutex
	readings   map[string]reading
	logins     map[asker]logins
	transports map[asker]*transports
}

type reading struct {
	value any
	err   error
	at    time.Time
}

func (r *Registry) namespace(name string) *namespace {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.namespaceLocked(name)
}

func (r *Registry) namespaceLocked(name string) *namespace {
	if r.namespaces[name] == nil {
		r.namespaces[name] = &namespace{
			registry: r, name: name, policies: map[string]*worker{}, readings: map[string]reading{}, logins: map[asker]logins{},
			transports: map[asker]*transports{},
			loading:    make(chan struct{}, 1), checking: make(chan struct{}, 1), downloading: make(chan struct{}, 1), compiling: make(chan struct{}, 1),
		}
	}
	r.namespaces[name].used = r.o.Clock.Now()
	return r.namespaces[name]
}

// cpu counts the milliseconds of the namespace's loads.
func (n *namespace) cpu() *rate.Limiter {
	return n.registry.loadCPU.Of(n.name, n.registry.o.Clock.Now(), loadShare*1000, int(loadBurst.Milliseconds()))
}

// reads counts what the API server is asked for the namespace.
func (n *namespace) reads() *rate.Limiter {
	return n.registry.reads.Of(n.name, n.registry.o.Clock.Now(), readsPerSecond, readBurst)
}

// keepSweeping forgets Secrets that are no longer read, and namespaces without a Policy.
func (r *Registry) keepSweeping(ctx context.Context) {
	for await.Sleep(ctx, r.o.Clock, sweepEvery) {
		r.mu.Lock()
		maps.DeleteFunc(r.namespaces, func(_ string, n *namespace) bool {
			n.mu.Lock()
			defer n.mu.Unlock()
			maps.DeleteFunc(n.readings, func(_ string, read reading) bool { return r.o.Clock.Since(read.at) > sweepEvery })
			maps.DeleteFunc(n.logins, func(_ asker, l logins) bool { return r.o.Clock.Since(l.used) > loginsLast })
			maps.DeleteFunc(n.transports, func(_ asker, t *transports) bool { return r.o.Clock.Since(t.used) > loginsLast })
			return len(n.policies) == 0 && len(n.loading)+len(n.checking) == 0 && r.o.Clock.Since(n.used) > time.Hour
		})
		r.mu.Unlock()
	}
}

// holding runs work with the token.
func holding[T any](ctx context.Context, token chan struct{}, work func() (T, error)) (none T, _ error) {
	if !await.Token(ctx, token) {
		return none, ctx.Err()
	}
	defer func() { <-token }()
	return work()
}

// load takes a content through the gate, once the namespace's earlier loads are paid for. Last may be nil.
func (n *namespace) load(ctx context.Context, c *bundle.Content, last *bundle.Loaded) (*bundle.Loaded, error) {
	if last != nil && last.Content.Digest == c.Digest {
		return last, nil
	}
	return holding(ctx, n.compiling, func() (loaded *bundle.Loaded, err error) {
		if n.latest != nil && n.latest.Content.Digest == c.Digest {
			return n.latest, nil
		}
		o := n.registry.o
		if debt := -n.cpu().TokensAt(o.Clock.Now()); debt > 0 && !await.Sleep(ctx, o.Clock, time.Duration(debt/loadShare)*time.Millisecond) {
			return nil, ctx.Err()
		}
		began, took := o.Clock.Now(), time.Duration(0)
		if c.OnlyThresholds() {
			loaded, _, err = o.Gate.Load(ctx, c)
			took = o.Clock.Since(began)
		} else {
			loaded, took, err = sandboxed.Load(ctx, n.name, c, o.Budget)
		}
		n.cpu().ReserveN(o.Clock.Now(), int(min(took, loadBurst).Milliseconds()))
		if err == nil {
			n.latest = loaded
		}
		return loaded, cmp.Or(ctx.Err(), err)
	})
}

var errTooManyReads = errors.New("the Policies of this namespace name more Secrets and Services than the ACM reads in a second; name fewer")

// read asks the API server unless the last answer is younger than fresh. While it cannot be asked, the last answer stays.
func read[T any](ctx context.Context, n *namespace, key string, fresh time.Duration, get func(context.Context) (T, error)) (T, error) {
	now := n.registry.o.Clock.Now()
	n.mu.Lock()
	last, known := n.readings[key]
	n.mu.Unlock()
	value, _ := last.value.(T)
	switch {
	case known && now.Sub(last.at) < fresh && (last.err == nil || now.Sub(last.at) < readFresh):
		return value, last.err
	case n.reads().AllowN(now, 1):
	case known:
		return value, last.err
	default:
		return value, errTooManyReads
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), readTimeout)
	defer cancel()
	if got, err := get(ctx); err == nil || !known || last.err != nil || definite(err) {
		value, last = got, reading{value: got, err: err}
	}
	last.at = now
	n.mu.Lock()
	defer n.mu.Unlock()
	n.readings[key] = last
	return value, last.err
}

// definite says whether an error is an answer, and no outage.
func definite(err error) bool {
	return apierrors.IsNotFound(err) || apierrors.IsForbidden(err) || isMistake(err)
}

// isMistake says whether the team has to change something.
func isMistake(err error) bool { return errors.As(err, new(bundle.Problems)) }
