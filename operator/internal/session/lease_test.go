package session

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/kubernetes/typed/coordination/v1/fake"
	clienttesting "k8s.io/client-go/testing"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
	clocktesting "k8s.io/utils/clock/testing"
)

const duration = 15 * time.Second

// election makes client-go's calls on one Lease.
type election struct {
	t      *testing.T
	api    *fake.FakeCoordinationV1
	clock  *clocktesting.FakeClock
	record resourcelock.LeaderElectionRecord
}

func newElection(t *testing.T) *election {
	api := &fake.FakeCoordinationV1{Fake: &clienttesting.Fake{}}
	api.AddReactor("*", "*", clienttesting.ObjectReaction(clienttesting.NewObjectTracker(scheme.Scheme, scheme.Codecs.UniversalDecoder())))
	return &election{t, api, clocktesting.NewFakeClock(time.Now()), resourcelock.LeaderElectionRecord{LeaseDurationSeconds: 15, LeaderTransitions: -1}}
}

// next begins a term, and returns what it has inherited.
func (e *election) next() (*Lease, time.Duration) {
	e.record.LeaderTransitions++
	e.record.HolderIdentity = fmt.Sprint("leader-", e.record.LeaderTransitions)
	l := NewLease(e.api, "ns", "lease", e.record.HolderIdentity, e.clock)
	e.write(l)
	e.write(l) // client-go renews at once, which may be before Begin
	_, inherited, err := l.Begin(e.t.Context())
	require.NoError(e.t, err)
	return l, inherited
}

func (e *election) write(l resourcelock.Interface) {
	write := l.Update
	if _, _, err := l.Get(e.t.Context()); err != nil {
		write = l.Create
	}
	require.NoError(e.t, write(e.t.Context(), e.record))
}

// plain writes the record with client-go's own lock, which keeps the labels.
func (e *election) plain(holder string) {
	e.record.HolderIdentity = holder
	e.write(&NewLease(e.api, "ns", "lease", holder, e.clock).LeaseLock)
}

// leads renews after so long.
func (e *election) leads(l *Lease, d time.Duration) {
	e.clock.Step(d)
	e.write(l)
}

func TestWhatALeaderInheritsAfterACrash(t *testing.T) {
	for name, c := range map[string]struct {
		between func(*election)
		want    time.Duration
	}{
		"all the time up to the last renewal": {func(*election) {}, time.Hour},
		"also over a second crash": {func(e *election) {
			l, _ := e.next()
			e.leads(l, time.Second)
		}, time.Hour + time.Second},
		"nothing from a leader that never renewed": {func(e *election) { e.next() }, 0},
		"nothing from an earlier release": {func(e *election) {
			e.record.LeaderTransitions++
			e.plain("released")
		}, 0},
		"only the time since an earlier release": {func(e *election) {
			e.record.LeaderTransitions++
			e.plain("released")
			l, _ := e.next()
			e.leads(l, 3*time.Second)
		}, 3 * time.Second},
		"nothing if somebody has freed the Lease by hand": {func(e *election) { e.plain("") }, 0},
	} {
		t.Run(name, func(t *testing.T) {
			e := newElection(t)
			first, _ := e.next()
			e.leads(first, time.Hour)
			e.clock.Step(duration)
			c.between(e)
			_, inherited := e.next()
			require.Equal(t, c.want, inherited)
		})
	}
}

func TestALeaderStopsTrustingItsLeaseBeforeAnotherMayTakeIt(t *testing.T) {
	e := newElection(t)
	l, _ := e.next()
	const slow = 4 * time.Second
	e.api.PrependReactor("update", "*", func(clienttesting.Action) (bool, runtime.Object, error) {
		e.clock.Step(slow) // a candidate may have seen the renewal long before its answer arrives
		return false, nil, nil
	})
	e.write(l)
	e.clock.Step(12*time.Second - slow)
	require.True(t, l.Held(), "for as long as client-go tries to renew")
	e.clock.Step(2 * time.Second)
	require.False(t, l.Held(), "a candidate may count from a renewal of the same second")
}
