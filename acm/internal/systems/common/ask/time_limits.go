package ask

import (
	"context"
	"net"
	"net/http/httptrace"
	"sync"
	"time"
)

// NoConnection ends the Failure of a request under Patiently whose packets get no reply at all, as behind a firewall.
const NoConnection = "takes no connection"

type patienceKey struct{}

// patience is the time limit that all requests under Patiently share.
type patience struct {
	length time.Duration
	end    time.Time
}

// Patiently gives all requests with the returned context one shared time limit, so a pod that hangs costs that time only once.
// It is for requests whose answers people read, and on which no decision waits. Those log in each time, and a busy server can need
// more than Timeout to check a password.
func Patiently(ctx context.Context, length time.Duration) context.Context {
	return context.WithValue(ctx, patienceKey{}, patience{length, time.Now().Add(length)}) //nolint:forbidigo // contexts run on the real clock
}

type timeoutKey struct{}

// WithTimeout applies a collector's timeout_seconds to its requests; 0 keeps the default. It does not extend Patiently, whose caller has
// a deadline of its own.
func WithTimeout(ctx context.Context, timeout time.Duration) context.Context {
	_, patient := ctx.Value(patienceKey{}).(patience)
	if patient || timeout == 0 {
		return ctx
	}
	return context.WithValue(ctx, timeoutKey{}, timeout)
}

// TimeLimit returns the usual limit of a request, or the collector's timeout if that is longer.
func TimeLimit(ctx context.Context, usual time.Duration) time.Duration {
	timeout, _ := ctx.Value(timeoutKey{}).(time.Duration)
	return max(usual, timeout)
}

// Within returns a context with a time limit for other work of a collection, such as a mapping.
// The limit is the longest of least, the collector's timeout, and the time that is left under Patiently.
func Within(ctx context.Context, least time.Duration) (context.Context, context.CancelFunc) {
	p, _ := ctx.Value(patienceKey{}).(patience)
	return context.WithTimeout(ctx, max(TimeLimit(ctx, least), time.Until(p.end))) //nolint:forbidigo // as above
}

// withRequestTimeout limits the requests to one pod. After a time-out, timeoutText returns the text for Answer.Failure.
func withRequestTimeout(ctx context.Context) (_ context.Context, _ context.CancelFunc, timeoutText func() string) {
	p, patient := ctx.Value(patienceKey{}).(patience)
	if !patient {
		limit := TimeLimit(ctx, Timeout)
		ctx, cancel := context.WithTimeout(ctx, limit)
		return ctx, cancel, func() string { return timedOutPrefix + limit.String() }
	}
	d := &dialLog{replied: map[string]bool{}}
	// Every net.Dialer calls these two, whatever the protocol.
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		ConnectStart: func(_, address string) { d.recordDial(address, false) },
		ConnectDone: func(_, address string, err error) {
			d.recordDial(address, err == nil || IsConnectionRefused(err))
		},
	})
	ctx, cancel := context.WithTimeout(ctx, max(Timeout, time.Until(p.end))) //nolint:forbidigo // as above
	return ctx, cancel, func() string { return timedOutPrefix + p.length.String() + d.describeUnreplied() }
}

// WithDialTrace copies the trace of a request's context to a dial's context, so that the dial is recorded for that request.
// It is for a library that dials with a context of its own.
func WithDialTrace(dial, request context.Context) context.Context {
	trace := httptrace.ContextClientTrace(request)
	if trace != nil && httptrace.ContextClientTrace(dial) == nil {
		return httptrace.WithClientTrace(dial, trace)
	}
	return dial
}

// dialLog records the addresses that were dialed for one pod, and whether each has ever replied.
type dialLog struct {
	mu      sync.Mutex
	replied map[string]bool
}

func (d *dialLog) recordDial(address string, replied bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.replied[address] = d.replied[address] || replied
}

// describeUnreplied returns a suffix for Answer.Failure that names a port that has never replied, or "" if there is none.
func (d *dialLog) describeUnreplied() (text string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for address, replied := range d.replied {
		if _, port, err := net.SplitHostPort(address); err == nil && !replied {
			text = max(text, ": port "+port+" "+NoConnection) // max makes the choice independent of the map's order
		}
	}
	return text
}
