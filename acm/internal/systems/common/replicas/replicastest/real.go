// Package replicastest takes each system with plain replication through the same situations: on real servers, and on
// their recorded answers.
package replicastest

import (
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/facts"
	ct "assent.dev/assent/acm/internal/systems/common/collecttest"
)

// Password needs quoting wherever it is sent.
const Password = `it's a "secret"`

// Real is a system's servers. Those with the indices 1 and 2 follow 0, and 3 is the primary of another cluster.
type Real[T any] struct {
	*ct.Cluster
	// LoggedIn returns a Replay whose collector uses the given directory as --secrets.
	LoggedIn func(secrets string) ct.Replay[T]
	User     string
	// Up runs once for each server, when it first answers. It may be nil.
	Up func(index int)
	// Write adds more than 1 MiB to the primary's log.
	Write func()
	// Synchronous makes writes wait for one replica, or not.
	Synchronous func(on bool)
	// Stall keeps replica 2 from catching up, and Delay makes it lag on purpose. Delay may be nil.
	Stall, Delay func(on bool)
}

// Run goes through the questions of docs/contributing/adding-a-system.md, and leaves no server running.
func (r Real[T]) Run(t *testing.T) {
	secrets, _ := ct.Login(t, r.User, Password)
	replay := r.LoggedIn(secrets)
	recorder := replay.Recorder(t)
	r.Collector = recorder
	all := r.Pods(0, 1, 2)
	steady := func(f *facts.Facts) bool { return ct.CaughtUp(f) == 3 && len(f.Members) == 3 && ct.Leader(f) == "db-0" }
	keep := func(name string, pods *facts.Snapshot) {
		r.Until(name, pods, situations[name])
		recorder.Keep(t, name)
	}

	r.startAndAwait(0)
	keep("single", r.Pods(0))
	r.refusesAWrongPassword(t)
	r.startAndAwait(1, 2)
	r.Write()
	keep("steady", all)

	r.Synchronous(true)
	keep("synchronous", all)
	r.Synchronous(false)

	r.Stall(true)
	r.Write()
	keep("on_its_way", all)
	r.Stall(false)
	r.Until("a replica that has arrived", all, steady)

	if r.Delay != nil {
		r.Delay(true)
		r.Until("a delay", all, func(f *facts.Facts) bool { return f.Members["db-2"].Role == facts.RoleObserver })
		// PostgreSQL replays a transaction's rows at once, and only delays its commit (its manual, recovery_min_apply_delay).
		r.Write()
		r.Write()
		keep("delayed", all)
		r.Delay(false)
		r.Until("no delay", all, func(f *facts.Facts) bool { return steady(f) && len(inSync(f)) == 3 })
	}

	r.startAndAwait(3)
	keep("two_clusters", r.Pods(0, 1, 2, 3))
	r.Stop(3)

	// The collector of partial has no pod for db-2, and that of headless none for db-0.
	partial, headless := *r.Cluster, *r.Cluster
	partial.Collector, headless.Collector = replay.Recorder(t), replay.Recorder(t)
	f := partial.Until("a replica without a pod", r.Pods(0, 1), steady)
	t.Log("its row is among", slices.Sorted(maps.Keys(f.Members)))
	headless.Until("a primary without a pod", r.Pods(1, 2), func(f *facts.Facts) bool { return ct.CaughtUp(f) == 3 && ct.Leader(f) == r.Address(0) })
	r.Stop(2)
	partial.Until("a replica that is missed", r.Pods(0, 1), func(f *facts.Facts) bool { return len(f.Members) == 3 && ct.Healthy(f) == 2 })
	r.Start(2)
	partial.Until("its return", r.Pods(0, 1), steady)

	r.Until("all replicas", all, steady)
	r.Stop(0)
	keep("primary_down", all)
	headless.Until("a primary that is missed", r.Pods(1, 2), func(f *facts.Facts) bool { return len(f.Members) == 3 && ct.Healthy(f) == 2 && ct.Leader(f) == "" })
	r.Start(0)
	r.Until("the same primary", all, steady)
	r.Stop(2, 1, 0)
}

func (r Real[T]) startAndAwait(indices ...int) {
	r.Start(indices...)
	for _, i := range indices {
		r.Until("an answer", r.Pods(i), func(f *facts.Facts) bool { return ct.Is(f.Members[r.Pod(i)].Healthy) })
		if r.Up != nil {
			r.Up(i)
		}
	}
}

func (r Real[T]) refusesAWrongPassword(t *testing.T) {
	secrets, _ := ct.Login(t, r.User, "wrong")
	stranger := *r.Cluster
	stranger.Collector = r.LoggedIn(secrets).Recorder(t)
	m := stranger.Collect(r.Pods(0)).Members["db-0"]
	t.Log("with a wrong password:", m.Unknown["healthy"])
	require.Nil(t, m.Healthy)
}
