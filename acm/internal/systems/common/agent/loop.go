package agent

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"k8s.io/utils/clock"

	"assent.dev/assent/acm/internal/process/await"
)

// Loop says where an agent finds its needs, and how often it looks. All fields are required.
type Loop struct {
	// PodInfo is the downward API file with the Pod's annotations.
	PodInfo  string
	Interval time.Duration
	Clock    clock.Clock
	Log      *slog.Logger
}

// Handler does what a need asks for and describes the result. It returns a Waiting when there is nothing to do now.
type Handler[P any] func(context.Context, Need[P]) (result string, err error)

// Upkeep does what no need asks for, such as undoing a canceled need. It gets the open needs and describes what it did,
// if anything.
type Upkeep[P any] func(context.Context, []Need[P]) (did string, err error)

// Waiting is a reason to leave everything as it is for now.
type Waiting string

func (w Waiting) Error() string { return string(w) }

// Run handles the needs at once and then at each interval, until ctx ends. Failures are logged and tried again. Upkeep,
// which may be nil, ends each round. Nothing runs while the needs cannot be read: unknown needs are not canceled.
func Run[P any](ctx context.Context, l Loop, handle Handler[P], upkeep Upkeep[P]) {
	l.Log.Info("prepares what the pod's annotation "+Prefix+"needs asks for", "file", l.PodInfo)
	needsLog, upkeepLog := NewLog(l.Log), NewLog(l.Log)
	for ; ctx.Err() == nil; await.Sleep(ctx, l.Clock, l.Interval) {
		needs, err := Needs[P](l.PodInfo)
		if err != nil {
			needsLog.Say("file", "cannot tell what is needed", "error", err.Error())
			continue
		}
		needsLog.Forget("file")
		handle.first(ctx, needs, needsLog)
		if upkeep == nil {
			continue
		}
		if did, err := upkeep(ctx, needs); err != nil {
			upkeepLog.Say("cluster", "cannot look after the cluster; tried again", "error", err.Error())
		} else if did != "" {
			upkeepLog.Say("cluster", did)
		}
	}
}

// first tries the needs until one changes something. The other needs may be out of date then.
func (h Handler[P]) first(ctx context.Context, needs []Need[P], log *Log) {
	if len(needs) == 0 {
		log.Clear()
	}
	for _, n := range needs {
		var wait Waiting
		switch result, err := h(ctx, n); {
		case errors.As(err, &wait):
			log.Say(n.String(), "nothing to do now", "need", n.String(), "operation", n.Operation, "why", wait.Error())
		case err != nil:
			log.Say(n.String(), "failed; tried again", "need", n.String(), "operation", n.Operation, "error", err.Error())
		default:
			log.Say(n.String(), "done", "need", n.String(), "operation", n.Operation, "result", result)
			return
		}
	}
}

// Actions are what an agent can do for its own pod, by the action of a need.
type Actions map[string]func(context.Context) (result string, err error)

// For returns a handler that acts only on needs whose subject is the pod.
func (a Actions) For(pod string) Handler[struct{}] {
	return func(ctx context.Context, n Need[struct{}]) (string, error) {
		switch {
		case a[n.Action] == nil:
			return "", Waiting("this agent cannot do that")
		case n.Subject != pod:
			return "", Waiting("left to the agent of that pod")
		}
		return a[n.Action](ctx)
	}
}
