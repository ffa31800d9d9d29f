// Package ask puts a question to all pods of an application in parallel. Each pod has its own time-out, so no pod
// delays another.
package ask

import (
	"cmp"
	"context"
	"errors"
	"net"
	"os"
	"strconv"
	"sync"
	"syscall"
	"time"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/process/recovery"
	"assent.dev/assent/acm/internal/systems/common/bound"
)

// Timeout bounds everything that is asked of one pod.
const Timeout = time.Second

// NotRun is the value of Refused for a pod that has no process.
const NotRun = "Kubernetes does not run the pod"

// NotListening is the value of Refused for a closed port.
const NotListening = "nothing listens at the pod's address"

// Answer is the result of asking one pod.
type Answer[T any] struct {
	// Value is nil when there was no answer.
	Value *T
	// Refused is evidence that the process does not run; empty when there is none.
	Refused string
	// Failure is any other reason for a missing answer. Nothing is known of the process then.
	Failure string
}

// Unanswered fills in the member of a pod that gave no answer. A pod that refuses is down; the health of any other pod
// is unknown. The given fields are unknown in both cases.
func (a Answer[T]) Unanswered(m *facts.Member, fields ...string) {
	m.SetUnknown(cmp.Or(a.Refused, a.Failure), fields...)
	if a.Refused == "" {
		m.SetUnknown(a.Failure, "healthy", "caught_up")
		return
	}
	m.Healthy, m.CaughtUp = new(false), new(false)
}

// Pods asks every running pod and returns an Answer for every pod, by name. Each question ends after Timeout, but see Patiently.
// A question that returns neither a value nor an error is a Failure. If a question panics, so does Pods.
func Pods[T any](ctx context.Context, s *facts.Snapshot, question func(ctx context.Context, p *facts.Pod) (*T, error)) map[string]Answer[T] {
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
			ctx, cancel, late := limited(ctx)
			defer cancel()
			a := Answer[T]{Failure: p.Unasked}
			if p.Unasked == "" {
				says, err := question(ctx, p)
				a = answerOf(says, err, late)
			}
			mu.Lock()
			defer mu.Unlock()
			answers[name] = a
		})
	}
	asked.Wait()
	return answers
}

func answerOf[T any](says *T, err error, late func() string) Answer[T] {
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		return Answer[T]{Refused: NotListening}
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded):
		return Answer[T]{Failure: late()}
	case err != nil:
		return Answer[T]{Failure: bound.Reason(err)}
	case says == nil:
		return Answer[T]{Failure: "no answer"}
	}
	return Answer[T]{Value: says}
}

// Address is where the pod's process listens: at the port that the annotation names, else at the given one.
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
