// Package agent is the agent beside a node of Elasticsearch or OpenSearch. While its pod is to leave, it keeps
// the node's name in the allocation filter, so that the shards move away. Where there is a shutdown API, it also
// registers the node for removal, so that tasks such as machine learning jobs move.
//
// Both outlast the node, and would keep shards from a new pod of the same name. So any agent removes them once the
// node has gone, and the node's own agent does when the step is canceled. Agents remove only what an agent has set: each
// notes its node in the cluster's user-defined metadata.
//
// Source of the rules: Elasticsearch's reference on cluster-level shard allocation filtering and on the node lifecycle
// API.
package agent

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"assent.dev/assent/acm/internal/systems/common/agent"
	"assent.dev/assent/acm/internal/systems/common/web"
	"assent.dev/assent/acm/internal/systems/elasticsearch/client"
)

const (
	filter = client.ExcludeByName
	// notePrefix and a node's ID form the key of a note. Its value is the name that an agent has put into the filter.
	notePrefix = "cluster.metadata.assent.excluded."
	// timeout bounds the requests of one round.
	timeout = 30 * time.Second
)

// leaveActions both mean that the pod is to leave. Once the node is excluded, the policy requests only the second one.
var leaveActions = []string{"allocation.exclude", "shards.drain"}

// Options of an agent.
type Options struct {
	agent.Sidecar
	// UndoAfter is how long the need to leave must be gone to count as canceled. The notes are read as often.
	UndoAfter time.Duration
}

// node is the agent of one Elasticsearch node.
type node struct {
	Options
	web *web.Client
	// lastNeeded is when a need for the pod to leave was last open, or when the agent started.
	lastNeeded time.Time
	// lastUndoCheck is when the notes were last read.
	lastUndoCheck time.Time
	// registered is true once the node is registered with the shutdown API.
	registered bool
}

// Run handles the pod's needs until ctx ends.
func Run(ctx context.Context, o Options) {
	n := &node{Options: o, web: web.New(o.Secrets, o.Namespace), lastNeeded: o.Clock.Now()}
	defer n.web.Close()
	actions := agent.Actions{leaveActions[0]: n.excludeOwnNode, leaveActions[1]: n.excludeOwnNode}
	agent.Run(ctx, o.Loop, actions.For(o.Pod), n.undoUnneededExclusion)
}

// excludeOwnNode adds the node to the allocation filter. If an agent has already done so, it registers the node with the shutdown API.
func (n *node) excludeOwnNode(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	id, name, err := n.localNode(ctx)
	if err != nil {
		return "", err
	}
	s, err := n.readSettings(ctx)
	if err != nil {
		return "", err
	}
	if excluded := s.Excluded(); !slices.Contains(excluded, name) {
		n.registered = false
		return name + " gets no more shards", n.writeFilter(ctx, s, append(excluded, name), id, name)
	}
	if n.registered || s.Persistent[notePrefix+id] == nil {
		return "", agent.Waiting("the node is excluded")
	}
	err = n.callShutdownAPI(ctx, http.MethodPut, id, map[string]string{"type": "remove", "reason": "Assent removes pod " + n.Pod})
	n.registered = err == nil
	return "registered the node with the shutdown API, if the cluster has one", err
}

// callShutdownAPI registers (PUT) or unregisters (DELETE) a node's removal, and succeeds if there is no such API. Only a write shows
// whether there is one: OpenSearch answers GET _nodes/shutdown with 200, as a search for a node of that name.
// 404 is also the answer for a node that was not registered.
func (n *node) callShutdownAPI(ctx context.Context, method, id string, body any) error {
	err := n.web.Send(ctx, method, n.web.URL(n.Server, "/_nodes/"+url.PathEscape(id)+"/shutdown"), body)
	if web.Refusal(err, http.StatusNotFound, http.StatusMethodNotAllowed) != nil {
		return nil
	}
	return err
}

