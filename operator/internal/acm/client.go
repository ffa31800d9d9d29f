package acm

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/clock"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/event"

	"assent.dev/assent/operator/internal/metrics"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/proto/acm/transport"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// replicas is how many times another replica is tried within one question's deadline, after one that does not decide or
// is just going. Asking twice is safe, since only one answer is taken.
const replicas = 2

// Options of a Client.
type Options struct {
	// Cluster is the name by which this cluster is known to the ACMs.
	Cluster     string
	Connections Connections
	// Timeout of one question.
	Timeout time.Duration
	Clock   clock.WithTicker
	Metrics *metrics.Metrics
}

// Client asks. Make it with New; it works until its context ends.
type Client struct {
	o       Options
	ctx     context.Context
	changed chan event.TypedGenericEvent[types.NamespacedName]

	mu           sync.Mutex
	applications map[types.NamespacedName]*application
}

// application is what is known of one application's question.
type application struct {
	// pending question; answers to any other are dropped.
	pending *acmrequest.Question
	cancel  context.CancelFunc
	answer  *acmrequest.Answer
	// unreachable: the last question found no ACM, so any sign of one is a reason to ask again.
	unreachable bool

	followed follow
	unfollow context.CancelFunc
	notified bool
	// stateWanted: a preview waits for a request.
	stateWanted bool
	// policyStatus is what the stream last said of the policy; told is set until somebody takes it.
	policyStatus acmrequest.PolicyStatus
	told         bool
}

type follow struct{ policy, acm string }

// New makes a client that works until ctx ends.
func New(ctx context.Context, o Options) *Client {
	return &Client{
		o: o, ctx: ctx, changed: make(chan event.TypedGenericEvent[types.NamespacedName]),
		applications: map[types.NamespacedName]*application{},
	}
}

// Changed names applications for which Answer, Notified or PolicyStatus has something.
func (c *Client) Changed() <-chan event.TypedGenericEvent[types.NamespacedName] { return c.changed }

// Ask sends a question and returns at once.
func (c *Client) Ask(q acmrequest.Question) {
	ctx, cancel := context.WithCancel(c.ctx)
	c.mu.Lock()
	a := c.application(q.Application)
	if a.cancel != nil {
		a.cancel()
	}
	a.pending, a.cancel, a.answer = &q, cancel, nil
	c.mu.Unlock()
	go c.ask(ctx, q)
}

// Answer takes the end of the last question, once.
func (c *Client) Answer(name types.NamespacedName) (acmrequest.Answer, bool) {
	var taken *acmrequest.Answer
	c.ifKnown(name, func(a *application) { taken, a.answer = a.answer, nil })
	return ptr.Deref(taken, acmrequest.Answer{}), taken != nil
}

// ifKnown calls visit with the lock held, unless the application is unknown.
func (c *Client) ifKnown(name types.NamespacedName, visit func(*application)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if a := c.applications[name]; a != nil {
		visit(a)
	}
}

// application must be called with the lock held.
func (c *Client) application(name types.NamespacedName) *application {
	a := c.applications[name]
	if a == nil {
		a = &application{}
		c.applications[name] = a
	}
	return a
}

func (c *Client) ask(ctx context.Context, q acmrequest.Question) {
	began := c.o.Clock.Now()
	result := make(chan acmrequest.Answer, 1)
	// The ACM is told how long it has.
	call, cancel := context.WithTimeout(ctx, c.o.Timeout)
	defer cancel()
	timeout := c.o.Clock.NewTimer(c.o.Timeout)
	defer timeout.Stop()
	go func() { result <- c.call(call, q) }()
	var answer acmrequest.Answer
	select {
	case <-ctx.Done():
		return
	case answer = <-result:
	case <-timeout.C():
		answer = c.late(q)
	}
	answer.ArrivedAt = c.o.Clock.Now()
	c.measure(q.ACM, answer.Failure, c.o.Clock.Since(began))
	c.deliver(q, answer)
}

func (c *Client) measure(acm, failure string, took time.Duration) {
	outcome := "answered"
	switch failure {
	case "":
	case acmrequest.CodeTimeout:
		outcome = "timeout"
	case acmrequest.CodeUnavailable:
		outcome = "unavailable"
	case acmrequest.CodeRefused:
		outcome = "refused"
	default:
		outcome = "malformed"
	}
	c.o.Metrics.Request(acm, outcome, took.Seconds())
}

