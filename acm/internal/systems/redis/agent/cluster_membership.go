package agent

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"

	"assent.dev/assent/acm/internal/systems/common/agent"
	"assent.dev/assent/acm/internal/systems/redis/client"
)

// maintainMembership keeps the pod's node in the cluster, as a master or a replica. It takes at most one step, and describes it.
func (a *clusterAgent) maintainMembership(ctx context.Context) (did string, err error) {
	m, err := a.queryNode(ctx, a.o.Server)
	if err != nil {
		return "", err
	}
	v := m.View
	hasNoRole := len(v.Self.Slots) == 0 && v.Self.Master == ""
	isFirstMaster := a.o.Index < a.o.Masters
	switch {
	case hasNoRole && v.Assigned < client.AllSlots && isFirstMaster && a.mayBeginCluster():
		first, last := slotRange(a.o.Index, a.o.Masters)
		did = fmt.Sprintf("takes slots %d to %d, since the application begins", first, last)
		return did, a.sendCommand(ctx, a.o.Server, "CLUSTER", "ADDSLOTSRANGE", first, last)
	case !v.OK:
		return a.meetPeers(ctx, v)
	case hasNoRole:
		return a.becomeReplica(ctx, v)
	case a.isForgottenByMaster(ctx, v):
		return a.meetAgain(ctx, v)
	}
	did, err = a.forgetReplacedNode(ctx, v)
	if did == "" {
		return a.moveSpareReplica(ctx, v)
	}
	return did, err
}

// mayBeginCluster reports whether the pod was approved as one of the first of a new cluster.
func (a *clusterAgent) mayBeginCluster() bool {
	annotations, err := agent.Annotations(a.o.PodInfo)
	return err == nil && annotations[beginsAnnotation] == "true"
}

// slotRange returns the slots of the master with the index, if all slots are divided evenly among the masters.
func slotRange(index, masters int) (first, last int) {
	return index * client.AllSlots / masters, (index+1)*client.AllSlots/masters - 1
}

// meetPeers sends CLUSTER MEET for each pod that the node does not know.
func (a *clusterAgent) meetPeers(ctx context.Context, v *client.View) (string, error) {
	known := map[string]bool{a.o.Server: true}
	for _, n := range v.Nodes {
		known[n.Address] = true
	}
	met := 0
	var failed []error
	for _, peer := range a.o.Peers {
		host, port, err := net.SplitHostPort(peer)
		if err != nil {
			return "", fmt.Errorf("reading a peer's address: %w", err)
		}
		addresses, err := net.DefaultResolver.LookupHost(ctx, host)
		if err != nil {
			failed = append(failed, err)
		}
		for _, ip := range addresses {
			if address := net.JoinHostPort(ip, port); !known[address] {
				known[address] = true
				met++
				failed = append(failed, a.sendCommand(ctx, a.o.Server, "CLUSTER", "MEET", ip, port))
			}
		}
	}
	if met == 0 {
		return "", errors.Join(failed...)
	}
	return "meets other nodes", errors.Join(failed...)
}

// isForgottenByMaster reports whether the node's master does not know it, as after a removal that stopped before the reset. The node itself
// notices nothing: Redis answers the PING of any node, and admits one only on its MEET (cluster specification, "Node handshake").
func (a *clusterAgent) isForgottenByMaster(ctx context.Context, v *client.View) bool {
	master := v.Node(v.Self.Master)
	if master == nil || !master.Linked {
		return false
	}
	m, err := a.queryNode(ctx, master.Address)
	return err == nil && m.View.Self.ID == master.ID && m.View.Node(v.Self.ID) == nil
}

// meetAgain sends CLUSTER MEET for each node that this one knows. Gossip is slower: CLUSTER FORGET bans a node from it for a minute.
func (a *clusterAgent) meetAgain(ctx context.Context, v *client.View) (string, error) {
	var failed []error
	for _, n := range v.Nodes {
		ip, port, err := net.SplitHostPort(n.Address)
		if err == nil && n != v.Self && n.Linked {
			failed = append(failed, a.sendCommand(ctx, a.o.Server, "CLUSTER", "MEET", ip, port))
		}
	}
	return "meets the other nodes again, since its master has forgotten it", errors.Join(failed...)
}

// becomeReplica makes the node a replica of the master with the fewest replicas. It counts them in a master's view, because this node
// has just joined and does not know all nodes yet.
func (a *clusterAgent) becomeReplica(ctx context.Context, v *client.View) (string, error) {
	masters := v.Masters()
	m, err := a.queryNode(ctx, masters[a.o.Index%len(masters)].Address)
	if err != nil {
		return "", err
	}
	master := masterWithFewestReplicas(m.View, a.o.Index)
	if master == nil || m.View.Assigned < client.AllSlots {
		return "", errors.New("the master that was asked does not know all others yet")
	}
	return "follows " + master.Address, a.sendCommand(ctx, a.o.Server, "CLUSTER", "REPLICATE", master.ID)
}

// masterWithFewestReplicas returns the master with the fewest replicas. The index breaks ties, so that nodes that join together choose
// different masters.
func masterWithFewestReplicas(v *client.View, index int) *client.Node {
	masters := slices.DeleteFunc(v.Masters(), func(n *client.Node) bool { return n.HasFlag("fail") })
	if len(masters) == 0 {
		return nil
	}
	replicas := func(master *client.Node) (n int) {
		for _, r := range v.Nodes {
			if r.Master == master.ID && !r.HasFlag("fail") {
				n++
			}
		}
		return n
	}
	best := masters[index%len(masters)]
	for _, m := range masters {
		if replicas(m) < replicas(best) {
			best = m
		}
	}
	return best
}

// moveSpareReplica makes this node follow a master without replicas, if its own master has another replica. A replica that is down still
// counts for its master, or every restart of a pod would cause a full copy.
func (a *clusterAgent) moveSpareReplica(ctx context.Context, v *client.View) (string, error) {
	if v.Self.Master == "" {
		return "", nil
	}
	hasReplica := map[string]bool{}
	var siblings []string
	for _, n := range v.Nodes {
		hasReplica[n.Master] = true
		if n.Master == v.Self.Master && !n.HasFlag("fail") {
			siblings = append(siblings, n.ID)
		}
	}
	if len(siblings) < 2 || slices.Max(siblings) != v.Self.ID {
		return "", nil // only the replica with the highest ID moves, and never the last one
	}
	for _, master := range v.Masters() {
		if !hasReplica[master.ID] && !master.HasFlag("fail") {
			return "follows " + master.Address + ", which has no replica", a.sendCommand(ctx, a.o.Server, "CLUSTER", "REPLICATE", master.ID)
		}
	}
	return "", nil
}

// forgetReplacedNode sends CLUSTER FORGET for one failed node without slots whose host name a live node now has.
func (a *clusterAgent) forgetReplacedNode(ctx context.Context, v *client.View) (string, error) {
	for _, dead := range v.Nodes {
		if !dead.HasFlag("fail") || dead.Host == "" || dead.IsMasterWithSlots() {
			continue
		}
		isReplacement := func(n *client.Node) bool {
			isLive := !n.HasFlag("fail") && (n.Linked || n == v.Self)
			return n.ID != dead.ID && n.Host == dead.Host && isLive
		}
		if slices.ContainsFunc(v.Nodes, isReplacement) {
			return "forgets a node whose pod " + dead.Host + " is back with a new node ID", a.sendCommand(ctx, a.o.Server, "CLUSTER", "FORGET", dead.ID)
		}
	}
	return "", nil
}
