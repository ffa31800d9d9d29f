package server

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	clocktesting "k8s.io/utils/clock/testing"

	"assent.dev/assent/acm/internal/deciding/evaluator"
	"assent.dev/assent/acm/internal/serving/access"
	"assent.dev/assent/acm/internal/serving/peers"
	"assent.dev/assent/proto/acm/transport"
	acmv1 "assent.dev/assent/proto/acm/v1"
	"assent.dev/assent/test/harness/certs"
	"assent.dev/assent/test/harness/child"
	"assent.dev/assent/test/harness/wait"
)

const service = "assent-acm.test"

// fleet is the replicas a, b and c behind one name, with mutual TLS.
type fleet struct {
	t         *testing.T
	authority *certs.Authority
	// rounds is the clock of the replicas' look-ups.
	rounds  *clocktesting.FakeClock
	a, b, c *replica
}

type replica struct {
	*world
	address string
	kill    func()
}

func clientsOfAFleet() access.Clients {
	all := []string{"*"}
	return access.Clients{
		"operator": {Clusters: all, Namespaces: all},
		service:    {Clusters: all, Namespaces: all, ReadOnly: true},
		"shop":     {Clusters: all, Namespaces: []string{"shop"}, ReadOnly: true},
	}
}

func newFleet(t *testing.T, clients access.Clients) *fleet {
	t.Helper()
	f := &fleet{t: t, authority: certs.New(t, "a"), rounds: clocktesting.NewFakeClock(start), a: &replica{}, b: &replica{}, c: &replica{}}
	replicas := map[string]*replica{"a": f.a, "b": f.b, "c": f.c}
	var names []string
	for _, r := range replicas {
		var err error
		r.address, err = child.FreeAddress()
		require.NoError(t, err)
		names = append(names, fmt.Sprintf("%s:%d", service, netip.MustParseAddrPort(r.address).Port()))
	}
	for id, r := range replicas {
		at := netip.MustParseAddrPort(r.address)
		set, err := peers.New(peers.Options{
			Names: names, Credentials: f.credentials(service), Timeout: wait.Limit, Clock: f.rounds,
			Lookup: func(context.Context, string, string) ([]netip.Addr, error) { return []netip.Addr{at.Addr()}, nil },
		})
		require.NoError(t, err)
		r.world = acm(t, id, approving(), func(o *Options) { o.Peers, o.Access = set, clients })
		f.listen(r)
		r.acm, r.inspect = f.connect(r, "operator")
		ended := make(chan error, 1)
		go func() { ended <- set.Run(t.Context(), net.TCPAddrFromAddrPort(at)) }()
		t.Cleanup(func() { require.NoError(t, <-ended) })
		wait.For(t, "both peers", func() bool {
			return len(peers.Ask(t.Context(), set, func(context.Context, *grpc.ClientConn) (bool, error) { return true, nil })) == 2
		})
	}
	return f
}

func (f *fleet) credentials(name string) credentials.TransportCredentials {
	dir := f.t.TempDir()
	f.authority.Issue(dir, name)
	files := transport.Files{Certificate: filepath.Join(dir, certs.Certificate), Key: filepath.Join(dir, certs.Key), CA: filepath.Join(dir, certs.CA)}
	shown, err := files.Credentials(nil)
	require.NoError(f.t, err)
	return shown
}

func (f *fleet) listen(r *replica) {
	listener, err := net.Listen("tcp", r.address)
	require.NoError(f.t, err)
	g, _ := GRPC(r.server, grpc.Creds(f.credentials(service)), grpc.WaitForHandlers(true))
	served := make(chan error, 1)
	go func() { served <- g.Serve(listener) }()
	r.kill = sync.OnceFunc(func() {
		g.Stop()
		if err := <-served; err != nil {
			require.ErrorIs(f.t, err, grpc.ErrServerStopped)
		}
	})
	f.t.Cleanup(r.kill)
}