// call asks one ACM, and its other replicas when the first does not decide for this application or goes away.
func (c *Client) call(ctx context.Context, q acmrequest.Question) acmrequest.Answer {
	conn := c.o.Connections[q.ACM]
	if conn == nil {
		return failed(q, acmrequest.CodeUnavailable, fmt.Sprintf("spec.acm: no ACM %q is configured; the operator knows %s", q.ACM, c.names()))
	}
	client, request := acmv1.NewClusterManagerServiceClient(conn), Encode(c.o.Cluster, q)
	ctx = c.route(ctx, q.Application)
	for try := 1; ; try++ {
		response, err := client.Evaluate(ctx, request)
		if status.Code(err) == codes.Unavailable && try <= replicas {
			continue
		}
		if err != nil {
			return c.failedCall(q, err)
		}
		answer := Decode(response, q)
		if try > replicas || !answer.NotDeciding() {
			return answer
		}
	}
}

func (c *Client) names() string {
	var names []string
	for _, name := range slices.Sorted(maps.Keys(c.o.Connections)) {
		names = append(names, strconv.Quote(name))
	}
	return strings.Join(names, ", ")
}

// failed cuts the message, which may quote an ACM and becomes the reason of every pod that waits.
func failed(q acmrequest.Question, code, message string) acmrequest.Answer {
	return acmrequest.Answer{Session: q.Session, Number: q.Number, Failure: code, Message: acmv1.CutText(message, acmv1.MaxReasonMessage)}
}

func (c *Client) late(q acmrequest.Question) acmrequest.Answer {
	return failed(q, acmrequest.CodeTimeout, fmt.Sprintf("ACM %q did not answer within %s; asked again until it does", q.ACM, c.o.Timeout))
}

func (c *Client) failedCall(q acmrequest.Question, err error) acmrequest.Answer {
	s := status.Convert(err)
	switch s.Code() {
	case codes.DeadlineExceeded:
		return c.late(q)
	case codes.ResourceExhausted:
		return failed(q, acmrequest.CodeRefused, fmt.Sprintf("request or answer is larger than the operator or ACM %q takes; raise the limit of "+
			"that ACM, or make the application smaller: %s", q.ACM, s.Message()))
	case codes.PermissionDenied, codes.Unauthenticated:
		return failed(q, acmrequest.CodeRefused, fmt.Sprintf("ACM %q does not answer this operator: %s", q.ACM, s.Message()))
	case codes.InvalidArgument, codes.Unimplemented, codes.OutOfRange:
		return failed(q, acmrequest.CodeMalformed, fmt.Sprintf("ACM %q refuses the request (%s): %s", q.ACM, s.Code(), s.Message()))
	}
	return failed(q, acmrequest.CodeUnavailable, fmt.Sprintf("ACM %q cannot be reached, so nothing is disrupted until it can: %s", q.ACM, plain(s)))
}

// plain is what went wrong without the layers through which it was passed on.
func plain(s *status.Status) string {
	text := s.Message()
	for _, layer := range []string{"connection error: desc = ", "transport: Error while dialing: "} {
		if i := strings.LastIndex(text, layer); i >= 0 {
			text = text[i+len(layer):]
		}
	}
	text = fmt.Sprintf("%s (%s)", strings.Trim(text, `"`), s.Code())
	if transport.WantsTLS(text) {
		text += "; it seems to want TLS: --acm-tls-cert, --acm-tls-key and --acm-tls-ca"
	}
	return text
}

// deliver keeps an answer for whoever asked, unless a newer question has been asked. What the answer is worth
// is for the planner to say.
func (c *Client) deliver(q acmrequest.Question, answer acmrequest.Answer) {
	c.ifKnown(q.Application, func(a *application) {
		if a.pending == nil || a.pending.Session != q.Session || a.pending.Number != q.Number {
			return
		}
		a.cancel()
		a.pending, a.cancel, a.answer = nil, nil, &answer
		a.unreachable = answer.Failure == acmrequest.CodeUnavailable
		c.signal(q.Application)
	})
}

// signal never blocks, so it may be called with the lock held.
func (c *Client) signal(application types.NamespacedName) {
	go func() {
		select {
		case c.changed <- event.TypedGenericEvent[types.NamespacedName]{Object: application}:
		case <-c.ctx.Done():
		}
	}()
}
