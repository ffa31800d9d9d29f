package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"assent.dev/assent/acm/internal/systems/common/agent"
	"assent.dev/assent/acm/internal/systems/redis/client"
)

const (
	// failoverWithin is longer than Redis tries to let a replica take over.
	failoverWithin = 10 * time.Second
	// begins is the parameter of an approval that the application begins.
	begins = "redis-cluster-begins"
)

// ClusterOptions are those of the agent in a Redis Cluster.
type ClusterOptions struct {
	Options
	// Index of the pod.
	Index int
	// Peers are hosts with ports that lead to all pods, this one included.
	Peers []string
	// Masters is how many share the slots when the application begins: the pods with the lowest indices.
	Masters int
	// UndoAfter is how long the need to leave must be gone before the node joins again: longer than a Pod takes to be
	// told anew.
	UndoAfter time.Duration
}

// clusterAgent keeps its pod's node in the cluster and prepares steps on it.
type clusterAgent struct {
	o ClusterOptions
	// left is when the pod was last asked to leave.
	left time.Time
	// pods has the address of each node, by ID. It is nil in a sidecar.
	pods map[string]string
}

// RunInCluster keeps the pod's node in its Redis Cluster and prepares steps on it, until ctx ends.
func RunInCluster(ctx context.Context, o ClusterOptions) {
	a := &clusterAgent{o: o}
	agent.Run(ctx, o.Loop, agent.Actions{agent.TransferLeader: a.handOver, agent.RemoveMember: a.leave}.For(o.Pod), a.upkeep)
}

// upkeep keeps the node in the cluster, unless the node was asked to leave.
func (a *clusterAgent) upkeep(ctx context.Context, needs []agent.Need[struct{}]) (string, error) {
	if slices.ContainsFunc(needs, func(n agent.Need[struct{}]) bool { return n.Action == agent.RemoveMember && n.Subject == a.o.Pod }) {
		a.left = a.o.Clock.Now()
	}
	if a.o.Clock.Since(a.left) < a.o.UndoAfter {
		return "", nil
	}
	return a.tend(ctx)
}

// locate finds the nodes in the pods, before a need is met.
func (a *clusterAgent) locate(ctx context.Context) {
	a.pods = a.o.locate(ctx, func(ctx context.Context, address string) (string, error) {
		m, err := a.look(ctx, address)
		if err != nil {
			return "", err
		}
		return m.View.Self.ID, nil
	})
}

// addressOf is empty for a node that answers in none of the pods.
func (a *clusterAgent) addressOf(n *client.Node) string {
	if a.pods == nil {
		return n.Address
	}
	return a.pods[n.ID]
}

// mayCall is client.MayCall for one call.
func (a *clusterAgent) mayCall(ctx context.Context, address string, invalid ...any) error {
	c := a.o.Secrets.Server(address)
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return client.MayCall(ctx, c, invalid...)
}

// look asks the node at the address how it sees the cluster.
func (a *clusterAgent) look(ctx context.Context, address string) (*client.Member, error) {
	c := a.o.Secrets.Server(address)
	defer c.Close()
	m, err := ask(ctx, c, client.AskMember)
	if err == nil && m.View == nil {
		err = errors.New(m.Failure)
	}
	if err != nil {
		return nil, fmt.Errorf("asking %s: %w", address, err)
	}
	return m, nil
}

// tell sends a command to a server.
func (a *clusterAgent) tell(ctx context.Context, address string, command ...any) error {
	c := a.o.Secrets.Server(address)
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	if err := c.Do(ctx, command...).Err(); err != nil {
		return fmt.Errorf("%v at %s: %w", command, address, err)
	}
	return nil
}
