package agent

import (
	"context"
	"errors"
	"strings"

	"assent.dev/assent/acm/internal/process/await"
	"assent.dev/assent/acm/internal/systems/common/agent"
	"assent.dev/assent/acm/internal/systems/redis/client"
)

// handOver lets the replica that is least behind take over from this pod's server and gives its address. Redis lets
// clients wait until the replica has every write.
func (a *clusterAgent) handOver(ctx context.Context) (string, error) {
	m, err := a.look(ctx, a.o.Server)
	if err != nil {
		return "", err
	}
	if !m.View.Self.Serves() {
		return "", agent.Waiting(a.o.Pod + " is no master")
	}
	a.locate(ctx)
	candidate, err := a.candidate(ctx, m)
	if err != nil {
		return "", err
	}
	if err := a.tell(ctx, a.addressOf(candidate), "CLUSTER", "FAILOVER"); err != nil {
		return "", err
	}
	for began := a.o.Clock.Now(); a.o.Clock.Since(began) < failoverWithin; await.Sleep(ctx, a.o.Clock, lookEvery) {
		if m, err = a.look(ctx, a.o.Server); err == nil && m.View.Self.Master != "" {
			return candidate.Address, nil
		}
	}
	return "", errors.Join(errors.New("the replica "+candidate.Address+" has not taken over"), err)
}

// candidate is the replica that has most of the master's data.
func (a *clusterAgent) candidate(ctx context.Context, master *client.Member) (*client.Node, error) {
	var best *client.Node
	var offset int64
	for _, n := range master.View.Nodes {
		if n.Master != master.View.Self.ID || n.Is("fail") || !n.Linked || a.addressOf(n) == "" {
			continue
		}
		m, err := a.look(ctx, a.addressOf(n))
		if err != nil {
			continue // it could not take over
		}
		if m.InSync(master.Server) && (best == nil || m.Offset > offset) {
			best, offset = n, m.Offset
		}
	}
	if best == nil {
		return nil, agent.Waiting("no replica is in sync")
	}
	return best, nil
}

// leave has all other nodes forget this one, and resets it. Its data is gone then; others have it.
func (a *clusterAgent) leave(ctx context.Context) (string, error) {
	// What has begun must end, or the node would follow a master that does not know it.
	ctx = context.WithoutCancel(ctx)
	m, err := a.look(ctx, a.o.Server)
	if err != nil {
		return "", err
	}
	switch v := m.View; {
	case v.Self.Serves():
		return "", agent.Waiting(a.o.Pod + " has slots still")
	case len(v.Nodes) == 1:
		return "", agent.Waiting(a.o.Pod + " is in no cluster")
	}
	others, err := a.toTell(ctx, m.View)
	if err != nil {
		return "", err
	}
	var failed []error
	for _, address := range others {
		if err := a.tell(ctx, address, "CLUSTER", "FORGET", m.View.Self.ID); err != nil && !strings.Contains(err.Error(), "Unknown node") {
			failed = append(failed, err)
		}
	}
	if len(failed) > 0 {
		return "", errors.Join(failed...)
	}
	return "the others have forgotten it", a.tell(ctx, a.o.Server, "CLUSTER", "RESET", "HARD")
}

// toTell are the addresses of the nodes that have to forget this one. It is an error unless all calls of a removal would be allowed.
func (a *clusterAgent) toTell(ctx context.Context, v *client.View) (others []string, err error) {
	a.locate(ctx)
	for _, n := range v.Nodes {
		if n == v.Self || n.Is("fail") {
			continue
		}
		if a.addressOf(n) == "" {
			return nil, agent.Waiting("the node at " + n.Address + " answers in no pod, and has to forget it too")
		}
		if err := a.mayCall(ctx, a.addressOf(n), "CLUSTER", "FORGET", "no-node"); err != nil {
			return nil, err
		}
		others = append(others, a.addressOf(n))
	}
	return others, a.mayCall(ctx, a.o.Server, "CLUSTER", "RESET", "no-mode")
}
