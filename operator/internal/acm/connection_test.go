package acm

import (
	"context"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/dns/dnsmessage"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"
	"k8s.io/utils/clock"

	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/proto/acm/transport"
	acmv1 "assent.dev/assent/proto/acm/v1"
	"assent.dev/assent/test/harness/certs"
	"assent.dev/assent/test/harness/wait"
)

func approving(_ context.Context, r *acmv1.EvaluateRequest) (*acmv1.EvaluateResponse, error) {
	return approve(r), nil
}

func filesIn(dir string) Files {
	return Files{Certificate: filepath.Join(dir, certs.Certificate), Key: filepath.Join(dir, certs.Key), CA: filepath.Join(dir, certs.CA)}
}

func TestTheOperatorShowsItsCertificateAndAsksNobodyElse(t *testing.T) {
	authority, ours, theirs := certs.New(t, "a"), t.TempDir(), t.TempDir()
	authority.Issue(ours, "operator.prod")
	authority.Issue(theirs, "127.0.0.1")
	shown, err := filesIn(theirs).Credentials(nil)
	require.NoError(t, err)
	var caller string
	address := serve(t, &scripted{evaluate: func(ctx context.Context, r *acmv1.EvaluateRequest) (*acmv1.EvaluateResponse, error) {
		p, _ := peer.FromContext(ctx)
		caller = p.AuthInfo.(credentials.TLSInfo).State.PeerCertificates[0].Subject.CommonName
		return approve(r), nil
	}}, grpc.Creds(shown))
	c := newClientWith(t, address, clock.RealClock{}, filesIn(ours), longTimeout)
	c.Ask(ask(1))
	require.Empty(t, take(t, c).Failure)
	require.Equal(t, "operator.prod", caller)

	c = newClient(t, address, clock.RealClock{})
	c.Ask(ask(1))
	require.Contains(t, take(t, c).Message, "it seems to want TLS: --acm-tls-cert")

	impostor := serve(t, &scripted{evaluate: approving})
	c = newClientWith(t, impostor, clock.RealClock{}, filesIn(ours), longTimeout)
	c.Ask(ask(1))
	require.Equal(t, acmrequest.CodeUnavailable, take(t, c).Failure, "an ACM without a certificate approves nothing")
}

func TestAQuestionThatIsTooLargeIsRefusedWithWhatToDo(t *testing.T) {
	large := func(bytes int) acmrequest.Question {
		q := ask(1)
		q.State.Pods = []*acmv1.PodVersion{{Name: strings.Repeat("x", bytes)}}
		return q
	}
	// An ACM of another team with gRPC's own limit of 4 MiB.
	c := newClient(t, serve(t, &scripted{evaluate: approving}, grpc.MaxRecvMsgSize(4<<20)), clock.RealClock{})
	for _, size := range []int{5 << 20, transport.MaxRequest} {
		c.Ask(large(size))
		a := take(t, c)
		require.Equal(t, acmrequest.CodeRefused, a.Failure)
		require.Contains(t, a.Message, `larger than the operator or ACM "default" takes; raise the limit of that ACM`)
	}
	c = newClient(t, serve(t, &scripted{evaluate: approving}), clock.RealClock{})
	c.Ask(large(5 << 20))
	require.Empty(t, take(t, c).Failure)
}

func TestAnOperatorThatMayNotAskIsToldWhatToChange(t *testing.T) {
	c := newClient(t, serve(t, &scripted{evaluate: func(context.Context, *acmv1.EvaluateRequest) (*acmv1.EvaluateResponse, error) {
		return nil, status.Error(codes.PermissionDenied, `client "x" may not ask about namespace "default"`)
	}}), clock.RealClock{})
	c.Ask(ask(1))
	a := take(t, c)
	require.Equal(t, acmrequest.CodeRefused, a.Failure)
	require.Equal(t, `ACM "default" does not answer this operator: client "x" may not ask about namespace "default"`, a.Message)
}

func TestTheACMKnowsHowLongItHas(t *testing.T) {
	var left time.Duration
	c := newClient(t, serve(t, &scripted{evaluate: func(ctx context.Context, r *acmv1.EvaluateRequest) (*acmv1.EvaluateResponse, error) {
		if until, ok := ctx.Deadline(); ok {
			left = time.Until(until)
		}
		return approve(r), nil
	}}), clock.RealClock{})
	c.Ask(ask(1))
	require.Empty(t, take(t, c).Failure)
	require.Positive(t, left)
	require.LessOrEqual(t, left, longTimeout)
}

// wire is a proxy. Once it is cut, what is connected stays connected and hears nothing any more, as after a power loss;
// whoever connects then is served.
type wire struct {
	to *bufconn.Listener

	mu  sync.Mutex
	cut chan struct{}
}

func (w *wire) dial(ctx context.Context, _ string) (net.Conn, error) {
	far, err := w.to.DialContext(ctx)
	if err != nil {
		return nil, err
	}
	client, near := net.Pipe()
	w.mu.Lock()
	defer w.mu.Unlock()
	go carry(near, far, w.cut)
	go carry(far, near, w.cut)
	return client, nil
}

// carry copies until the sender closes. After the cut it still reads, as a kernel does, and passes nothing on, not even the end.
func carry(to, from net.Conn, cut chan struct{}) {
	defer from.Close()
	buffer := make([]byte, 64<<10)
	for {
		n, err := from.Read(buffer)
		select {
		case <-cut:
			if err != nil {
				return
			}
			continue
		default:
		}
		if _, failed := to.Write(buffer[:n]); err != nil || failed != nil {
			to.Close()
			return
		}
	}
}

