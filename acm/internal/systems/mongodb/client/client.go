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
	// refused is canceled, with the cause, once the dialer has rejected a reply of the server.
	refused context.Context //nolint:containedctx // it lasts as long as the client
}

// NewServers returns Servers that use the folder's username and password, of a user in the database admin, and its ca.crt, tls.crt and tls.key.
func NewServers(secrets credentials.Folder, namespace string) *Servers {
	return &Servers{secrets: secrets, namespace: namespace, clients: map[string]*client{}}
}

// Run sends a command to the database admin of this very server. The reply goes into the value, unless that is nil.
func (s *Servers) Run(ctx context.Context, address string, command bson.D, into any) error {
	client, err := s.clientFor(ctx, address)
	if err != nil {
		return err
	}
	client.dialer.allowance.Store(memory.AllowanceOf(ctx))
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(client.refused, cancel)()
	result := client.Database("admin").RunCommand(ctx, command)
	err = result.Err()
	if err == nil && into != nil {
		err = result.Decode(into)
	}
	if err == nil {
		return nil
	}
	if cause := context.Cause(client.refused); cause != nil {
		s.KeepOnly(func(other string) bool { return other != address })
		return fmt.Errorf("%s: %w", command[0].Key, cause)
	}
	// Only an error code from the server shows that the connection still works.
	commandErr, isCommandErr := errors.AsType[mongo.CommandError](err)
	if !isCommandErr || commandErr.Code == 0 {
		s.KeepOnly(func(other string) bool { return other != address })
	}
	return fmt.Errorf("%s: %w", command[0].Key, errors.Join(ctx.Err(), err))
}

// clientFor returns the client for the address, and connects on first use. It tries the port first: at a closed port the driver waits
// until the deadline, as for a server that hangs.
func (s *Servers) clientFor(ctx context.Context, address string) (*client, error) {
	s.mu.Lock()
	c := s.clients[address]
	s.mu.Unlock()
	if c != nil {
		return c, nil
	}
	o, err := s.clientOptions(address)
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
		c.Client, err = mongo.Connect(o.SetDialer(c.dialer))
		if err != nil {
			return nil, fmt.Errorf("connecting: %w", err)
		}
		s.clients[address] = c
	}
	return s.clients[address], nil
}

// clientOptions returns the driver's options for a direct connection to the address.
func (s *Servers) clientOptions(address string) (*options.ClientOptions, error) {
	o := options.Client().SetHosts([]string{address}).SetDirect(true).SetAppName("assent").SetServerMonitoringMode(options.ServerMonitoringModePoll)
	user, password, loginErr := s.secrets.To(address).Login("")
	_, tlsErr := s.secrets.To(address).TLS().Config() // the driver would hide the dialer's error behind a time-out
	if user != "" {
		o.SetAuth(options.Credential{AuthSource: "admin", Username: user, Password: password})
	}
	return o, errors.Join(loginErr, tlsErr)
}

// KeepOnly closes the connections to all addresses for which keep returns false.
func (s *Servers) KeepOnly(keep func(address string) bool) {
	// With a context that has ended, the driver does not try to say goodbye to a server that may hang.
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	var ending []*client
	s.mu.Lock()
	for address, client := range s.clients {
		if !keep(address) {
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
func (s *Servers) Close() { s.KeepOnly(func(string) bool { return false }) }
