// Package chain wires the operator's controllers together. It is the one place that knows them all: the binary runs them under a
// manager, and the simulation calls them one by one.
//
// It serves this project and is no public API: its names may change in any release.
package chain

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	"k8s.io/client-go/tools/events"
	"k8s.io/utils/clock"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	ctrlwebhook "sigs.k8s.io/controller-runtime/pkg/webhook"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/acm"
	"assent.dev/assent/operator/internal/controller/action"
	"assent.dev/assent/operator/internal/controller/copies"
	"assent.dev/assent/operator/internal/controller/guard"
	"assent.dev/assent/operator/internal/controller/listatefulset"
	"assent.dev/assent/operator/internal/controller/maintenance"
	"assent.dev/assent/operator/internal/controller/operation"
	"assent.dev/assent/operator/internal/controller/podindex"
	"assent.dev/assent/operator/internal/controller/reclaim"
	"assent.dev/assent/operator/internal/controller/statefulpod"
	"assent.dev/assent/operator/internal/controller/surge"
	"assent.dev/assent/operator/internal/controller/turn"
	"assent.dev/assent/operator/internal/event"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/metrics"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/draining"
	"assent.dev/assent/operator/internal/session"
	"assent.dev/assent/operator/internal/traces"
	"assent.dev/assent/operator/internal/webhook"
	acmv1 "assent.dev/assent/proto/acm/v1"
	"assent.dev/assent/proto/telemetry/tracing"
)

// The types that pass between the operator and an Asker.
type (
	// Asker asks an ACM.
	Asker = operation.Asker
	// Question is a request to the ACM, with the whole live state of one application.
	Question = acmrequest.Question
	// Answer is the result of a request.
	Answer = acmrequest.Answer
	// PolicyStatus is what an ACM says of a policy.
	PolicyStatus = acmrequest.PolicyStatus
	// PolicyLookup is whether an ACM has a policy.
	PolicyLookup = acmrequest.PolicyLookup
)

// Options of a chain. All fields but Inherited, Leads, RunAction, AskCopies, Preview, Namespaces, Drainers, Guard, RebuildsRefused, Targets, Suspension, Installation, Rights, Parallel, RestAtAnySize, Events, Metrics and Tracer are needed.
type Options struct {
	// Cached reads may lag; Live reads come from the API server.
	Cached, Live client.Reader
	Writer       client.Client
	Clock        clock.PassiveClock
	// Session is unique for ever, Term grows with each one.
	Session string
	Term    int64
	// Inherited is for how long all previous leaders have handed over, or acted only while Leads was true.
	Inherited time.Duration
	// Leads says whether it is certain that no other process leads by now; nil for always.
	Leads func() bool
	Asker Asker
	// RunAction makes the calls of Policies; nil in tests without Policies.
	RunAction action.Runner
	// AskCopies is nil in tests in which no volume is given up.
	AskCopies func(context.Context, *v1alpha1.LiStatefulSet) (map[string]*acmv1.Copies, error)
	// Preview sends a preview to the set's ACM. It is nil in tests without swaps.
	Preview func(context.Context, *v1alpha1.LiStatefulSet, *acmv1.PreviewRequest) (*acmv1.PreviewResponse, error)
	// Timeout is for one request to the ACM. A later answer is dropped.
	Timeout time.Duration
	// Namespaces are those that are read; empty for all.
	Namespaces []string
	// Drainers are the values of the operator's --drainer.
	Drainers []string
	// Guard says which kinds of workloads can be guarded. Without kinds there is no guard controller.
	Guard guard.Options
	// RebuildsRefused reports whether the operator lacks the rights for rebuilds; nil if that is not known.
	RebuildsRefused func() bool
	// Targets is nil in tests without Policies.
	Targets *kube.Targets
	// Suspension is nil where Assent cannot be suspended.
	Suspension *kube.Suspension
	// Installation and Rights are nil where the operator may do everything.
	Installation *kube.Installation
	Rights       *kube.Rights
	// Parallel is how many calls of one controller's step may be under way at once; up to 1: they are made in a fixed order.
	Parallel int
	// RestAtAnySize lets blocks be idle in small applications too. It is for tests.
	RestAtAnySize bool
	// Events are dropped when nil.
	Events events.EventRecorder
	// Metrics are only counted when nil.
	Metrics *metrics.Metrics
	// Tracer is nil while tracing is off.
	Tracer *tracing.Tracer
}

