package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/bound"
)

// AllSlots is how many hash slots every Redis Cluster has.
const AllSlots = 16384

// Member is a server of a Redis Cluster and how it sees the others.
type Member struct {
	*Server
	// View is nil when the server does not report it; Failure says why.
	View    *View
	Failure string
}

// View is the cluster as one of its nodes sees it. Others may see it otherwise for a while.
type View struct {
	// OK is true if the node takes requests: it knows the master of every slot, and reaches most masters.
	OK bool
	// Epoch is the highest one that the node has heard of. Assigned is how many slots have a master, be it up or down.
	Epoch    int64
	Assigned int
	// Self is the node itself. Nodes are all that it knows, itself included.
	Self  *Node
	Nodes []*Node
}

// Node is a line of CLUSTER NODES.
type Node struct {
	ID string
	// Address for clients. Host is the name that the node announces; often empty.
	Address, Host string
	Flags         []string
	// Master is the ID of the master that it follows; empty for a master.
	Master string
	// Epoch is that in which a master got its slots. If two masters report the same slot, the higher epoch wins.
	Epoch int64
	// Linked is true if the reporting node is connected to this one.
	Linked bool
	// Slots are ranges such as 0-5460. Moving are those being imported or migrated, which a node reports only for itself.
	Slots, Moving []string
}

// HasFlag reports whether the node has a flag, such as fail.
func (n *Node) HasFlag(flag string) bool { return slices.Contains(n.Flags, flag) }

// IsMasterWithSlots reports whether the node is a master with slots. Those nodes vote in failovers.
func (n *Node) IsMasterWithSlots() bool { return n.HasFlag("master") && len(n.Slots) > 0 }

// Node returns the node with the ID, or nil if the view has none.
func (v *View) Node(id string) *Node {
	if i := slices.IndexFunc(v.Nodes, func(n *Node) bool { return n.ID == id }); i >= 0 {
		return v.Nodes[i]
	}
	return nil
}

// Masters returns the masters with slots, sorted by their first slot.
func (v *View) Masters() []*Node {
	masters := slices.DeleteFunc(slices.Clone(v.Nodes), func(n *Node) bool { return !n.IsMasterWithSlots() })
	slices.SortFunc(masters, func(a, b *Node) int { return firstSlot(a) - firstSlot(b) })
	return masters
}

func firstSlot(n *Node) int {
	text, _, _ := strings.Cut(n.Slots[0], "-")
	slot, _ := strconv.Atoi(text) //nolint:errcheck // parseNode has checked it
	return slot
}

// AskMember reads INFO and the server's view of its cluster. If only the view cannot be read, Member.Failure has the reason.
func AskMember(ctx context.Context, c *Client) (*Member, error) {
	s, err := AskServer(ctx, c)
	if err != nil {
		return nil, err
	}
	m := &Member{Server: s}
	m.View, err = askView(ctx, c)
	if err != nil {
		if ctx.Err() != nil {
			return nil, err
		}
		m.Failure = bound.Reason(err)
	}
	return m, nil
}

func askView(ctx context.Context, c *Client) (*View, error) {
	info, err := textOf(ctx, c.ClusterInfo(ctx))
	if err != nil {
		return nil, fmt.Errorf("CLUSTER INFO: %w", err)
	}
	nodes, err := textOf(ctx, c.ClusterNodes(ctx))
	if err != nil {
		return nil, fmt.Errorf("CLUSTER NODES: %w", err)
	}
	return ReadView(info, nodes)
}

// ReadView reads the answers to CLUSTER INFO and CLUSTER NODES.
func ReadView(info, nodes string) (*View, error) {
	fields := ask.Fields(info, ":")
	v := &View{OK: fields["cluster_state"] == "ok"}
	var epochErr, assignedErr error
	v.Epoch, epochErr = strconv.ParseInt(fields["cluster_current_epoch"], 10, 64)
	v.Assigned, assignedErr = strconv.Atoi(fields["cluster_slots_assigned"])
	if err := errors.Join(epochErr, assignedErr); err != nil {
		return nil, fmt.Errorf("reading CLUSTER INFO: %w", err)
	}
	ranges := 0
	for line := range strings.Lines(nodes) {
		n, err := parseNode(strings.TrimSpace(line))
		if err == nil {
			err = bound.Members(len(v.Nodes) + 1)
		}
		if err != nil {
			return nil, fmt.Errorf("reading CLUSTER NODES: %w", err)
		}
		ranges += len(n.Slots)
		if ranges > AllSlots {
			return nil, fmt.Errorf("CLUSTER NODES lists more than %d ranges of slots", AllSlots)
		}
		v.Nodes = append(v.Nodes, n)
		if n.HasFlag("myself") {
			v.Self = n
		}
	}
	if v.Self == nil {
		return nil, errors.New("CLUSTER NODES does not say which node answers")
	}
	return v, nil
}

// parseNode reads one line: id, ip:port@bus[,host[,more]], flags, master, ping, pong, epoch, link, slots.
func parseNode(line string) (*Node, error) {
	words := strings.Fields(line)
	if len(words) < 8 {
		return nil, fmt.Errorf("%q has %d words, want 8 or more", line, len(words))
	}
	n := &Node{ID: words[0], Flags: strings.Split(words[2], ","), Master: strings.TrimPrefix(words[3], "-"), Linked: words[7] == "connected"}
	where := strings.Split(words[1], ",")
	address, _, _ := strings.Cut(where[0], "@")
	n.Address = Bracketed(address)
	if len(where) > 1 && !strings.Contains(where[1], "=") {
		n.Host = where[1]
	}
	var err error
	n.Epoch, err = strconv.ParseInt(words[6], 10, 64)
	if err != nil {
		return nil, fmt.Errorf("the epoch of %s: %w", n.ID, err)
	}
	for _, slots := range words[8:] {
		if strings.HasPrefix(slots, "[") {
			n.Moving = append(n.Moving, strings.Trim(slots, "[]"))
			continue
		}
		first, _, _ := strings.Cut(slots, "-")
		if _, err := strconv.Atoi(first); err != nil {
			return nil, fmt.Errorf("the slots of %s: %w", n.ID, err)
		}
		n.Slots = append(n.Slots, slots)
	}
	return n, nil
}
