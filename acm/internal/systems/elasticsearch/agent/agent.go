// Package agent is the agent beside a node of Elasticsearch or OpenSearch. While its pod is to leave, it keeps
// the node's name in the allocation filter, so that the shards move away. Where there is a shutdown API, it also
// registers the node for removal, so that tasks such as machine learning jobs move.
//
// Both outlast the node, and would keep shards from a new pod of the same name. So any agent takes them back once the
// node has gone, and the own agent when the step is called off. Agents take back only what an agent has set: each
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
	// note, followed by a node's ID, has the name that an agent has put into the filter.
	note = "cluster.metadata.assent.excluded."
	// timeout bounds the requests of one round.
	timeout = 30 * time.Second
)

// actions both mean that the pod is to leave. The policy asks for the second one alone once the node is excluded.
var actions = []string{"allocation.exclude", "shards.drain"}

// Options of an agent.
type Options struct {
	agent.Sidecar
	// UndoAfter is how long the need to leave must be gone to count as canceled. The notes are read as often.
	UndoAfter time.Duration
}

type node struct {
	Options
	web *web.Client
	// wanted is when the pod was last to leave, or the agent started. tidied is when the notes were last read.
	wanted, tidied time.Time
	// registered says that the shutdown API has been told.
	registered bool
}

// Run handles the pod's needs until ctx ends.
func Run(ctx context.Context, o Options) {
	n := &node{Options: o, web: web.New(o.Secrets, o.Namespace), wanted: o.Clock.Now()}
	defer n.web.Close()
	agent.Run(ctx, o.Loop, agent.Actions{actions[0]: n.exclude, actions[1]: n.exclude}.For(o.Pod), n.tidy)
}

func (n *node) exclude(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	id, name, err := n.who(ctx)
	if err != nil {
		return "", err
	}
	s, err := n.settings(ctx)
	if err != nil {
		return "", err
	}
	if excluded := s.Excluded(); !slices.Contains(excluded, name) {
		n.registered = false
		return name + " gets no more shards", n.write(ctx, s, append(excluded, name), id, name)
	}
	if n.registered || s.Persistent[note+id] == nil {
		return "", agent.Waiting("the node is excluded")
	}
	err = n.shutdown(ctx, http.MethodPut, id, map[string]string{"type": "remove", "reason": "Assent removes pod " + n.Pod})
	n.registered = err == nil
	return "the shutdown API knows of it, if there is one", err
}

// shutdown does nothing where there is no such API. Only a change tells: OpenSearch answers GET _nodes/shutdown with
// 200, as a search for a node of that name. 404 is also the answer for a node that was not registered.
func (n *node) shutdown(ctx context.Context, method, id string, body any) error {
	err := n.web.Send(ctx, method, n.web.URL(n.Server, "/_nodes/"+url.PathEscape(id)+"/shutdown"), body)
	if web.Refusal(err, http.StatusNotFound, http.StatusMethodNotAllowed) != nil {
		return nil
	}
	return err
}

// tidy takes back one exclusion that is not needed anymore.
func (n *node) tidy(ctx context.Context, needs []agent.Need[struct{}]) (string, error) {
	if slices.ContainsFunc(needs, func(need agent.Need[struct{}]) bool {
		return need.Subject == n.Pod && slices.Contains(actions, need.Action)
	}) {
		n.wanted = n.Clock.Now()
	}
	if n.Clock.Since(n.tidied) < n.UndoAfter {
		return "", nil
	}
	n.tidied = n.Clock.Now()
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	s, err := n.settings(ctx)
	if err != nil {
		return "", err
	}
	id, err := n.unneeded(ctx, s)
	if err != nil || id == "" {
		return "", err
	}
	return n.include(ctx, s, id)
}

// include takes back the exclusion of a noted node.
func (n *node) include(ctx context.Context, s *client.Settings, id string) (string, error) {
	n.registered = false // the need may return before the exclusion is taken back
	if err := n.shutdown(ctx, http.MethodDelete, id, nil); err != nil {
		return "", err
	}
	name := fmt.Sprint(s.Persistent[note+id])
	left := slices.DeleteFunc(s.Excluded(), func(other string) bool { return other == name })
	return name + " may get shards again", n.write(ctx, s, left, id, nil)
}

// unneeded is the ID of a noted node that has left the cluster, or of the own node if it stays; empty when there is none.
func (n *node) unneeded(ctx context.Context, s *client.Settings) (string, error) {
	for _, key := range slices.Sorted(maps.Keys(s.Persistent)) {
		id, noted := strings.CutPrefix(key, note)
		if !noted {
			continue
		}
		own, _, err := n.who(ctx)
		if err != nil {
			return "", err
		}
		var cluster nodes
		if err := n.web.Get(ctx, n.web.URL(n.Server, "/_cluster/state/nodes?filter_path=nodes.*.name"), &cluster); err != nil {
			return "", err
		}
		if _, there := cluster.Nodes[id]; !there || id == own && n.Clock.Since(n.wanted) >= n.UndoAfter {
			return id, nil
		}
	}
	return "", nil
}

// nodes are by ID.
type nodes struct {
	Nodes map[string]struct {
		Name string `json:"name"`
	} `json:"nodes"`
}

// who is the node in this pod.
func (n *node) who(ctx context.Context) (id, name string, err error) {
	var local nodes
	if err := n.web.Get(ctx, n.web.URL(n.Server, "/_nodes/_local/http?filter_path=nodes.*.name"), &local); err != nil {
		return "", "", err
	}
	for id, is := range local.Nodes {
		return id, is.Name, nil
	}
	return "", "", errors.New("the node does not say who it is")
}

func (n *node) settings(ctx context.Context) (*client.Settings, error) {
	s := &client.Settings{}
	return s, n.web.Get(ctx, n.web.URL(n.Server, "/_cluster/settings?flat_settings=true"), s)
}

// write sets the filter and a node's note in one request; nil removes the note. Settings have no version, so two
// agents can overwrite each other. A name that is lost is asked for again. A name that returns is left to a person,
// whom the policy tells with elasticsearch.excluded.
func (n *node) write(ctx context.Context, was *client.Settings, excluded []string, id string, noted any) error {
	change := client.Settings{Persistent: map[string]any{note + id: noted}, Transient: map[string]any{}}
	layer := change.Persistent
	if was.Transient[filter] != nil {
		layer = change.Transient
	}
	layer[filter] = nil
	if len(excluded) > 0 {
		layer[filter] = strings.Join(excluded, ",")
	}
	return n.web.Send(ctx, http.MethodPut, n.web.URL(n.Server, "/_cluster/settings"), change)
}