// Controller is one link of the chain.
type Controller interface {
	reconcile.Reconciler
	// Requests returns what has to be reconciled when an object changes. It must be called for every change, once the cache shows it.
	Requests(client.Object) []reconcile.Request
	// SetupWithManager starts it and its watches.
	SetupWithManager(ctrl.Manager) error
}

// Link is a controller with its name.
type Link struct {
	Name string
	Controller
}

// New creates the controllers for one leadership term: the four of the chain from left to right, and then maintenance, turn,
// copies, action, guard, reclaim and surge.
func New(o Options) ([]Link, error) {
	drainers, err := draining.ParseDrainers(o.Drainers)
	if err != nil {
		return nil, err
	}
	m := o.Metrics
	if m == nil {
		m, err = metrics.New(nil)
		if err != nil {
			return nil, fmt.Errorf("creating the metrics: %w", err)
		}
	}
	var recorder event.Recorder = event.Discard{}
	if o.Events != nil {
		recorder = event.Sparing(o.Events, o.Clock)
	}
	deps := kube.Deps{
		Cached: o.Cached, Live: o.Live, Writer: metrics.CountWrites(o.Writer, m), Clock: o.Clock,
		Session: session.New(o.Session, o.Term, o.Clock), Approvals: session.NewApprovals(o.Clock), Events: recorder, Metrics: m,
		StatefulPods: kube.NewWritten[*v1alpha1.StatefulPod](o.Clock), Marks: &kube.Marks{}, Parallel: o.Parallel,
		Traces: traces.New(o.Tracer, o.Cached, o.Clock), Actions: o.RunAction != nil, Targets: o.Targets, Suspension: o.Suspension,
		RebuildsRefused: o.RebuildsRefused, Installation: o.Installation, Rights: o.Rights, NoTurns: &atomic.Bool{},
	}
	if !o.RestAtAnySize {
		deps.WholeUpTo = v1alpha1.BlockSize
	}
	deps.Session.Inherited = o.Inherited
	if o.Leads != nil {
		deps.Session.Leads = o.Leads
	}
	operations := operation.New(deps, o.Asker, o.Timeout)
	operations.Drainers = drainers
	if o.Preview != nil {
		operations.PreviewReplacement = acm.Previewer(o.Preview).Replacement
	}
	links := []Link{
		{"listatefulset", listatefulset.New(deps)},
		{"podindex", podindex.New(deps)},
		{"operation", operations},
		{"statefulpod", statefulpod.New(deps, operations.StillAllows)},
		{"maintenance", maintenance.New(deps, maintenance.Options{Namespaces: o.Namespaces, Drainers: drainers, Guarded: o.Guard.Kinds})},
		{"turn", turn.New(deps, drainers)},
	}
	if o.AskCopies != nil {
		links = append(links, Link{"copies", copies.New(deps, acm.Statements(o.AskCopies))})
	}
	if deps.Actions {
		links = append(links, Link{"action", action.New(deps, o.RunAction)})
	}
	if len(o.Guard.Kinds) > 0 {
		links = append(links, Link{"guard", guard.New(deps, o.Guard)}, Link{"reclaim", reclaim.New(deps, o.Namespaces...)})
	}
	if len(o.Guard.Kinds) > 0 && o.Preview != nil {
		links = append(links, Link{"surge", surge.New(deps, acm.Previewer(o.Preview).Objection, o.Namespaces...)})
	}
	return links, nil
}

// Evictions returns the webhook that answers evictions, on the same caches as the links.
func Evictions(o Options) http.Handler { return webhookAt(webhook.PathEviction, o) }

// Successors returns the webhook that labels new Pods of guarded StatefulSets, on the same caches as the links.
func Successors(o Options) http.Handler { return webhookAt(webhook.PathSuccessor, o) }

func webhookAt(path string, o Options) http.Handler {
	server := ctrlwebhook.NewServer(ctrlwebhook.Options{}) // never started: it only routes
	webhook.Register(server, webhook.Options{Cached: o.Cached, Live: o.Live, Writer: o.Writer, Clock: o.Clock, Guarded: o.Guard.Kinds})
	handler, _ := server.WebhookMux().Handler(&http.Request{URL: &url.URL{Path: path}})
	return handler
}

// Encode converts a request to the message that is sent to an ACM.
func Encode(cluster string, q Question) *acmv1.EvaluateRequest { return acm.Encode(cluster, q) }

// Decode converts an ACM's response to the Answer for the request. A response that does not fit the request becomes a failure.
func Decode(r *acmv1.EvaluateResponse, q Question) Answer { return acm.Decode(r, q) }
