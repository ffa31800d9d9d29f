// Package resolve finds an ACM soon after its name resolves again.
//
// A headless Service without a ready Pod has no name. After such a lookup, or a failed one, gRPC's DNS resolver backs off for up to
// two minutes, and ignores ResolveNow meanwhile (dnsResolver.watcher in grpc-go's internal/resolver/dns). No option changes that.
// But a new resolver looks up at once, so this package replaces one that has failed.
package resolve

import (
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/resolver/dns"
	"k8s.io/utils/clock"
)

// Interval is the pause between two lookups of a name, also after a failure.
const Interval = time.Second

// Replicas that are replaced one after another are all gone before gRPC would look their names up again by itself. The interval
// must be set before the first connection.
func init() { dns.SetMinResolutionInterval(Interval) }

// WithoutBackoff applies to targets with the scheme dns, and to those without a scheme.
func WithoutBackoff(c clock.Clock) grpc.DialOption {
	return grpc.WithResolvers(builder{resolver.Get("dns"), c})
}

type builder struct {
	resolver.Builder
	clock clock.Clock
}

// Build starts gRPC's resolver, and the goroutine that replaces it after a failure.
func (b builder) Build(target resolver.Target, conn resolver.ClientConn, o resolver.BuildOptions) (resolver.Resolver, error) {
	r := &restartingResolver{ClientConn: conn, failed: make(chan struct{}, 1), again: make(chan struct{}, 1), closed: make(chan struct{})}
	build := func() (resolver.Resolver, error) { return b.Builder.Build(target, r, o) }
	first, err := build()
	if err != nil {
		return nil, err
	}
	r.running.Go(func() { r.run(first, build, b.clock) })
	return r, nil
}

// restartingResolver stands between the connection and gRPC's resolver, and replaces that resolver after each failure.
type restartingResolver struct {
	resolver.ClientConn
	failed, again, closed chan struct{}
	running               sync.WaitGroup
}

func (r *restartingResolver) run(current resolver.Resolver, build func() (resolver.Resolver, error), c clock.Clock) {
	defer func() { current.Close() }()
	for {
		select {
		case <-r.closed:
			return
		case <-r.again:
			current.ResolveNow(resolver.ResolveNowOptions{})
		case <-r.failed:
			current.Close()
			select {
			case <-r.closed:
				return
			case <-c.After(Interval):
			}
			next, err := build()
			if err != nil {
				r.ReportError(err)
			} else {
				current = next
			}
		}
	}
}

// UpdateState passes addresses on. A name that does not exist comes as no addresses, which the balancer refuses.
func (r *restartingResolver) UpdateState(s resolver.State) error {
	err := r.ClientConn.UpdateState(s)
	if err != nil {
		trySend(r.failed)
	}
	return err
}

// ReportError passes on a lookup that got no answer.
func (r *restartingResolver) ReportError(err error) {
	r.ClientConn.ReportError(err)
	trySend(r.failed)
}

// ResolveNow asks for another lookup.
func (r *restartingResolver) ResolveNow(resolver.ResolveNowOptions) { trySend(r.again) }

// Close ends all lookups.
func (r *restartingResolver) Close() {
	close(r.closed)
	r.running.Wait()
}

func trySend(to chan<- struct{}) {
	select {
	case to <- struct{}{}:
	default:
	}
}
