package transport

import (
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/keepalive"
)

// Sizes are in bytes. What is larger ends in ResourceExhausted, at either end.
const (
	// MaxMessage is the largest response, and the largest request that an ACM of any release takes.
	MaxMessage = 64 << 20
	// MaxRequest is the largest request: a set of 100,000 pods fits, with the longest names and all waiting.
	MaxRequest = 96 << 20
)

const (
	// A silent connection is pinged after pingAfter, and closed after dead: a node that loses power sends no reset.
	pingAfter = 15 * time.Second
	dead      = 5 * time.Second
	// leastPing leaves other clients room to ask more often than ours.
	leastPing = 5 * time.Second
	// age of a connection after which the client looks up all replicas anew, and shows its certificate again. Calls that
	// are under way have the grace to end.
	age   = 5 * time.Minute
	grace = 30 * time.Second
	// reconnect is the longest pause between attempts to connect. Every step waits for it when the only ACM returns.
	reconnect = 500 * time.Millisecond
	// window is how many bytes may be under way unacknowledged. Without a fixed window, gRPC estimates one by sending a
	// ping for nearly every message.
	window = 4 << 20
)

// WantsTLS tells from the message of a failed call over a plain connection that the other end speaks TLS: it hangs up at once.
func WantsTLS(message string) bool { return strings.Contains(message, "server preface: EOF") }

// ServerOptions are for an ACM.
func ServerOptions() []grpc.ServerOption { return serverOptions(age) }

func serverOptions(age time.Duration) []grpc.ServerOption {
	return []grpc.ServerOption{
		grpc.MaxRecvMsgSize(MaxRequest),
		grpc.MaxSendMsgSize(MaxMessage),
		grpc.StaticStreamWindowSize(window),
		grpc.StaticConnWindowSize(window),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: leastPing, PermitWithoutStream: true}),
		grpc.KeepaliveParams(keepalive.ServerParameters{MaxConnectionAge: age, MaxConnectionAgeGrace: grace, Time: pingAfter, Timeout: dead}),
	}
}

// DialOptions are for an ACM's clients. ForApplication chooses one of the addresses behind a name.
// Other calls go to each address in turn. An address is left out while it cannot be reached.
func DialOptions() []grpc.DialOption {
	return []grpc.DialOption{
		grpc.WithDefaultServiceConfig(`{"loadBalancingConfig":[{"` + byApplication + `":{}}]}`),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(MaxMessage), grpc.MaxCallSendMsgSize(MaxRequest)),
		grpc.WithStaticStreamWindowSize(window),
		grpc.WithStaticConnWindowSize(window),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: pingAfter, Timeout: dead, PermitWithoutStream: true}),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: 100 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2, MaxDelay: reconnect},
			MinConnectTimeout: 2 * time.Second,
		}),
	}
}
