// Package client talks to single members of a replica set, for the collector and the agent.
package client

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"assent.dev/assent/acm/internal/model/credentials"
	"assent.dev/assent/acm/internal/process/memory"
	"assent.dev/assent/acm/internal/systems/common/ask"
)

// Servers keeps a connection to each server that answers. Several goroutines may use it.
type Servers struct {
	secrets   credentials.Folder
	namespace string

	mu      sync.Mutex
	clients map[string]*client
}

type client struct {
	*mongo.Client
	dialer *dialer
	// refused ends, with the cause, once a reply of the server was withheld.
	refused context.Context //nolint:containedctx // the client's own life
}

// NewServers uses the folder's username and password, of a user in the database admin, and its ca.crt, tls.crt and tls.key.
func NewServers(secrets credentials.Folder, namespace string) *Servers {
	return &Servers{secrets: secrets, namespace: namespace, clients: map[string]*client{}}
}

// Run sends a command to the database admin of this very server. The reply goes into the value, unless that is nil.
func (s *Servers) Run(ctx context.Context, address string, command bson.D, into any) error {
	client, err := s.client(ctx, address)
	if err != nil {
		return err
	}
	client.dialer.allowance.Store(memory.AllowanceOf(ctx))
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(client.refused, cancel)()
	result := client.Database("admin").RunCommand(ctx, command)
	if err = result.Err(); err == nil && into != nil {
		err = result.Decode(into)
	}
	if err == nil {
		return nil
	}
	if cause := context.Cause(client.refused); cause != nil {
		s.Keep(func(other string) bool { return other != address })
		return fmt.Errorf("%s: %w", command[0].Key, cause)
	}
	if refused, ok := errors.AsType[mongo.CommandError](err); !ok || refused.Code == 0 {
		s.Keep(func(other string) bool { return other != address })
	}
	return fmt.Errorf("%s: %w", command[0].Key, errors.Join(ctx.Err(), err))
}

// client connects unless there is a connection. It tries the port first: at a closed port the driver waits until the
// deadline, as for a server that hangs.
func (s *Servers) client(ctx context.Context, address string) (*client, error) {
	s.mu.Lock()
	c := s.clients[address]
	s.mu.Unlock()
	if c != nil {
		return c, nil
	}
	o, err := s.options(address)
	if err != nil {
		return nil, err
	}
	if err := ask.Listens(ctx, address); err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.clients[address] == nil {
		c = &client{dialer: &dialer{secrets: s.secrets, namespace: s.namespace}}
		c.refused, c.dialer.refuse = context.WithCancelCause(context.Background())
		c.dialer.allowance.Store(memory.AllowanceOf(ctx))
		if c.Client, err = mongo.Connect(o.SetDialer(c.dialer)); err != nil {
			return nil, fmt.Errorf("connecting: %w", err)
		}
		s.clients[address] = c
	}
	return s.clients[address], nil
}

func (s *Servers) options(address string) (*options.ClientOptions, error) {
	o := options.Client().SetHosts([]string{address}).SetDirect(true).SetAppName("assent").SetServerMonitoringMode(options.ServerMonitoringModePoll)
	user, password, err1 := s.secrets.To(address).Login("")
	_, err2 := s.secrets.To(address).TLS().Config() // the driver would hide the dialer's error behind a time-out
	if user != "" {
		o.SetAuth(options.Credential{AuthSource: "admin", Username: user, Password: password})
	}
	return o, errors.Join(err1, err2)
}

// Keep ends the connections to all addresses that do not fit.
func (s *Servers) Keep(fits func(address string) bool) {
	// With a context that has ended, the driver does not try to say goodbye to a server that may hang.
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	var ending []*client
	s.mu.Lock()
	for address, client := range s.clients {
		if !fits(address) {
			ending = append(ending, client)
			delete(s.clients, address)
		}
	}
	s.mu.Unlock()
	for _, client := range ending {
		_ = client.Disconnect(ended) //nolint:errcheck // the connections are closed either way
	}
}

// Close ends all connections.
func (s *Servers) Close() { s.Keep(func(string) bool { return false }) }