// connect reaches one replica only, as a port-forward does.
func (f *fleet) connect(r *replica, client string) (acmv1.ClusterManagerServiceClient, acmv1.InspectServiceClient) {
	conn, err := grpc.NewClient(r.address, grpc.WithTransportCredentials(f.credentials(client)), grpc.WithAuthority(service),
		grpc.WithDefaultCallOptions(grpc.WaitForReady(true)))
	require.NoError(f.t, err)
	f.t.Cleanup(func() { require.NoError(f.t, conn.Close()) })
	return acmv1.NewClusterManagerServiceClient(conn), acmv1.NewInspectServiceClient(conn)
}

// subscribed waits until each replica has exactly one reader of its decisions.
func (f *fleet) subscribed() {
	for _, r := range []*replica{f.a, f.b, f.c} {
		wait.For(f.t, "one subscriber", func() bool {
			f.rounds.Step(peers.Interval)
			r.server.subscribers.mu.Lock()
			defer r.server.subscribers.mu.Unlock()
			return len(r.server.subscribers.open) == 1
		})
	}
}

func (r *replica) askAbout(namespace, name string) {
	q := request(1)
	q.Application.Namespace, q.Application.Name = namespace, name
	r.evaluate(q)
}

func listed(t *testing.T, c acmv1.InspectServiceClient) (names, warnings []string) {
	t.Helper()
	var trailer metadata.MD
	list, err := c.ListApplications(t.Context(), &acmv1.ListApplicationsRequest{}, grpc.Trailer(&trailer))
	require.NoError(t, err)
	for _, a := range list.GetApplications() {
		names = append(names, a.GetApplication().GetName())
	}
	return names, trailer.Get(peers.WarningKey)
}

func previewOf(pod string) *acmv1.PreviewRequest {
	return &acmv1.PreviewRequest{
		Application: &acmv1.Application{Namespace: "default", Name: "etcd"}, Type: acmv1.OperationType_OPERATION_TYPE_DISRUPTION, Pods: []string{pod},
	}
}

func TestPreviewAndInspectReachTheReplicaThatTheOperatorAskedLast(t *testing.T) {
	f := newFleet(t, clientsOfAFleet())
	opened(t, f.a.world)
	f.b.clock.Step(time.Second)
	opened(t, f.b.world)
	f.b.evaluate(request(2))
	// A later preview on the former replica does not bring the application back there.
	f.a.clock.Step(2 * time.Second)
	_, err := f.a.acm.Preview(peers.Forward(t.Context()), previewOf("etcd-2"))
	require.NoError(t, err)

	for _, r := range []*replica{f.a, f.b, f.c} {
		answer, err := r.acm.Preview(t.Context(), previewOf("etcd-2"))
		require.NoError(t, err)
		require.Regexp(t, "^b-", answer.GetDecisions()[0].GetDecisionId())
		require.Equal(t, acmv1.Verdict_VERDICT_DEFER, answer.GetDecisions()[0].GetVerdict(), "only b knows that etcd-1 is approved")
		require.Len(t, r.reservations(), 1)
	}
	require.Empty(t, f.c.server.applicationsSnapshot(), "forwarding starts no collector")

	mistaken := previewOf("etcd-2")
	mistaken.Application.Cluster = "prod"
	_, err = f.c.acm.Preview(t.Context(), mistaken)
	require.ErrorContains(t, err, `default/etcd reports it in cluster ""`)
}

func TestAListCoversAllReplicasAndNamesOneThatIsAway(t *testing.T) {
	f := newFleet(t, clientsOfAFleet())
	f.a.askAbout("default", "etcd")
	f.b.askAbout("default", "etcd")
	f.b.askAbout("default", "kafka")
	f.c.askAbout("default", "redis")
	for _, r := range []*replica{f.a, f.b, f.c} {
		names, warnings := listed(t, r.inspect)
		require.Equal(t, []string{"etcd", "kafka", "redis"}, names)
		require.Empty(t, warnings)
	}
	f.c.kill()
	names, warnings := listed(t, f.a.inspect)
	require.Equal(t, []string{"etcd", "kafka"}, names)
	require.Len(t, warnings, 1)
	require.Contains(t, warnings[0], "replica "+f.c.address+" is left out")
}

