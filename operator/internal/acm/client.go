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

// maxReplicaRetries is how many other replicas are tried within one request's deadline, after one that does not decide or is shutting down.
// Asking twice is safe, since only one answer is used.
const maxReplicaRetries = 2

// Options of a Client.
type Options struct {
	// Cluster is the name by which this cluster is known to the ACMs.
	Cluster     string
	Connections Connections
	// Timeout of one request.
	Timeout time.Duration
	Clock   clock.WithTicker
	Metrics *metrics.Metrics
}

// Client sends Evaluate requests to the ACMs, and watches their notifications. Create it with New.
type Client struct {
	o       Options
	ctx     context.Context
	changed chan event.TypedGenericEvent[types.NamespacedName]

	mu           sync.Mutex
	applications map[types.NamespacedName]*applicationState
}

// applicationState is the state of one application's request and of its stream of notifications.
type applicationState struct {
	// pending is the request under way. Answers to any other are dropped.
	pending *acmrequest.Question
	cancel  context.CancelFunc
	answer  *acmrequest.Answer
	// unreachable is true if the last request reached no ACM. Any notification is then a reason to retry.
	unreachable bool

	// followed is what the stream of notifications is about, and unfollow closes that stream. notified is true from a notification that
	// calls for a new request until Notified has returned it.
	followed watchTarget
	unfollow context.CancelFunc
	notified bool
	// stateWanted is true if a preview in the ACM waits for a request with the application's state.
	stateWanted bool
	// policyStatus is the last one from the stream. hasPolicyStatus is true until PolicyStatus has returned it.
	policyStatus    acmrequest.PolicyStatus
	hasPolicyStatus bool
}

type watchTarget struct{ policy, acm string }

// New returns a client that works until ctx ends.
func New(ctx context.Context, o Options) *Client {
	return &Client{
		o: o, ctx: ctx, changed: make(chan event.TypedGenericEvent[types.NamespacedName]),
		applications: map[types.NamespacedName]*applicationState{},
	}
}

// Changed returns a channel with the applications for which Answer, Notified or PolicyStatus has something new.
func (c *Client) Changed() <-chan event.TypedGenericEvent[types.NamespacedName] { return c.changed }

// Ask sends a request and returns at once. It cancels the application's previous request.
func (c *Client) Ask(q acmrequest.Question) {
	ctx, cancel := context.WithCancel(c.ctx)
	c.mu.Lock()
	a := c.ensureApplication(q.Application)
	if a.cancel != nil {
		a.cancel()
	}
	a.pending = &q
	a.cancel = cancel
	a.answer = nil
	c.mu.Unlock()
	go c.runRequest(ctx, q)
}

// Answer returns the result of the application's last request, and clears it.
func (c *Client) Answer(name types.NamespacedName) (acmrequest.Answer, bool) {
	var taken *acmrequest.Answer
	c.ifKnown(name, func(a *applicationState) {
		taken = a.answer
		a.answer = nil
	})
	return ptr.Deref(taken, acmrequest.Answer{}), taken != nil
}

// ifKnown calls visit with the lock held, unless the application is unknown.
func (c *Client) ifKnown(name types.NamespacedName, visit func(*applicationState)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if a := c.applications[name]; a != nil {
		visit(a)
	}
}

// ensureApplication returns the application's state, and creates it if it is missing. The lock must be held.
func (c *Client) ensureApplication(name types.NamespacedName) *applicationState {
	a := c.applications[name]
	if a == nil {
		a = &applicationState{}
		c.applications[name] = a
	}
	return a
}

// runRequest makes one request within the timeout, and delivers its result unless ctx is canceled.
func (c *Client) runRequest(ctx context.Context, q acmrequest.Question) {
	began := c.o.Clock.Now()
	result := make(chan acmrequest.Answer, 1)
	// The context's deadline is passed on to the ACM.
	call, cancel := context.WithTimeout(ctx, c.o.Timeout)
	defer cancel()
	timeout := c.o.Clock.NewTimer(c.o.Timeout)
	defer timeout.Stop()
	go func() { result <- c.callEvaluate(call, q) }()
	var answer acmrequest.Answer
	select {
	case <-ctx.Done():
		return
	case answer = <-result:
	case <-timeout.C():
		answer = c.timeoutAnswer(q)
	}
	answer.ArrivedAt = c.o.Clock.Now()
	c.recordRequestMetric(q.ACM, answer.Failure, c.o.Clock.Since(began))
	c.storeAnswer(q, answer)
}

