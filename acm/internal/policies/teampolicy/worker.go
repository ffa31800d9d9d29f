package teampolicy

import (
	"cmp"
	"context"
	"errors"
	"reflect"
	"sync/atomic"
	"time"

	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/sandboxed"
	"assent.dev/assent/acm/internal/process/await"
	"assent.dev/assent/acm/internal/process/recovery"
	"assent.dev/assent/operator/api/v1alpha1"
)

const (
	// firstRetry is the first wait after a source was unavailable, or the operator had not granted access to it yet. It doubles up to
	// maxRetry.
	firstRetry = time.Second
	// maxRetry is the longest wait, and also the wait before refused rules are tried again: the heap may have grown for another reason, or
	// another Policy may have been deleted.
	maxRetry = time.Minute
)

// worker keeps one Policy loaded.
type worker struct {
	namespace *namespace
	newest    atomic.Pointer[v1alpha1.Policy]
	state     atomic.Pointer[state]
	end       context.CancelFunc
	// interrupt cancels the current attempt, or the wait after it.
	interrupt atomic.Pointer[context.CancelFunc]
}

// reloadNow interrupts the worker, so that it starts a new attempt.
func (w *worker) reloadNow() {
	if interrupt := w.interrupt.Load(); interrupt != nil {
		(*interrupt)()
	}
}

// keepLoaded loads the Policy again whenever it or its source changes, and retries after failures, until ctx ends.
func (w *worker) keepLoaded(ctx context.Context) {
	r := w.namespace.registry
	defer r.o.Changed(w.namespace.name, w.newest.Load().Name)
	select {
	case <-r.o.Bundles.Loaded():
	case <-ctx.Done():
	}
	for backOff := firstRetry; ctx.Err() == nil; {
		attempt, interrupt := context.WithCancel(ctx)
		w.interrupt.Store(&interrupt)
		p := w.newest.Load()
		w.applySettings(p)
		waitForChange, err := w.tryLoad(attempt, p)
		switch {
		case err == nil:
			backOff = firstRetry
			waitForChange(attempt)
		case isMistake(err):
			again, cancel := context.WithTimeout(attempt, maxRetry)
			waitForChange(again)
			cancel()
		case await.Sleep(attempt, r.o.Clock, backOff):
			backOff = min(2*backOff, maxRetry, pollInterval(p.Spec.Bundle))
		default: // the sleep was interrupted
			backOff = firstRetry
		}
		interrupt()
	}
}

// applySettings puts the Policy's mode, connection and actions in force. They do not wait for the rules, which may take long or never
// pass.
func (w *worker) applySettings(p *v1alpha1.Policy) {
	is := *w.state.Load()
	if is.object.Generation == p.Generation {
		return
	}
	is.object = p
	if !reflect.DeepEqual(is.connection, p.Spec.Connection) {
		is.connection = p.Spec.Connection
	}
	w.state.Store(&is)
	w.namespace.registry.o.Changed(p.Namespace, p.Name)
}

// tryLoad loads the newest rules, and publishes the result. waitForChange blocks until their source may have changed.
func (w *worker) tryLoad(ctx context.Context, p *v1alpha1.Policy) (waitForChange func(context.Context), err error) {
	n := w.namespace
	defer recovery.Catch(func(fault *recovery.Panic) {
		n.registry.o.Log.Error(fault, "loading a Policy panicked", "namespace", n.name, "policy", p.Name, "stack", fault.Stack)
		waitForChange = waitForever
		err = problemIn("spec", "loading it caused an internal error (the stack is in the ACM's log)")
		w.publishResult(p, nil, err)
	})
	// A remote source may hang. So the stored bundle is used first: an edit of the other fields counts at once, and a start needs no source.
	if isRemote(p.Spec.Bundle) {
		w.restoreLastGood(ctx, p)
		s := w.state.Load()
		sameSource := s.good != nil && reflect.DeepEqual(s.good.spec.Bundle, p.Spec.Bundle)
		if sameSource && s.tried != p.Generation {
			_ = w.activateRules(ctx, p, s.good.own.Content) //nolint:errcheck // a success is published, and the attempt below reports any error
		}
	}
	content, waitForChange, err := n.fetchBundle(ctx, p.Spec.Bundle)
	if err == nil {
		err = w.activateRules(ctx, p, content)
	}
	if err != nil && ctx.Err() == nil {
		w.restoreLastGood(ctx, p)
		// While the extended bundle is loading, no result is published, and steps without last good rules wait. In mode Observe no
		// step may wait, so the error is published.
		if !errors.Is(err, errLoading) || p.Spec.Mode == v1alpha1.PolicyObserve {
			w.publishResult(p, nil, err)
		}
	}
	return waitForChange, err
}

// activateRules loads the rules, and puts them in force if they are good.
func (w *worker) activateRules(ctx context.Context, p *v1alpha1.Policy, content *bundle.Content) error {
	_, err := withToken(ctx, w.namespace.loading, func() (*rules, error) {
		was := w.state.Load()
		good, err := w.namespace.loadRules(ctx, p.Name, p.Spec.PolicyRules, content, was.good, false)
		if err != nil {
			return nil, err
		}
		// Edited rules are compiled at once, since a user waits for them. At the ACM's start, most rules are not needed for a long time.
		own, isSandboxed := good.loaded.Policy.(*sandboxed.Policy)
		isEdit := was.tried != 0 || p.Status.LastGood == ""
		if isSandboxed && isEdit && good.revisionOrEmpty() != was.good.revisionOrEmpty() {
			_ = own.Compile(ctx) //nolint:errcheck // the first evaluation reports it
		}
		w.publishResult(p, good, nil)
		return good, nil
	})
	return err
}

// publishResult stores the result of an attempt, and reports a change. If good is nil, the last good rules stay in force.
func (w *worker) publishResult(p *v1alpha1.Policy, good *rules, err error) {
	o := w.namespace.registry.o
	was := w.state.Load()
	is := &state{object: p, tried: p.Generation, connection: was.connection, good: cmp.Or(good, was.good), since: was.since, problems: stableProblems(err)}
	if is.good.revisionOrEmpty() != was.good.revisionOrEmpty() {
		is.since = o.Clock.Now()
	}
	w.state.Store(is)
	if was.tried != p.Generation || is.good.revisionOrEmpty() != was.good.revisionOrEmpty() || is.problems.Error() != was.problems.Error() {
		o.Log.Info("Policy tried", "namespace", p.Namespace, "policy", p.Name, "generation", p.Generation, "revisionInForce", is.good.revisionOrEmpty(), "problem", is.problems.Error())
		o.Changed(p.Namespace, p.Name)
	}
}