func (w *wire) lose() {
	w.mu.Lock()
	defer w.mu.Unlock()
	close(w.cut)
	w.cut = make(chan struct{})
}

func TestBothSidesFindAHalfOpenConnectionWithinHalfAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &scripted{evaluate: approving, notifications: make(chan *acmv1.WatchResponse)}
		w := &wire{to: serveInMemory(t, s), cut: make(chan struct{})}
		c := newClientWith(t, "passthrough:///acm", clock.RealClock{}, Files{}, 2*time.Second, grpc.WithContextDialer(w.dial))
		number := uint64(0)
		failure := func() string {
			number++
			c.Ask(ask(number))
			for {
				<-c.Changed()
				if a, arrived := c.Answer(etcd); arrived {
					return a.Failure
				}
			}
		}
		require.Empty(t, failure())
		c.Follow(etcd, "etcd", "default")
		synctest.Wait()
		require.EqualValues(t, 1, s.watches.Load())

		w.lose()
		deadline := time.Now().Add(30 * time.Second)
		require.Equal(t, acmrequest.CodeTimeout, failure(), "nobody waits longer than for one answer")
		for failure() != "" {
			require.Positive(t, time.Until(deadline), "the operator keeps asking over the dead connection")
			synctest.Sleep(100 * time.Millisecond)
		}
		synctest.Sleep(time.Until(deadline))
		require.EqualValues(t, 1, s.left.Load(), "the ACM keeps the dead stream")
	})
}

// names answers DNS queries for any name with the addresses that it holds, as a headless Service does.
type names struct {
	net.PacketConn
	addresses atomic.Pointer[[]string]
	// code is the answer while there is no address.
	code atomic.Uint32
}

func newNames(t *testing.T) *names {
	t.Helper()
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	require.NoError(t, err)
	n := &names{PacketConn: conn}
	var running sync.WaitGroup
	running.Go(n.answer)
	t.Cleanup(func() {
		require.NoError(t, conn.Close())
		running.Wait()
	})
	return n
}

func (n *names) set(addresses ...string) { n.addresses.Store(&addresses) }

func (n *names) answer() {
	buffer := make([]byte, 1500)
	for {
		size, from, err := n.ReadFrom(buffer)
		if err != nil {
			return
		}
		var m dnsmessage.Message
		if m.Unpack(buffer[:size]) != nil || len(m.Questions) != 1 {
			continue
		}
		m.Response, m.Authoritative, m.Additionals = true, true, nil
		addresses := *n.addresses.Load()
		if len(addresses) == 0 {
			m.RCode = dnsmessage.RCode(n.code.Load())
		}
		if q := m.Questions[0]; q.Type == dnsmessage.TypeA {
			for _, a := range addresses {
				m.Answers = append(m.Answers, dnsmessage.Resource{
					Header: dnsmessage.ResourceHeader{Name: q.Name, Type: q.Type, Class: q.Class}, Body: &dnsmessage.AResource{A: [4]byte(net.ParseIP(a).To4())},
				})
			}
		}
		if packed, err := m.Pack(); err == nil {
			_, _ = n.WriteTo(packed, from) //nolint:errcheck // who asked asks again
		}
	}
}

func TestReplacingTheReplicasOneAfterAnotherLosesNoDecision(t *testing.T) {
	t.Parallel()
	_, port, err := net.SplitHostPort(serve(t, &scripted{}))
	require.NoError(t, err)
	// holder is the replica that decides.
	var holder atomic.Int32
	asked := make([]atomic.Int32, 6)
	begin := func(number int32) replica {
		return serveAt(t, fmt.Sprintf("127.0.0.%d:%s", 10+number, port), &scripted{evaluate: func(_ context.Context, r *acmv1.EvaluateRequest) (*acmv1.EvaluateResponse, error) {
			asked[number].Add(1)
			response := approve(r)
			if holder.Load() != number {
				response.Decisions[0].Verdict = acmv1.Verdict_VERDICT_DEFER
				response.Decisions[0].Reasons = []*acmv1.Reason{{Code: acmrequest.CodeNotDeciding}}
			}
			return response, nil
		}})
	}
	address := func(number int32) string { return fmt.Sprintf("127.0.0.%d", 10+number) }
	service := newNames(t)
	service.set(address(0), address(1))
	running := []replica{begin(0), begin(1)}
	c := newClient(t, "dns://"+service.LocalAddr().String()+"/assent-acm.assent-system.svc.:"+port, clock.RealClock{})
	number := uint64(0)
	answered := func() {
		number++
		c.Ask(ask(number))
		a := take(t, c)
		require.Empty(t, a.Failure, a.Message)
		require.Equal(t, acmrequest.Approve, a.Decisions[0].Verdict, "question %d", number)
	}
	// connected waits until a replica is asked: one application stays with one replica, but others are looked into elsewhere.
	connected := func(replica int32, meanwhile func()) {
		wait.For(t, fmt.Sprintf("a request at replica %d", replica), func() bool {
			number++
			other := ask(number)
			other.Application.Name = fmt.Sprintf("other-%d", number)
			c.Ask(other)
			<-c.Changed()
			meanwhile()
			return asked[replica].Load() > 0
		})
	}
	connected(0, func() {})
	connected(1, func() {})
	for old := range int32(4) {
		running = append(running, begin(old+2))
		service.set(address(old+1), address(old+2))
		holder.Store(old + 1)
		gone := make(chan struct{})
		go func() {
			running[old].GracefulStop()
			close(gone)
		}()
		// Kubernetes takes the next one as soon as the new one is ready, which takes longer than a look-up.
		connected(old+2, answered)
		<-gone
	}
}
