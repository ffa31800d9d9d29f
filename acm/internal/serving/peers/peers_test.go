package peers

import (
	"context"
	"errors"
	"maps"
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials/insecure"
)

// setBehind makes a set with one name. Each call of lookUp is a round in which the name has these addresses; without
// addresses the look-up fails. No connection is ever used.
func setBehind(t *testing.T) (s *Set, lookUp func(addresses ...string)) {
	t.Helper()
	var found []netip.Addr
	s, err := New(Options{
		Names: []string{"acm.test:50051"}, Credentials: insecure.NewCredentials(), Timeout: time.Millisecond,
		Lookup: func(context.Context, string, string) ([]netip.Addr, error) {
			if found == nil {
				return nil, errors.New("no such host")
			}
			return found, nil
		},
	})
	require.NoError(t, err)
	t.Cleanup(func() { s.beginRound(round{}) })
	own, err := addressesOf(&net.TCPAddr{IP: net.IPv6unspecified, Port: 50051})
	require.NoError(t, err)
	return s, func(addresses ...string) {
		found = nil
		for _, a := range addresses {
			found = append(found, netip.MustParseAddr(a))
		}
		s.beginRound(s.resolvePeers(t.Context(), own))
	}
}

func TestTheSetFollowsItsNameAndLeavesItsOwnReplicaOut(t *testing.T) {
	s, lookUp := setBehind(t)
	two, three := netip.MustParseAddrPort("127.0.0.2:50051"), netip.MustParseAddrPort("127.0.0.3:50051")
	lookUp("::ffff:127.0.0.1", "127.0.0.2")
	first := s.currentRound().conns
	require.Equal(t, []netip.AddrPort{two}, slices.Collect(maps.Keys(first)))

	lookUp()
	require.Same(t, first[two], s.currentRound().conns[two], "a failed look-up keeps the peers")
	require.ErrorContains(t, s.currentRound().failure, "no such host")

	lookUp("127.0.0.3")
	require.Equal(t, []netip.AddrPort{three}, slices.Collect(maps.Keys(s.currentRound().conns)))
	require.NoError(t, s.currentRound().failure)
	require.Equal(t, connectivity.Shutdown, first[two].GetState())
}

func TestAPeerThatHangsIsLeftOut(t *testing.T) {
	s, lookUp := setBehind(t)
	lookUp("127.0.0.2", "127.0.0.3")
	answers := Ask(t.Context(), s, func(ctx context.Context, peer *grpc.ClientConn) (string, error) {
		if peer.Target() == "passthrough:///127.0.0.2:50051" {
			<-ctx.Done()
			return "", ctx.Err()
		}
		return "here", nil
	})
	require.Equal(t, []string{"here"}, slices.Collect(maps.Values(answers)))
}

func TestANameNeedsAHostAndAPort(t *testing.T) {
	for _, text := range []string{"", "acm", ":50051", "acm:0", "acm:grpc", "acm:70000", "dns:///acm:50051"} {
		_, err := New(Options{Names: []string{text}})
		require.ErrorContains(t, err, "is not HOST:PORT; want for example", text)
	}
}
