// Package client asks Redis servers and their Sentinels how they are. The collector and the agent share it.
package client

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync"

	goredis "github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"
	"github.com/redis/go-redis/v9/maintnotifications"

	"assent.dev/assent/acm/internal/model/credentials"
	"assent.dev/assent/acm/internal/systems/common/ask"
)

// Client of one server or Sentinel. It tries everything once and gives up when the context ends.
type Client = goredis.Client

// Secrets are what servers and Sentinels want to see: the keys username and password, sentinel-username and
// sentinel-password, and ca.crt, tls.crt and tls.key for encrypted connections to both. Namespace is that of the pods.
type Secrets struct {
	credentials.Folder
	Namespace string
}

// Server makes a client of the Redis server at the address.
func (s Secrets) Server(address string) *Client { return s.client(address, "") }

// Sentinel makes a client of the Sentinel at the address.
func (s Secrets) Sentinel(address string) *Client { return s.client(address, "sentinel-") }

// quiet: whatever fails comes back as an error, and the library would write it to standard error as well.
var quiet = sync.OnceFunc(logging.Disable)

func (s Secrets) client(address, prefix string) *Client {
	quiet()
	address = Bracketed(address)
	hook := &charging{}
	c := goredis.NewClient(&goredis.Options{
		Addr: address, DialerRetries: 1, MaxRetries: -1, ContextTimeoutEnabled: true, Protocol: 2, DisableIdentity: true,
		ReadTimeout: ask.MaxTimeout, // the library's default would end a longer timeout_seconds early
		Dialer: func(ctx context.Context, network, address string) (net.Conn, error) {
			if command := hook.command.Load(); command != nil {
				ctx = ask.WithDialTrace(ctx, *command)
			}
			conn, err := s.Dial(ctx, network, address, s.Namespace)
			if err != nil {
				return nil, err
			}
			return bounded(conn, &hook.allowance), nil
		},
		MaintNotificationsConfig:   &maintnotifications.Config{Mode: maintnotifications.ModeDisabled},
		CredentialsProviderContext: func(context.Context) (string, string, error) { return s.To(address).Login(prefix) },
	})
	c.AddHook(hook)
	return c
}

// Bracketed writes an address with a port as the rest of the world does. Redis puts no brackets around IPv6, and reads
// it from the last colon on (cluster.c, clusterLoadConfig); so does whoever puts $(POD_IP):6379 into a manifest.
func Bracketed(address string) string {
	colon := strings.LastIndexByte(address, ':')
	if colon < 0 || strings.HasPrefix(address, "[") {
		return address
	}
	return net.JoinHostPort(address[:colon], address[colon+1:])
}

// discreet leaves out of errors what a command was given: old Sentinels do not know AUTH and repeat the password.
type discreet struct{}

// DialHook changes nothing.
func (discreet) DialHook(next goredis.DialHook) goredis.DialHook { return next }

// ProcessPipelineHook changes nothing: nothing here uses pipelines.
func (discreet) ProcessPipelineHook(next goredis.ProcessPipelineHook) goredis.ProcessPipelineHook {
	return next
}

// ProcessHook cuts the arguments off.
func (discreet) ProcessHook(next goredis.ProcessHook) goredis.ProcessHook {
	return func(ctx context.Context, command goredis.Cmder) error {
		err := next(ctx, command)
		if err == nil {
			return nil
		}
		if text, _, repeats := strings.Cut(err.Error(), ", with args beginning with"); repeats {
			return errors.New(text)
		}
		return err
	}
}