func (c *Client) recordRequestMetric(acm, failure string, took time.Duration) {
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

// callEvaluate asks one ACM, and its other replicas when the first does not decide for this application or goes away.
func (c *Client) callEvaluate(ctx context.Context, q acmrequest.Question) acmrequest.Answer {
	conn := c.o.Connections[q.ACM]
	if conn == nil {
		return failureAnswer(q, acmrequest.CodeUnavailable, fmt.Sprintf("spec.acm: no ACM %q is configured; the operator knows %s", q.ACM, c.quotedACMNames()))
	}
	client := acmv1.NewClusterManagerServiceClient(conn)
	request := Encode(c.o.Cluster, q)
	ctx = c.routeToReplica(ctx, q.Application)
	for try := 1; ; try++ {
		response, err := client.Evaluate(ctx, request)
		if status.Code(err) == codes.Unavailable && try <= maxReplicaRetries {
			continue
		}
		if err != nil {
			return c.failedCall(q, err)
		}
		answer := Decode(response, q)
		if try > maxReplicaRetries || !answer.NotDeciding() {
			return answer
		}
	}
}

func (c *Client) quotedACMNames() string {
	var names []string
	for _, name := range slices.Sorted(maps.Keys(c.o.Connections)) {
		names = append(names, strconv.Quote(name))
	}
	return strings.Join(names, ", ")
}

// failureAnswer returns the answer for a failed request. It cuts the message, which may quote an ACM and becomes the reason of every waiting
// pod.
func failureAnswer(q acmrequest.Question, code, message string) acmrequest.Answer {
	return acmrequest.Answer{Session: q.Session, Number: q.Number, Failure: code, Message: acmv1.CutText(message, acmv1.MaxReasonMessage)}
}

func (c *Client) timeoutAnswer(q acmrequest.Question) acmrequest.Answer {
	return failureAnswer(q, acmrequest.CodeTimeout, fmt.Sprintf("ACM %q did not answer within %s; the operator keeps retrying", q.ACM, c.o.Timeout))
}

func (c *Client) failedCall(q acmrequest.Question, err error) acmrequest.Answer {
	s := status.Convert(err)
	switch s.Code() {
	case codes.DeadlineExceeded:
		return c.timeoutAnswer(q)
	case codes.ResourceExhausted:
		return failureAnswer(q, acmrequest.CodeRefused, fmt.Sprintf("request or answer is larger than the operator or ACM %q takes; raise the limit of "+
			"that ACM, or make the application smaller: %s", q.ACM, s.Message()))
	case codes.PermissionDenied, codes.Unauthenticated:
		return failureAnswer(q, acmrequest.CodeRefused, fmt.Sprintf("ACM %q does not answer this operator: %s", q.ACM, s.Message()))
	case codes.InvalidArgument, codes.Unimplemented, codes.OutOfRange:
		return failureAnswer(q, acmrequest.CodeMalformed, fmt.Sprintf("ACM %q refuses the request (%s): %s", q.ACM, s.Code(), s.Message()))
	}
	return failureAnswer(q, acmrequest.CodeUnavailable, fmt.Sprintf("ACM %q cannot be reached, so nothing is disrupted until it can: %s", q.ACM, describeCallError(s)))
}

// describeCallError returns the cause of a failed call, without the prefixes of gRPC's layers.
func describeCallError(s *status.Status) string {
	text := s.Message()
	for _, layer := range []string{"connection error: desc = ", "transport: Error while dialing: "} {
		if _, inner, found := strings.CutLast(text, layer); found {
			text = inner
		}
	}
	text = fmt.Sprintf("%s (%s)", strings.Trim(text, `"`), s.Code())
	if transport.WantsTLS(text) {
		text += "; it seems to want TLS: --acm-tls-cert, --acm-tls-key and --acm-tls-ca"
	}
	return text
}

// storeAnswer stores the answer for Answer to return, unless a newer request has been sent. The planner decides whether it is still valid.
func (c *Client) storeAnswer(q acmrequest.Question, answer acmrequest.Answer) {
	c.ifKnown(q.Application, func(a *applicationState) {
		if a.pending == nil || a.pending.Session != q.Session || a.pending.Number != q.Number {
			return
		}
		a.cancel()
		a.pending = nil
		a.cancel = nil
		a.answer = &answer
		a.unreachable = answer.Failure == acmrequest.CodeUnavailable
		c.signalChange(q.Application)
	})
}

// signalChange sends the application to Changed. It never blocks, so it may be called with the lock held.
func (c *Client) signalChange(application types.NamespacedName) {
	go func() {
		select {
		case c.changed <- event.TypedGenericEvent[types.NamespacedName]{Object: application}:
		case <-c.ctx.Done():
		}
	}()
}
