//go:build !etcdonly

package record

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"

	"github.com/redis/go-redis/v9"
)

type redisMember struct {
	sentinel *redis.SentinelClient
	address  string
}

// Redis connects to the Sentinel beside a Redis server. The Sentinels are the voters, and only they know who is master.
func Redis(address string) (Member, error) { return Login{}.Redis(address) }

// Redis is the same with a login.
func (l Login) Redis(address string) (Member, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, fmt.Errorf("reading the address of a server: %w", err)
	}
	sentinel := redis.NewSentinelClient(&redis.Options{
		Addr: net.JoinHostPort(host, "26379"), Password: l.Password, MaxRetries: -1, DialerRetries: 1, ContextTimeoutEnabled: true, Protocol: 2,
	})
	return &redisMember{sentinel, address}, nil
}

// Close ends the connection.
func (m *redisMember) Close() error { return m.sentinel.Close() }

// Ask asks the Sentinel. One that watches no master is up and says no more.
func (m *redisMember) Ask(ctx context.Context) (Status, error) {
	const name = "redis"
	master, err := m.sentinel.Master(ctx, name).Result()
	if _, ok := errors.AsType[redis.Error](err); ok {
		return Status{}, nil
	}
	if err != nil {
		return Status{}, err
	}
	epoch, err := strconv.ParseUint(master["config-epoch"], 10, 64)
	if err != nil {
		return Status{}, fmt.Errorf("reading config-epoch: %w", err)
	}
	others, err := m.sentinel.Sentinels(ctx, name).Result()
	if err != nil {
		return Status{}, err
	}
	s := Status{Term: epoch + 1, Led: master["flags"] == "master", Voters: []string{m.address}}
	if s.Led {
		s.Leader = net.JoinHostPort(master["ip"], master["port"])
	}
	for _, o := range others {
		s.Voters = append(s.Voters, net.JoinHostPort(o["ip"], master["port"]))
	}
	return s, nil
}
