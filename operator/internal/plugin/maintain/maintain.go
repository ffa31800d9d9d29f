// Package maintain upgrades the nodes of a pool: it empties each, runs the user's command, and gives the node back.
// Package upgrade makes the decisions. Their state is on a Lease, so the same command resumes after a crash.
package maintain

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/internal/plan/upgrade"
)

// Upgrade holds the user's options for one upgrade.
type Upgrade struct {
	Client client.Client
	// DryRuns is the client for the dry runs of cordons, evictions, pods and bindings. If it is nil, none are made.
	DryRuns  client.Client
	Clock    clock.Clock
	Selector labels.Selector
	// Names are sorted. If there are any, they are the pool, and Selector selects all nodes.
	Names []string
	// MaxNodes is how many nodes may be out at once, or their share of the pool.
	MaxNodes intstr.IntOrString
	// Deadline is how long a node may take to become empty, and to come back after its command.
	Deadline time.Duration
	// Reboots is true if a node counts as back only with a new boot ID.
	Reboots bool
	// Replaces is true if the command deletes the node, and a new node takes its place.
	Replaces bool
	// Skip names nodes that are taken out of the pool.
	Skip []string
	// Namespace is that of the Lease.
	Namespace string
	// Command is the text of the user's command. A run with another text starts a new upgrade.
	Command string
	// DrainFlags are the user's flags for kubectl drain.
	DrainFlags []string
	// Drain evicts the pods that are not Assent's, and Exec is the user's command. Check is nil, or must succeed after each node.
	Drain, Exec, Check NodeCommand
	// AskPolicies returns why the policies of these pods object to a cordon of their node; nil if none does.
	AskPolicies func(ctx context.Context, pods []*corev1.Pod) (*upgrade.Hold, error)
	// ReadRoles asks the ACM who leads.
	ReadRoles RoleReader
	// Out receives a line for each change. JSON selects its format, and Wide adds the waves and all findings to a forecast.
	Out        io.Writer
	JSON, Wide bool

	// lastSurvey is nil until the cluster has been read.
	lastSurvey *survey
	leaders    leaders
}

// maxNodesOf returns MaxNodes for a pool of that size. A percentage is rounded down, as a Deployment's maxUnavailable is, but not below 1.
func (u *Upgrade) maxNodesOf(size int) int {
	count, err := intstr.GetScaledValueFromIntOrPercent(&u.MaxNodes, size, false)
	if err != nil {
		return 1
	}
	return max(1, count)
}

// nodeChoice is the nodes that the user has chosen, by labels or by names.
type nodeChoice struct {
	selector labels.Selector
	names    []string
}

func (u *Upgrade) choice() nodeChoice { return nodeChoice{u.Selector, u.Names} }

func (c nodeChoice) includes(n *corev1.Node) bool {
	return c.selector.Matches(labels.Set(n.Labels)) && (len(c.names) == 0 || slices.Contains(c.names, n.Name))
}

// String returns the choice as the user has typed it, without -l.
func (c nodeChoice) String() string { return c.selector.String() + strings.Join(c.names, " ") }

// NodeCommand runs for one node, and writes to output.
type NodeCommand func(ctx context.Context, node string, output io.Writer) error

// node is a node that an upgrade has not finished.
type node struct {
	*corev1.Node
	stage upgrade.Stage
}

func (n node) isTaken() bool { return n.stage.Taken() }

// remainingNodes returns the selected nodes that a run would work on.
func remainingNodes(state upgrade.State, selected []corev1.Node) (nodes []node) {
	byUID := map[types.UID]*corev1.Node{}
	for i := range selected {
		byUID[selected[i].UID] = &selected[i]
	}
	for _, m := range state.Members {
		unfinished := m.Stage == upgrade.Pending || m.Stage.Taken()
		if byUID[m.UID] != nil && unfinished && !m.Skipped {
			nodes = append(nodes, node{byUID[m.UID], m.Stage})
		}
	}
	return nodes
}

// readState returns the stored state. It returns nil if no upgrade has begun, or if the user may not read Leases: a dry run needs only the
// role view.
func (u *Upgrade) readState(ctx context.Context) (*upgrade.State, error) {
	l := &coordinationv1.Lease{}
	err := u.Client.Get(ctx, u.leaseKey(), l)
	if apierrors.IsNotFound(err) || apierrors.IsForbidden(err) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("reading the Lease %s: %w", u.leaseKey(), err)
	}
	content, err := contentOf(l)
	return content.State, err
}

// beginState returns the state with which a run starts: the stored one if it can be resumed, and otherwise a new one.
func (u *Upgrade) beginState(stored *upgrade.State, selected []corev1.Node) (state upgrade.State, resumed bool, err error) {
	request := upgrade.Request{Command: digestOf(u.Command), Reboots: u.Reboots, Replaces: u.Replaces, Skip: u.Skip, Now: u.Clock.Now()}
	if u.Command == "" && stored != nil { // a dry run needs no --exec
		request.Command = stored.Command
	}
	state, resumed, err = upgrade.Begin(stored, selected, request)
	for _, name := range u.Names {
		if !resumed && !slices.ContainsFunc(selected, func(n corev1.Node) bool { return n.Name == name }) {
			return state, false, fmt.Errorf("there is no node %.80q; see: kubectl get nodes", name)
		}
	}
	if errors.Is(err, upgrade.ErrNoNodes) {
		err = fmt.Errorf("-l: no node has %s; see: kubectl get nodes --show-labels", u.Selector)
	}
	u.Replaces = state.Replaces // a resumed upgrade keeps the flag, and the search for obstacles reads it
	return state, resumed, err
}

// patchNode patches a Node. It fails with a conflict if the Node has changed since it was read.
func (u *Upgrade) patchNode(ctx context.Context, before, next *corev1.Node) error {
	if err := u.Client.Patch(ctx, next, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{})); err != nil {
		return fmt.Errorf("changing node %s: %w", before.Name, err)
	}
	return nil
}