func TestListByName(t *testing.T) {
	f := newFleet(t, clientsOfAFleet())
	f.a.askAbout("default", "kafka")
	f.b.askAbout("default", "etcd")
	f.b.askAbout("shop", "etcd")
	inProd := request(1)
	inProd.Application.Cluster = "prod"
	f.c.evaluate(inProd)

	byName := &acmv1.ListApplicationsRequest{Application: &acmv1.Application{Namespace: "default", Name: "etcd"}}
	list, err := f.a.inspect.ListApplications(t.Context(), byName)
	require.NoError(t, err)
	var keys []applicationKey
	for _, a := range list.GetApplications() {
		keys = append(keys, keyOf(applicationOf(a.GetApplication())))
	}
	require.Equal(t, []applicationKey{{"", "default", "etcd"}, {"prod", "default", "etcd"}}, keys)
}

func TestAStreamHasEachDecisionOfEveryReplicaOnceAndOutlivesAPeer(t *testing.T) {
	f := newFleet(t, clientsOfAFleet())
	stream, err := f.a.inspect.WatchDecisions(t.Context(), &acmv1.WatchDecisionsRequest{})
	require.NoError(t, err)
	arrives := func(from *replica, name string) {
		from.askAbout("default", name)
		got, err := stream.Recv()
		require.NoError(t, err)
		require.Equal(t, name, got.GetApplication().GetName())
	}
	f.subscribed()
	arrives(f.a, "one")
	arrives(f.b, "two")
	arrives(f.c, "three")
	f.c.kill()
	arrives(f.b, "four")
	f.listen(f.c)
	f.subscribed()
	arrives(f.c, "five")
}

func TestNotificationsOfAnotherReplicaReachTheWatcher(t *testing.T) {
	f := newFleet(t, clientsOfAFleet())
	notifications, _ := watch(t, f.a.world)
	opened(t, f.b.world)
	wait.For(t, "the watch on the other replica", func() bool {
		return f.b.server.applicationsSnapshot()[applicationKey{"", "default", "etcd"}].hub.hasWatcherOf(func(policy string) bool { return policy == "test" })
	})
	f.b.server.BundleChanged("test")
	require.Equal(t, evaluator.CauseBundle, next(t, notifications).GetCause())
}

func TestACallerSeesNoMoreThroughAPeerThanItMay(t *testing.T) {
	f := newFleet(t, clientsOfAFleet())
	manager, inspect := f.connect(f.a, "shop")
	stream, err := inspect.WatchDecisions(t.Context(), &acmv1.WatchDecisionsRequest{})
	require.NoError(t, err)
	f.subscribed()
	f.b.askAbout("default", "etcd")
	f.b.askAbout("shop", "cart")
	got, err := stream.Recv()
	require.NoError(t, err)
	require.Equal(t, "cart", got.GetApplication().GetName(), "nothing of another namespace came before")
	names, _ := listed(t, inspect)
	require.Equal(t, []string{"cart"}, names)
	for _, ctx := range []context.Context{t.Context(), peers.Forward(t.Context())} {
		_, err = manager.Preview(ctx, previewOf("etcd-1"))
		require.Equal(t, codes.PermissionDenied, status.Code(err))
		_, err = inspect.GetApplication(ctx, &acmv1.GetApplicationRequest{Application: request(0).GetApplication()})
		require.Equal(t, codes.PermissionDenied, status.Code(err))
	}
}

func TestReplicasThatMayNotAskEachOtherSayWhatToChange(t *testing.T) {
	clients := clientsOfAFleet()
	delete(clients, service)
	f := newFleet(t, clients)
	f.a.askAbout("default", "etcd")
	f.b.askAbout("default", "kafka")
	names, warnings := listed(t, f.a.inspect)
	require.Equal(t, []string{"etcd"}, names)
	require.Len(t, warnings, 2)
	require.Contains(t, warnings[0], "no name of its certificate is in the ACM's --clients file; add an entry")
}
