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

// tend sees that the pod's node is in the cluster and has a part in it. It does one thing at a time and says what.
func (a *clusterAgent) tend(ctx context.Context) (did string, err error) {
	m, err := a.look(ctx, a.o.Server)
	if err != nil {
		return "", err
	}
	v := m.View
	idle := len(v.Self.Slots) == 0 && v.Self.Master == ""
	switch {
	case idle && v.Assigned < client.AllSlots && a.o.Index < a.o.Masters && a.begins():
		first, last := share(a.o.Index, a.o.Masters)
		return fmt.Sprintf("takes slots %d to %d, since the application begins", first, last), a.tell(ctx, a.o.Server, "CLUSTER", "ADDSLOTSRANGE", first, last)
	case !v.OK:
		return a.meet(ctx, v)
	case idle:
		return a.follow(ctx, v)
	case a.forgotten(ctx, v):
		return a.meetAgain(ctx, v)
	}
	if did, err = a.forget(ctx, v); did == "" {
		return a.spread(ctx, v)
	}
	return did, err
}

// begins says whether the pod was approved as one of the first.
func (a *clusterAgent) begins() bool {
	told, err := agent.Annotations(a.o.PodInfo)
	return err == nil && told[begins] == "true"
}

// share are the slots of one of so many masters.
func share(index, masters int) (first, last int) {
	return index * client.AllSlots / masters, (index+1)*client.AllSlots/masters - 1
}

// meet introduces the node to all pods that it does not know.
func (a *clusterAgent) meet(ctx context.Context, v *client.View) (string, error) {
	known := map[string]bool{a.o.Server: true}
	for _, n := range v.Nodes {
		known[n.Address] = true
	}
	met, failed := 0, []error(nil)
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
				failed = append(failed, a.tell(ctx, a.o.Server, "CLUSTER", "MEET", ip, port))
			}
		}
	}
	if met == 0 {
		return "", errors.Join(failed...)
	}
	return "meets other nodes", errors.Join(failed...)
}

// forgotten says whether the node's master does not know it, as after a removal that stopped before the reset. The node itself
// notices nothing: Redis answers the PING of any node, and takes one in only on its MEET (cluster specification, "Node handshake").
func (a *clusterAgent) forgotten(ctx context.Context, v *client.View) bool {
	master := v.Node(v.Self.Master)
	if master == nil || !master.Linked {
		return false
	}
	m, err := a.look(ctx, master.Address)
	return err == nil && m.View.Self.ID == master.ID && m.View.Node(v.Self.ID) == nil
}

// meetAgain introduces the node to each that it knows. Gossip is slower: CLUSTER FORGET bans a node from it for a minute.
func (a *clusterAgent) meetAgain(ctx context.Context, v *client.View) (string, error) {
	var failed []error
	for _, n := range v.Nodes {
		if ip, port, err := net.SplitHostPort(n.Address); err == nil && n != v.Self && n.Linked {
			failed = append(failed, a.tell(ctx, a.o.Server, "CLUSTER", "MEET", ip, port))
		}
	}
	return "meets the other nodes again, since its master has forgotten it", errors.Join(failed...)
}

// follow makes the node a replica. A master is asked how many each has: the node itself has just come and does not know
// all yet.
func (a *clusterAgent) follow(ctx context.Context, v *client.View) (string, error) {
	masters := v.Masters()
	m, err := a.look(ctx, masters[a.o.Index%len(masters)].Address)
	if err != nil {
		return "", err
	}
	master := neediest(m.View, a.o.Index)
	if master == nil || m.View.Assigned < client.AllSlots {
		return "", errors.New("the master that was asked does not know all others yet")
	}
	return "follows " + master.Address, a.tell(ctx, a.o.Server, "CLUSTER", "REPLICATE", master.ID)
}

// neediest returns the master with the fewest replicas. The index breaks ties, so that nodes that join together choose
// different masters.
func neediest(v *client.View, index int) *client.Node {
	masters := slices.DeleteFunc(v.Masters(), func(n *client.Node) bool { return n.Is("fail") })
	if len(masters) == 0 {
		return nil
	}
	replicas := func(master *client.Node) (n int) {
		for _, r := range v.Nodes {
			if r.Master == master.ID && !r.Is("fail") {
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

// spread moves a spare replica to a master that has none. A replica that is down still counts for its master, or every
// restart of a pod would cause a full copy.
func (a *clusterAgent) spread(ctx context.Context, v *client.View) (string, error) {
	if v.Self.Master == "" {
		return "", nil
	}
	known, siblings := map[string]bool{}, []string{}
	for _, n := range v.Nodes {
		known[n.Master] = true
		if n.Master == v.Self.Master && !n.Is("fail") {
			siblings = append(siblings, n.ID)
		}
	}
	if len(siblings) < 2 || slices.Max(siblings) != v.Self.ID {
		return "", nil // another one goes, or none may
	}
	for _, master := range v.Masters() {
		if !known[master.ID] && !master.Is("fail") {
			return "follows " + master.Address + ", which has no replica", a.tell(ctx, a.o.Server, "CLUSTER", "REPLICATE", master.ID)
		}
	}
	return "", nil
}

// forget drops dead nodes whose pods are back as other ones.
func (a *clusterAgent) forget(ctx context.Context, v *client.View) (string, error) {
	for _, dead := range v.Nodes {
		if !dead.Is("fail") || dead.Host == "" || dead.Serves() {
			continue
		}
		if slices.ContainsFunc(v.Nodes, func(n *client.Node) bool {
			return n.ID != dead.ID && n.Host == dead.Host && !n.Is("fail") && (n.Linked || n == v.Self)
		}) {
			return "forgets a node whose pod " + dead.Host + " is back as another one", a.tell(ctx, a.o.Server, "CLUSTER", "FORGET", dead.ID)
		}
	}
	return "", nil
}
