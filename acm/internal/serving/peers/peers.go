// Package peers connects one replica of the ACM to the other replicas, so that a caller may ask any of them about any
// application. No decision depends on a peer.
package peers

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/go-logr/logr"
	"golang.org/x/time/rate"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"k8s.io/utils/clock"

	"assent.dev/assent/proto/acm/transport"
)

const (
	// Interval is how often names are looked up, and broken streams are opened again.
	Interval = 2 * time.Second
	// DefaultTimeout leaves most of the ten seconds of `acm preview` for the preview itself.
	DefaultTimeout = 3 * time.Second
)

// Options of a Set. Without Names the set stays empty.
type Options struct {
	// Names are HOST:PORT. A host may have many addresses, this replica's own among them.
	Names []string
	// Credentials are this replica's own. A peer's certificate must be valid for the host in Names.
	Credentials credentials.TransportCredentials
	// Lookup is the method LookupNetIP of a net.Resolver.
	Lookup func(ctx context.Context, network, host string) ([]netip.Addr, error)
	// Timeout bounds a look-up, and the wait for a peer in Ask.
	Timeout time.Duration
	Clock   clock.WithTicker
	Log     logr.Logger
}

// Set holds a connection to each peer. Safe for concurrent use. A nil Set has no peers.
type Set struct {
	o     Options
	names []*name
	// seldom keeps a peer that is away from filling the log.
	seldom rate.Sometimes

	mu  sync.Mutex
	now round
}

// name is one of Options.Names, with the addresses of its last successful look-up.
type name struct {
	text, host string
	port       uint16
	addresses  []netip.Addr
}

// round is the result of one look-up of all names. It is immutable.
type round struct {
	conns map[netip.AddrPort]*grpc.ClientConn
	// failure says which names could not be looked up.
	failure error
	// over is closed when the next round begins.
	over chan struct{}
}

// New checks the names. The set is empty until Run has looked them up.
func New(o Options) (*Set, error) {
	s := &Set{o: o, seldom: rate.Sometimes{First: 3, Interval: time.Minute}, now: round{over: make(chan struct{})}}
	for _, text := range o.Names {
		host, port, badAddress := net.SplitHostPort(text)
		number, badPort := strconv.ParseUint(port, 10, 16)
		if badAddress != nil || badPort != nil || host == "" || number == 0 {
			return nil, fmt.Errorf("%q is not HOST:PORT; want for example assent-acm.assent-system.svc:50051", text)
		}
		s.names = append(s.names, &name{text: text, host: host, port: uint16(number)})
	}
	return s, nil
}

// Run keeps the set current until ctx ends. This replica listens at self, and is not its own peer.
func (s *Set) Run(ctx context.Context, self net.Addr) error {
	if len(s.names) == 0 {
		return nil
	}
	own, err := addressesOf(self)
	if err != nil {
		return fmt.Errorf("finding this replica's own addresses: %w", err)
	}
	ticker := s.o.Clock.NewTicker(Interval)
	defer ticker.Stop()
	defer s.begin(round{})
	for {
		s.begin(s.lookUp(ctx, own))
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C():
		}
	}
}

// addressesOf lists the addresses that reach a listener.
func addressesOf(listener net.Addr) ([]netip.AddrPort, error) {
	at, err := netip.ParseAddrPort(listener.String())
	if err != nil || !at.Addr().IsUnspecified() {
		return []netip.AddrPort{at}, err
	}
	interfaces, err := net.InterfaceAddrs()
	var all []netip.AddrPort
	for _, i := range interfaces {
		if prefix, err := netip.ParsePrefix(i.String()); err == nil {
			all = append(all, netip.AddrPortFrom(prefix.Addr(), at.Port()))
		}
	}
	return all, err
}

// lookUp makes the next round. It keeps the connections to addresses that are still there.
func (s *Set) lookUp(ctx context.Context, own []netip.AddrPort) round {
	ctx, cancel := context.WithTimeout(ctx, s.o.Timeout)
	defer cancel()
	var failure error
	wanted := map[netip.AddrPort]string{}
	for _, n := range s.names {
		found, err := s.o.Lookup(ctx, "ip", n.host)
		if failure = errors.Join(failure, err); err == nil {
			n.addresses = found
		}
		for _, address := range n.addresses {
			wanted[netip.AddrPortFrom(address.Unmap(), n.port)] = n.text
		}
	}
	maps.DeleteFunc(wanted, func(at netip.AddrPort, _ string) bool { return slices.Contains(own, at) })
	before, conns := s.current().conns, map[netip.AddrPort]*grpc.ClientConn{}
	for at, authority := range wanted {
		if before[at] != nil {
			conns[at] = before[at]
			continue
		}
		conn, err := grpc.NewClient("passthrough:///"+at.String(), append(transport.DialOptions(),
			grpc.WithTransportCredentials(s.o.Credentials), grpc.WithAuthority(authority), grpc.WithNoProxy())...)
		if failure = errors.Join(failure, err); err == nil {
			conns[at] = conn
		}
	}
	return round{conns: conns, failure: failure}
}

// begin ends the current round, and closes the connections that the next round lacks.
func (s *Set) begin(next round) {
	if next.failure != nil {
		s.log(next.failure)
	}
	next.over = make(chan struct{})
	s.mu.Lock()
	last := s.now
	s.now = next
	s.mu.Unlock()
	close(last.over)
	for at, conn := range last.conns {
		if next.conns[at] == nil {
			_ = conn.Close()
		}
	}
}

func (s *Set) current() round {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.now
}

func (s *Set) log(err error) {
	s.seldom.Do(func() { s.o.Log.Info("previews, lists and streams may leave out a replica", "reason", err.Error()) })
}