// undoUnneededExclusion removes one exclusion that is no longer needed. It checks at most once in UndoAfter.
func (n *node) undoUnneededExclusion(ctx context.Context, needs []agent.Need[struct{}]) (string, error) {
	isOwnLeave := func(need agent.Need[struct{}]) bool {
		return need.Subject == n.Pod && slices.Contains(leaveActions, need.Action)
	}
	if slices.ContainsFunc(needs, isOwnLeave) {
		n.lastNeeded = n.Clock.Now()
	}
	if n.Clock.Since(n.lastUndoCheck) < n.UndoAfter {
		return "", nil
	}
	n.lastUndoCheck = n.Clock.Now()
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	s, err := n.readSettings(ctx)
	if err != nil {
		return "", err
	}
	id, err := n.findUnneededExclusion(ctx, s)
	if err != nil || id == "" {
		return "", err
	}
	return n.removeExclusion(ctx, s, id)
}

// removeExclusion removes a noted node from the shutdown API and from the allocation filter, and deletes its note.
func (n *node) removeExclusion(ctx context.Context, s *client.Settings, id string) (string, error) {
	n.registered = false // the need may return before the exclusion is taken back
	if err := n.callShutdownAPI(ctx, http.MethodDelete, id, nil); err != nil {
		return "", err
	}
	name := fmt.Sprint(s.Persistent[notePrefix+id])
	remaining := slices.DeleteFunc(s.Excluded(), func(other string) bool { return other == name })
	return name + " may get shards again", n.writeFilter(ctx, s, remaining, id, nil)
}

// findUnneededExclusion returns the ID of a noted node that has left the cluster, or of the agent's own node if its step was canceled.
// It returns "" if there is none.
func (n *node) findUnneededExclusion(ctx context.Context, s *client.Settings) (string, error) {
	for _, key := range slices.Sorted(maps.Keys(s.Persistent)) {
		id, noted := strings.CutPrefix(key, notePrefix)
		if !noted {
			continue
		}
		own, _, err := n.localNode(ctx)
		if err != nil {
			return "", err
		}
		var cluster nodeList
		if err := n.web.Get(ctx, n.web.URL(n.Server, "/_cluster/state/nodes?filter_path=nodes.*.name"), &cluster); err != nil {
			return "", err
		}
		_, inCluster := cluster.Nodes[id]
		isCanceled := id == own && n.Clock.Since(n.lastNeeded) >= n.UndoAfter
		if !inCluster || isCanceled {
			return id, nil
		}
	}
	return "", nil
}

// nodeList is an answer that lists nodes by ID.
type nodeList struct {
	Nodes map[string]struct {
		Name string `json:"name"`
	} `json:"nodes"`
}

// localNode returns the ID and name of the node in this pod.
func (n *node) localNode(ctx context.Context) (id, name string, err error) {
	var local nodeList
	if err := n.web.Get(ctx, n.web.URL(n.Server, "/_nodes/_local/http?filter_path=nodes.*.name"), &local); err != nil {
		return "", "", err
	}
	for id, info := range local.Nodes {
		return id, info.Name, nil
	}
	return "", "", errors.New("/_nodes/_local lists no node")
}

func (n *node) readSettings(ctx context.Context) (*client.Settings, error) {
	s := &client.Settings{}
	return s, n.web.Get(ctx, n.web.URL(n.Server, "/_cluster/settings?flat_settings=true"), s)
}

// writeFilter sets the allocation filter and a node's note in one request. note is the node's name, or nil to delete the note.
// The filter stays transient if it is transient in current, because a transient setting hides a persistent one.
//
// Settings have no version, so two agents can overwrite each other. If a name is lost that way, the policy requests it again.
// If a removed name returns, a person must remove it; the policy reports that with elasticsearch.excluded.
func (n *node) writeFilter(ctx context.Context, current *client.Settings, excluded []string, id string, note any) error {
	change := client.Settings{Persistent: map[string]any{notePrefix + id: note}, Transient: map[string]any{}}
	layer := change.Persistent
	if current.Transient[filter] != nil {
		layer = change.Transient
	}
	layer[filter] = nil
	if len(excluded) > 0 {
		layer[filter] = strings.Join(excluded, ",")
	}
	return n.web.Send(ctx, http.MethodPut, n.web.URL(n.Server, "/_cluster/settings"), change)
}
