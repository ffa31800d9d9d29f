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
	balancer.Register(base.NewBalancerBuilder(byApplication, pickerBuilder{}, base.Config{}))
}

// ForApplication sends the calls of the returned context to the replica that evaluates the application.
// That replica's address has the highest hash together with the application's name (rendezvous hashing).
// So all callers agree, and a replica that comes or goes moves only its own applications.
//
// Each further call with the same context goes to the next replica. To fail over, call again.
func ForApplication(ctx context.Context, cluster, namespace, name string) context.Context {
	return context.WithValue(ctx, routeKey{}, &route{application: strings.Join([]string{cluster, namespace, name}, "/")})
}

type routeKey struct{}

// route records which replicas the calls of one context have gone to.
type route struct {
	application string
	mu          sync.Mutex
	tried       []string
}

// replica is one address with a ready connection.
type replica struct {
	address string
	conn    balancer.SubConn
	// late is true once a call with expectsQuickAnswer has timed out. It stays true until any connection comes or goes, which
	// recreates the picker.
	late atomic.Bool
}

type pickerBuilder struct{}

// Build creates a picker. gRPC calls it whenever a connection comes or goes.
func (pickerBuilder) Build(info base.PickerBuildInfo) balancer.Picker {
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

// Pick chooses the replica for a call: by the context's route, or else in turn. It never blocks.
func (p *picker) Pick(info balancer.PickInfo) (balancer.PickResult, error) {
	r, ok := info.Ctx.Value(routeKey{}).(*route)
	if !ok {
		next := p.turn.Add(1) % uint32(len(p.replicas))
		return balancer.PickResult{SubConn: p.replicas[next].conn}, nil
	}
	chosen := r.chooseReplica(p.replicas)
	return balancer.PickResult{SubConn: chosen.conn, Done: func(done balancer.DoneInfo) {
		if status.Code(done.Err) == codes.DeadlineExceeded && expectsQuickAnswer(info) {
			chosen.late.Store(true)
		}
	}}, nil
}

// evaluateMethod is spelled out, since this package imports nothing of ours.
const evaluateMethod = "/acm.v1.ClusterManagerService/Evaluate"

// expectsQuickAnswer reports whether a healthy replica always answers the call in time. Other calls last as long as one team's tests,
// rules or servers take, and their timeout must not move the applications of all teams.
func expectsQuickAnswer(info balancer.PickInfo) bool {
	sent, _ := metadata.FromOutgoingContext(info.Ctx)
	return info.FullMethodName == evaluateMethod || len(sent.Get(lookupHeader)) > 0
}

// chooseReplica returns the next replica for the route, and records it as tried. It prefers replicas that are not tried yet, then
// those that answer in time, then the highest hash. Once all are tried, it starts over.
func (r *route) chooseReplica(replicas []*replica) *replica {
	r.mu.Lock()
	defer r.mu.Unlock()
	isUntried := func(c *replica) bool { return !slices.Contains(r.tried, c.address) }
	if !slices.ContainsFunc(replicas, isUntried) {
		r.tried = nil
	}
	var best *replica
	var highest [3]uint64
	for _, c := range replicas {
		rank := [3]uint64{boolToUint(isUntried(c)), boolToUint(!c.late.Load()), rendezvousHash(r.application, c.address)}
		if best == nil || slices.Compare(rank[:], highest[:]) > 0 {
			best = c
			highest = rank
		}
	}
	r.tried = append(r.tried, best.address)
	return best
}

func boolToUint(yes bool) uint64 {
	if yes {
		return 1
	}
	return 0
}

// rendezvousHash must return the same in every process and release. A different hash would move every application once.
func rendezvousHash(application, address string) uint64 {
	sum := sha256.Sum256([]byte(application + "@" + address))
	return binary.BigEndian.Uint64(sum[:8])
}
