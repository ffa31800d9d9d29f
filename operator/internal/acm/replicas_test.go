package acm

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/resolver/manual"
	"google.golang.org/grpc/test/bufconn"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/clock"

	"assent.dev/assent/operator/internal/model/acmrequest"
	acmv1 "assent.dev/assent/proto/acm/v1"
	"assent.dev/assent/test/harness/wait"
)

// fleet is an ACM of several replicas, each of which decides about any application.
type fleet struct {
	client   *Client
	replicas []replica
	asked    []atomic.Int32
	// hung replicas take questions and say nothing.
	hung   []atomic.Bool
	number uint64
}

// scriptedReplica counts its requests, and approves unless it hangs.
func (f *fleet) scriptedReplica(i int) *scripted {
	return &scripted{evaluate: func(ctx context.Context, r *acmv1.EvaluateRequest) (*acmv1.EvaluateResponse, error) {
		f.asked[i].Add(1)
		if f.hung[i].Load() {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		return approve(r), nil
	}}
}

// newFleetInMemory is a fleet of two for a synctest bubble.
func newFleetInMemory(t *testing.T) *fleet {
	f := &fleet{asked: make([]atomic.Int32, 2), hung: make([]atomic.Bool, 2)}
	listeners := map[string]*bufconn.Listener{"a": serveInMemory(t, f.scriptedReplica(0)), "b": serveInMemory(t, f.scriptedReplica(1))}
	service := manual.NewBuilderWithScheme("memory")
	service.InitialState(resolver.State{Addresses: []resolver.Address{{Addr: "a"}, {Addr: "b"}}})
	dial := func(ctx context.Context, address string) (net.Conn, error) {
		return listeners[address].DialContext(ctx)
	}
	f.client = newClientWith(t, "memory:///acm", clock.RealClock{}, Files{}, 2*time.Second, grpc.WithResolvers(service), grpc.WithContextDialer(dial))
	require.Empty(t, f.ask(t, 0))
	synctest.Wait() // until there is a connection to each
	return f
}

func newFleet(t *testing.T, replicas int) *fleet {
	t.Helper()
	f := &fleet{asked: make([]atomic.Int32, replicas), hung: make([]atomic.Bool, replicas)}
	port, service := "0", newNames(t)
	var addresses []string
	for i := range replicas {
		host := fmt.Sprintf("127.0.2.%d", 1+i)
		r := serveAt(t, net.JoinHostPort(host, port), f.scriptedReplica(i))
		_, port, _ = net.SplitHostPort(r.address) //nolint:errcheck // a listener's address has a port
		f.replicas, addresses = append(f.replicas, r), append(addresses, host)
	}
	service.set(addresses...)
	f.client = newClientWith(t, "dns://"+service.LocalAddr().String()+"/assent-acm.assent-system.svc.:"+port, clock.RealClock{}, Files{}, longTimeout)
	for i := range f.asked { // until there is a connection to each
		wait.For(t, fmt.Sprintf("a request at replica %d", i), func() bool {
			f.ask(t, int(f.number))
			return f.asked[i].Load() > 0
		})
	}
	return f
}

// ask gives what went wrong, and which replica was asked last.
func (f *fleet) ask(t *testing.T, application int) string {
	t.Helper()
	f.number++
	q := ask(f.number)
	q.Application = types.NamespacedName{Namespace: "default", Name: fmt.Sprintf("db-%d", application)}
	f.client.Ask(q)
	require.Equal(t, q.Application, (<-f.client.Changed()).Object) // at the latest after the client's timeout
	a, ok := f.client.Answer(q.Application)
	require.True(t, ok)
	return a.Failure
}

// round asks once about each application and counts whom.
func (f *fleet) round(t *testing.T, applications int) (counts []int, failures []string) {
	t.Helper()
	for i := range f.asked {
		f.asked[i].Store(0)
	}
	for application := range applications {
		if failure := f.ask(t, application); failure != "" {
			failures = append(failures, failure)
		}
	}
	for i := range f.asked {
		counts = append(counts, int(f.asked[i].Load()))
	}
	return counts, failures
}

func TestThreeReplicasShareTheApplicationsAndNobodyWaitsForOneThatIsKilled(t *testing.T) {
	t.Parallel()
	const applications = 300
	f := newFleet(t, 3)
	before, failures := f.round(t, applications)
	require.Empty(t, failures)
	for i, asked := range before {
		require.InDelta(t, applications/3, asked, 40, "replica %d of %v", i, before)
	}
	again, _ := f.round(t, applications)
	require.Equal(t, before, again, "each application stays where it is looked into")

	f.replicas[0].Stop()
	after, failures := f.round(t, applications)
	require.Empty(t, failures, "the next replica answers the very same question")
	require.Zero(t, after[0])
	require.Greater(t, after[1], before[1])
	require.Greater(t, after[2], before[2])
}

func TestAReplicaThatHangsCostsOneQuestionItsTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleetInMemory(t)
		f.hung[0].Store(true)
		_, failures := f.round(t, 50)
		require.NotEmpty(t, failures, "some application is looked into by the one that hangs")
		for _, failure := range failures {
			require.Equal(t, acmrequest.CodeTimeout, failure)
		}
		_, failures = f.round(t, 50)
		require.Empty(t, failures, "whoever asks next turns to the other one")
	})
}
