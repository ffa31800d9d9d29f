package ask

import (
	"context"
	"net"
	"net/http/httptrace"
	"sync"
	"time"
)

// NoConnection ends the Failure of a patient question whose packets get no reply at all, as behind a firewall.
const NoConnection = "takes no connection"

type patienceKey struct{}

type patience struct {
	length time.Duration
	end    time.Time
}

// Patiently is for questions whose answers people read, and on which no decision waits. They log in each time, and a busy server can need
// more than Timeout to check a password. All questions share the time, so a pod that hangs costs it once.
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

// Within bounds other work of a collection, such as a mapping, and is as patient as its questions.
func Within(ctx context.Context, least time.Duration) (context.Context, context.CancelFunc) {
	p, _ := ctx.Value(patienceKey{}).(patience)
	return context.WithTimeout(ctx, max(TimeLimit(ctx, least), time.Until(p.end))) //nolint:forbidigo // as above
}

// limited bounds one question. The function words its time-out.
func limited(ctx context.Context) (_ context.Context, _ context.CancelFunc, late func() string) {
	p, patient := ctx.Value(patienceKey{}).(patience)
	if !patient {
		limit := TimeLimit(ctx, Timeout)
		ctx, cancel := context.WithTimeout(ctx, limit)
		return ctx, cancel, func() string { return timedOut + limit.String() }
	}
	d := &dials{replied: map[string]bool{}}
	// Every net.Dialer calls these two, whatever the protocol.
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		ConnectStart: func(_, address string) { d.note(address, false) },
		ConnectDone: func(_, address string, err error) {
			d.note(address, err == nil || IsConnectionRefused(err))
		},
	})
	ctx, cancel := context.WithTimeout(ctx, max(Timeout, time.Until(p.end))) //nolint:forbidigo // as above
	return ctx, cancel, func() string { return timedOut + p.length.String() + d.unreplied() }
}

// Dialing is for a library that dials with a context of its own: the dial then counts for the question.
func Dialing(dial, question context.Context) context.Context {
	if trace := httptrace.ContextClientTrace(question); trace != nil && httptrace.ContextClientTrace(dial) == nil {
		return httptrace.WithClientTrace(dial, trace)
	}
	return dial
}

// dials are those of one question, by address.
type dials struct {
	mu      sync.Mutex
	replied map[string]bool
}

func (d *dials) note(address string, replied bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.replied[address] = d.replied[address] || replied
}

// unreplied names a port that was dialed in vain; empty when there is none.
func (d *dials) unreplied() (text string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for address, replied := range d.replied {
		if _, port, err := net.SplitHostPort(address); err == nil && !replied {
			text = max(text, ": port "+port+" "+NoConnection) // always the same one
		}
	}
	return text
}
