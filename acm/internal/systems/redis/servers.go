package redis

import (
	"context"
	"strings"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/collectorapi"
	"assent.dev/assent/acm/internal/systems/common/lag"
	"assent.dev/assent/acm/internal/systems/redis/client"
)

const (
	defaultPort    = 6379
	portAnnotation = "assent.dev/redis-port"
)

// access has the port and credentials with which the collectors reach the servers of one application.
type access struct {
	port    int
	secrets client.Secrets
	clients *ask.Connections[*client.Client]
}

func accessTo(dir string, a decision.ApplicationRef, settings map[string]any) access {
	secrets := client.Secrets{Folder: collectorapi.Credentials(dir, a, settings), Namespace: a.Namespace}
	return access{port: collectorapi.Port(settings, defaultPort), secrets: secrets, clients: &ask.Connections[*client.Client]{}}
}

// Close frees the connections.
func (a access) Close() { a.clients.Close() }

// askProcess calls query with a client of the pod's process at the address. newClient is called unless one is kept.
func askProcess[T any](
	ctx context.Context, a access, p *facts.Pod, address string, newClient func(string) *client.Client, query func(*client.Client) (*T, error),
) (found *T, _ error) {
	open := func() (*client.Client, error) { return newClient(address), nil }
	err := a.clients.Use(ctx, p, address, open, func(c *client.Client) (err error) {
		found, err = query(c)
		return err
	})
	return found, err
}

// serverAnswer is a pointer to an answer that includes a client.Server.
type serverAnswer[T any] interface {
	*T
	SetEmptied(dir string)
}

// askServers calls query for the server of each pod. A server that writes to no lasting volume counts as one that writes nothing.
func askServers[T any, A serverAnswer[T]](
	ctx context.Context, a access, s *facts.Snapshot, query func(context.Context, *client.Client) (*T, error),
) map[string]ask.Answer[T] {
	return ask.Pods(ctx, s, func(ctx context.Context, p *facts.Pod) (*T, error) {
		return askProcess(ctx, a, p, ask.Address(p, portAnnotation, a.port), a.secrets.Server, func(c *client.Client) (*T, error) {
			answer, err := query(ctx, c)
			if err != nil {
				return nil, err
			}
			isEmptied, dir, err := client.EmptiedByRestart(ctx, c, p)
			if isEmptied {
				A(answer).SetEmptied(dir)
			}
			return answer, err
		})
	})
}

// setLoadAndDisk sets the facts that every server reports, whatever its role is.
func setLoadAndDisk(m *facts.Member, s *client.Server) {
	m.Persists = new(!s.Volatile)
	m.DataDir = s.LostDir
	m.Unsaved = s.Unsaved()
	m.DiskError = s.DiskError()
	m.Condition = s.Condition()
	m.RequestsPerSecond = ask.Number(s.Info["instantaneous_ops_per_sec"])
	m.Connections = ask.Number(s.Info["connected_clients"])
}

// historyOf returns the replication ID and the one before it. A promoted replica keeps its master's ID as the second one, which is
// otherwise all zeros (the Redis documentation, "Replication ID explained").
func historyOf(id, previous string) (ids []string) {
	for _, id := range []string{id, previous} {
		if strings.Trim(id, "0") != "" {
			ids = append(ids, strings.Clone(id))
		}
	}
	return ids
}

const noMaster = "there is no master to compare with"

// offsets remembers how far the masters were in earlier collections.
type offsets struct{ lag.Meter[int64] }

// isInSync reports whether a server follows the master, and has what that had some seconds ago.
func (o *offsets) isInSync(s, master *client.Server) bool {
	goal := o.Goal(master.History, master.Offset)
	_, follows := s.Lag(master)
	return follows && goal.CaughtUp(s.Offset >= min(goal.Position, master.Offset), s.InSync(master))
}

// setLag sets lag and caught_up by comparing a server with its master.
func (o *offsets) setLag(m *facts.Member, s, master *client.Server) {
	m.CaughtUp = new(o.isInSync(s, master) && !s.WritesFirstLog())
	if bytes, follows := s.Lag(master); follows {
		m.Lag = new(float64(bytes))
	} else {
		m.Unknown["lag"] = "it is not connected to its master, or receives a full copy"
	}
}
