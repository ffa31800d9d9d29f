// Package ask queries all pods of an application in parallel. Each pod has its own time-out, so no pod
// delays another.
package ask

import (
	"cmp"
	"context"
	"errors"
	"net"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/process/recovery"
	"assent.dev/assent/acm/internal/systems/common/bound"
)

// Timeout is the time limit for all requests to one pod in one collection, unless WithTimeout allows more.
const Timeout = time.Second

// MaxTimeout bounds timeout_seconds. Every step waits for a new collection, and one pod that hangs makes the collection take this long.
const MaxTimeout = 10 * time.Second

// timedOutPrefix begins the Failure of a pod that has not answered in time.
const timedOutPrefix = "no answer within "

// NotRun is the value of Refused for a pod that has no process.
const NotRun = "Kubernetes does not run the pod"

// NotListening is the value of Refused for a closed port of a pod that is not Ready. For a Ready pod it begins the Failure.
const NotListening = "nothing listens at the pod's address"

// Answer is the result of asking one pod.
type Answer[T any] struct {
	// Value is nil when there was no answer.
	Value *T
	// Refused is set when Kubernetes and the network agree that the member does not serve. Its process may still run.
	Refused string
	// Failure is any other reason for a missing answer. Nothing is known of the process then.
	Failure string
}

// FillUnanswered fills in the member of a pod that gave no answer. With Refused the member is unhealthy, and otherwise its health
// is unknown. The given fields are unknown in both cases.
func (a Answer[T]) FillUnanswered(m *facts.Member, fields ...string) {
	m.SetUnknown(cmp.Or(a.Refused, a.Failure), fields...)
	if a.Refused == "" {
		m.SetUnknown(a.Failure, "healthy", "caught_up")
		if facts.NamesDiskError(a.Failure) {
			m.DiskError = a.Failure
		}
		return
	}
	m.Healthy = new(false)
	m.CaughtUp = new(false)
}

// EndedInError reports whether the query failed with an error. A time-out and a closed port do not count: they indicate a member that hangs.
func (a Answer[T]) EndedInError() bool {
	return a.Failure != "" && !strings.HasPrefix(a.Failure, timedOutPrefix) && !strings.HasPrefix(a.Failure, NotListening)
}

// Pods calls query for every running pod, and returns an Answer for every pod, by name. Each call ends after Timeout, unless WithTimeout
// or Patiently allows more. A call that returns neither a value nor an error is a Failure. If a call panics, so does Pods.
func Pods[T any](ctx context.Context, s *facts.Snapshot, query func(ctx context.Context, p *facts.Pod) (*T, error)) map[string]Answer[T] {
	answers := map[string]Answer[T]{}
	var mu sync.Mutex
	var asked recovery.Group
	for name, p := range s.Pods().All() {
		if p.Missing() || p.Phase != "Running" || p.IP == "" {
			mu.Lock()
			answers[name] = Answer[T]{Refused: NotRun}
			mu.Unlock()
			continue
		}
		asked.Go(func() {
			ctx, cancel, timeoutText := withRequestTimeout(ctx)
			defer cancel()
			a := Answer[T]{Failure: p.Unasked}
			if p.Unasked == "" {
				value, err := query(ctx, p)
				a = answerOf(p, value, err, timeoutText)
			}
			mu.Lock()
			defer mu.Unlock()
			answers[name] = a
		})
	}
	asked.Wait()
	return answers
}

// answerOf converts the result of querying one pod into an Answer.
func answerOf[T any](p *facts.Pod, value *T, err error, timeoutText func() string) Answer[T] {
	switch {
	case IsConnectionRefused(err):
		return ClosedPort[T](p, dialedPort(err))
	case err != nil && facts.CertificateExpiry(err.Error()) != "": // MongoDB's driver retries, and wraps that error in a time-out
		return Answer[T]{Failure: facts.ExpiredAt + facts.CertificateExpiry(err.Error())}
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded):
		return Answer[T]{Failure: timeoutText()}
	case err != nil:
		return Answer[T]{Failure: bound.Reason(err)}
	case value == nil:
		return Answer[T]{Failure: "no answer"}
	}
	return Answer[T]{Value: value}
}

// TimedOut returns the answer of a pod that has not replied within Timeout.
func TimedOut[T any]() Answer[T] { return Answer[T]{Failure: timedOutPrefix + Timeout.String()} }

// ClosedPort returns the answer of a pod that refuses connections. If the pod is Ready, the ACM may have the wrong port,
// so nothing is known of the member. The port may be empty.
func ClosedPort[T any](p *facts.Pod, port string) Answer[T] {
	switch {
	case !p.Ready:
		return Answer[T]{Refused: NotListening}
	case port == "":
		return Answer[T]{Failure: NotListening}
	}
	return Answer[T]{Failure: NotListening + ", on port " + port}
}

// refusedDial finds the port in Go's error. Some clients keep only the text of that error.
var refusedDial = regexp.MustCompile(`dial tcp\S* \S+:(\d+): `)

// dialedPort returns the port that a refused dial went to, or "" if the error does not name it.
func dialedPort(err error) string {
	if found := refusedDial.FindStringSubmatch(err.Error()); found != nil {
		return found[1]
	}
	return ""
}

// Address returns the pod's IP and port. The port comes from the annotation if that is a number, and otherwise from the argument.
func Address(p *facts.Pod, annotation string, port int) string {
	if n, err := strconv.Atoi(p.Annotations[annotation]); err == nil {
		port = n
	}
	return net.JoinHostPort(p.IP, strconv.Itoa(port))
}

// Listens returns an error unless the address accepts a connection.
func Listens(ctx context.Context, address string) error {
	conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", address)
	if err == nil {
		_ = conn.Close() // nothing was sent
	}
	return err
}

// WhyGone returns NotRun or NotListening if the member counts as unhealthy only because no process runs, and otherwise "".
func WhyGone(m *facts.Member) string {
	for _, why := range m.Unknown {
		if why == NotRun || why == NotListening {
			return why
		}
	}
	return ""
}
