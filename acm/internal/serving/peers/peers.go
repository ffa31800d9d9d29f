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
	names []*peerName
	// logLimit keeps an unreachable peer from filling the log.
	logLimit rate.Sometimes

	mu      sync.Mutex
	current round
}

// peerName is one of Options.Names, with the addresses of its last successful look-up.
type peerName struct {
	text, host string
	port       uint16
	addresses  []netip.Addr
}

// round is the result of one look-up of all names. It is immutable.
type round struct {
	conns map[netip.AddrPort]*grpc.ClientConn
	// failure says which names could not be looked up.
	failure error
	// ended is closed when the next round begins.
	ended chan struct{}
}

// New creates a set, and checks the names. The set is empty until Run has looked them up.
func New(o Options) (*Set, error) {
	s := &Set{o: o, logLimit: rate.Sometimes{First: 3, Interval: time.Minute}, current: round{ended: make(chan struct{})}}
	for _, text := range o.Names {
		host, port, addressErr := net.SplitHostPort(text)
		number, portErr := strconv.ParseUint(port, 10, 16)
		if addressErr != nil || portErr != nil || host == "" || number == 0 {
			return nil, fmt.Errorf("%q is not HOST:PORT; want for example assent-acm.assent-system.svc:50051", text)
		}
		s.names = append(s.names, &peerName{text: text, host: host, port: uint16(number)})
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
	defer s.beginRound(round{})
	for {
		s.beginRound(s.resolvePeers(ctx, own))
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C():
		}
	}
}

// addressesOf returns the addresses that reach a listener: its own, or those of all interfaces if it listens on all.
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

// resolvePeers looks up all names and returns the next round. It keeps the connections to addresses that are still there. If a look-up
// fails, the name keeps its last addresses.
func (s *Set) resolvePeers(ctx context.Context, own []netip.AddrPort) round {
	ctx, cancel := context.WithTimeout(ctx, s.o.Timeout)
	defer cancel()
	var failure error
	wanted := map[netip.AddrPort]string{}
	for _, n := range s.names {
		found, err := s.o.Lookup(ctx, "ip", n.host)
		failure = errors.Join(failure, err)
		if err == nil {
			n.addresses = found
		}
		for _, address := range n.addresses {
			wanted[netip.AddrPortFrom(address.Unmap(), n.port)] = n.text
		}
	}
	maps.DeleteFunc(wanted, func(at netip.AddrPort, _ string) bool { return slices.Contains(own, at) })
	before := s.currentRound().conns
	conns := map[netip.AddrPort]*grpc.ClientConn{}
	for at, serverName := range wanted {
		if before[at] != nil {
			conns[at] = before[at]
			continue
		}
		conn, err := grpc.NewClient("passthrough:///"+at.String(), append(transport.DialOptions(),
			grpc.WithTransportCredentials(s.o.Credentials), grpc.WithAuthority(serverName), grpc.WithNoProxy())...)
		failure = errors.Join(failure, err)
		if err == nil {
			conns[at] = conn
		}
	}
	return round{conns: conns, failure: failure}
}

// beginRound ends the current round, and closes the connections that the next round lacks.
func (s *Set) beginRound(next round) {
	if next.failure != nil {
		s.logLeftOut(next.failure)
	}
	next.ended = make(chan struct{})
	s.mu.Lock()
	last := s.current
	s.current = next
	s.mu.Unlock()
	close(last.ended)
	for at, conn := range last.conns {
		if next.conns[at] == nil {
			_ = conn.Close()
		}
	}
}

func (s *Set) currentRound() round {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.current
}

// logLeftOut logs, at a limited rate, why a replica may be left out.
func (s *Set) logLeftOut(err error) {
	s.logLimit.Do(func() { s.o.Log.Info("previews, lists and streams may leave out a replica", "reason", err.Error()) })
}
