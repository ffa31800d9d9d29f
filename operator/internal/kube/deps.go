package kube

import (
	"sync/atomic"

	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/event"
	"assent.dev/assent/operator/internal/metrics"
	"assent.dev/assent/operator/internal/session"
	"assent.dev/assent/operator/internal/traces"
)

// Deps are the dependencies of every controller. All fields but Targets, Suspension, Installation, Rights, Traces, Actions, RebuildsRefused, WholeUpTo, Nodes, NoTurns and Parallel are needed.
type Deps struct {
	// Cached reads lag arbitrarily; nothing that must be right depends on them.
	Cached client.Reader
	// Live reads come from the API server.
	Live client.Reader
	// Writer writes. Its reads are not used.
	Writer client.Client
	Clock  clock.PassiveClock
	// Session is the leadership term, and Approvals stores the approvals of that term.
	Session   *session.Session
	Approvals *session.Approvals
	Events    event.Recorder
	Metrics   *metrics.Metrics
	// Traces is nil while tracing is off.
	Traces *traces.Traces
	// StatefulPods holds this process's last writes, from all its controllers. Nobody else writes StatefulPods, so with
	// it a cache is as current as a live read.
	StatefulPods *Written[*v1alpha1.StatefulPod]
	// Actions is true if Policies are cached, and their actions are run.
	Actions bool
	// RebuildsRefused reports whether the installation lacks the component rebuild. It is nil if that is not known.
	RebuildsRefused func() bool
	// Targets is nil where there are no Policies.
	Targets *Targets
	// Suspension is nil where Assent cannot be suspended.
	Suspension *Suspension
	// Installation and Rights are nil where the operator may do everything.
	Installation *Installation
	Rights       *Rights
	// Marks show how new the cached Pods are.
	Marks *Marks
	// WholeUpTo is the size up to which every reconcile reads all pods of a set or an application. In larger ones it skips idle blocks.
	WholeUpTo int
	// NoTurns is true while the API server refuses to store the nodes' turns.
	NoTurns *atomic.Bool
	// Parallel is how many calls that do not depend on each other may be under way at once; up to 1: they are made in order.
	Parallel int
}
