package etcd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	grpccredentials "google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"assent.dev/assent/acm/internal/model/credentials"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/bound"
	"assent.dev/assent/acm/internal/systems/common/collectorapi"
	"assent.dev/assent/acm/internal/systems/common/election"
	"assent.dev/assent/acm/internal/systems/common/match"
)

const (
	defaultPort = 2379
	// maxLag is by how many entries a member may be behind and count as caught up.
	maxLag         = 500
	portAnnotation = "assent.dev/etcd-port"
)

// Collector asks the members of one cluster.
type Collector struct {
	namespace string
	secrets   credentials.Folder
	port      int
	// mu guards conns while pods are asked.
	mu    sync.Mutex
	conns map[string]*grpc.ClientConn
	// known remembers which member id a pod had last.
	known    map[string]uint64
	mixed    match.Mixed
	election election.Tracker
}

// Kind makes collectors. What the members want to see is in the folder <dir>/<namespace>/<application>: username and
// password, ca.crt, tls.crt and tls.key. An empty dir means that they want nothing.
func Kind(dir string) collectorapi.Kind {
	return func(a decision.ApplicationRef, settings map[string]any) collectorapi.Collector {
		return &Collector{
			namespace: a.Namespace, secrets: collectorapi.Credentials(dir, a, settings), port: collectorapi.Port(settings, defaultPort),
			conns: map[string]*grpc.ClientConn{}, known: map[string]uint64{}, mixed: match.Mixed{},
		}
	}
}

// answer is what one pod's address said.
type answer struct {
	pod string
	// address, status and members are those of a member that answers; members is nil when the list could not be had.
	address string
	status  *pb.StatusResponse
	members *pb.MemberListResponse
	// refused and failure are as in ask.Answer.
	refused, failure string
}

// Collect asks every pod that Kubernetes runs, in parallel, and makes facts of the answers. It never
// fails as a whole: who does not answer is unknown.
func (c *Collector) Collect(ctx context.Context, s *facts.Snapshot, now time.Time) (*facts.Facts, error) {
	answers := map[string]*answer{}
	for pod, a := range ask.Pods(ctx, s, c.look) {
		answers[pod] = cmp.Or(a.Value, &answer{refused: a.Refused, failure: a.Failure})
		answers[pod].pod = pod
	}
	c.keepOnly(answers)
	return c.facts(s.Pods(), answers, now), nil
}

// conn keeps one connection for each address. Calls on it fail at once while nothing listens there.
func (c *Collector) conn(question context.Context, address, ip string) (*grpc.ClientConn, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if conn := c.conns[address]; conn != nil {
		return conn, nil
	}
	secrets := c.secrets.To(address)
	secure, err := secrets.TLS().Config()
	if err != nil {
		return nil, err
	}
	transport := insecure.NewCredentials()
	if secure != nil {
		transport = grpccredentials.NewTLS(credentials.For(secure, ip, c.namespace))
	}
	in := &intake{}
	conn, err := grpc.NewClient("passthrough:///"+address,
		grpc.WithTransportCredentials(transport),
		grpc.WithChainUnaryInterceptor((&user{secrets: secrets}).call, bounded, in.call),
		grpc.WithMaxHeaderListSize(bound.MaxGRPC),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) {
			conn, err := (&net.Dialer{}).DialContext(ask.WithDialTrace(ctx, question), "tcp", address)
			if err != nil {
				return nil, err
			}
			return metered{conn, in}, nil
		}))
	if err != nil {
		return nil, fmt.Errorf("connecting to %s: %w", address, err)
	}
	c.conns[address] = conn
	return conn, nil
}

// keepOnly closes the connections that brought no answer, so that the next attempt does not wait for gRPC's back-off.
func (c *Collector) keepOnly(answers map[string]*answer) {
	good := map[string]bool{}
	for _, a := range answers {
		if a.status != nil {
			good[a.address] = true
		}
	}
	for address, conn := range c.conns {
		if !good[address] {
			_ = conn.Close() // nothing to be done about a connection that will not be closed
			delete(c.conns, address)
		}
	}
}

// Close frees the connections.
func (c *Collector) Close() { c.keepOnly(nil) }

// look asks one member for its status, and then for the member list. Two calls at once would each try a wrong password, and
// a time-out of the second login would hide the refusal of the first.
func (c *Collector) look(ctx context.Context, p *facts.Pod) (*answer, error) {
	a := &answer{address: ask.Address(p, portAnnotation, c.port)}
	conn, err := c.conn(ctx, a.address, p.IP)
	if err != nil {
		return nil, err
	}
	if a.status, err = pb.NewMaintenanceClient(conn).Status(ctx, &pb.StatusRequest{}); err != nil {
		return nil, cause(ctx, err, a.address)
	}
	a.members, err = pb.NewClusterClient(conn).MemberList(ctx, &pb.MemberListRequest{Linearizable: false})
	if errors.Is(err, errTooLong) { // without a list for any other reason the status still counts
		return nil, err
	}
	return a, bound.Members(len(a.members.GetMembers()))
}

// cause tells a closed port and a time-out from other failures. gRPC reports a dial error only as text, so cause dials
// again.
func cause(ctx context.Context, err error, address string) error {
	switch status.Code(err) {
	case codes.DeadlineExceeded:
		return context.DeadlineExceeded
	case codes.Unavailable:
		if dialing := ask.Listens(ctx, address); ask.IsConnectionRefused(dialing) {
			return dialing
		}
	}
	return err
}
