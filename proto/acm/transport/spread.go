package transport

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc/balancer"
	"google.golang.org/grpc/balancer/base"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

// byApplication is the name of the load balancer below in gRPC's service config.
const byApplication = "assent_by_application"

func init() {
	balancer.Register(base.NewBalancerBuilder(byApplication, pickers{}, base.Config{}))
}

// ForApplication sends the calls of the returned context to the replica that looks into the application.
// That replica's address has the highest hash together with the application's name (rendezvous hashing).
// So all callers agree, and a replica that comes or goes moves only its own applications.
//
// Each further call with the same context goes to the next replica. To fail over, call again.
func ForApplication(ctx context.Context, cluster, namespace, name string) context.Context {
	return context.WithValue(ctx, routeKey{}, &route{application: strings.Join([]string{cluster, namespace, name}, "/")})
}

type routeKey struct{}

// route is where the calls of one context have gone.
type route struct {
	application string
	mu          sync.Mutex
	tried       []string
}

// replica is one address with a connection that stands.
type replica struct {
	address string
	conn    balancer.SubConn
	// late: a prompt call ended without an answer in time. It holds until any connection comes or goes, which is when pickers are recreated.
	late atomic.Bool
}

type pickers struct{}

// Build is called whenever a connection comes or goes.
func (pickers) Build(info base.PickerBuildInfo) balancer.Picker {
	if len(info.ReadySCs) == 0 {
		return base.NewErrPicker(balancer.ErrNoSubConnAvailable)
	}
	p := &picker{}
	for conn, at := range info.ReadySCs {
		p.replicas = append(p.replicas, &replica{address: at.Address.Addr, conn: conn})
	}
	slices.SortFunc(p.replicas, func(a, b *replica) int { return strings.Compare(a.address, b.address) })
	return p
}

type picker struct {
	replicas []*replica
	// turn is for calls that concern no application: they go to each replica in turn.
	turn atomic.Uint32
}

// Pick never blocks.
func (p *picker) Pick(info balancer.PickInfo) (balancer.PickResult, error) {
	r, ok := info.Ctx.Value(routeKey{}).(*route)
	if !ok {
		return balancer.PickResult{SubConn: p.replicas[int(p.turn.Add(1)%uint32(len(p.replicas)))].conn}, nil
	}
	chosen := r.next(p.replicas)
	return balancer.PickResult{SubConn: chosen.conn, Done: func(done balancer.DoneInfo) {
		if status.Code(done.Err) == codes.DeadlineExceeded && isPrompt(info) {
			chosen.late.Store(true)
		}
	}}, nil
}

// evaluateMethod is spelled out, since this package imports nothing of ours.
const evaluateMethod = "/acm.v1.ClusterManagerService/Evaluate"

// isPrompt says whether a sound replica answers the call in time. Other calls last as long as one team's tests, rules or servers
// take, and must not move the applications of all teams.
func isPrompt(info balancer.PickInfo) bool {
	sent, _ := metadata.FromOutgoingContext(info.Ctx)
	return info.FullMethodName == evaluateMethod || len(sent.Get(lookupHeader)) > 0
}

// next prefers replicas that this context has not tried, then those that answer in time, then the highest hash.
func (r *route) next(replicas []*replica) *replica {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !slices.ContainsFunc(replicas, func(c *replica) bool { return !slices.Contains(r.tried, c.address) }) {
		r.tried = nil
	}
	var best *replica
	var highest [3]uint64
	for _, c := range replicas {
		rank := [3]uint64{one(!slices.Contains(r.tried, c.address)), one(!c.late.Load()), hash(r.application, c.address)}
		if best == nil || slices.Compare(rank[:], highest[:]) > 0 {
			best, highest = c, rank
		}
	}
	r.tried = append(r.tried, best.address)
	return best
}

func one(yes bool) uint64 {
	if yes {
		return 1
	}
	return 0
}

// hash is the same in every process and release: another one would move every application once.
func hash(application, address string) uint64 {
	sum := sha256.Sum256([]byte(application + "@" + address))
	return binary.BigEndian.Uint64(sum[:8])
}
