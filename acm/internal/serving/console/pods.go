package console

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/serving/server"
)

// zone is a part of the map of pods. An empty name of a zone or node is unknown.
type zone struct {
	Name  string  `json:"name"`
	Nodes []*node `json:"nodes"`
}

type node struct {
	Name string `json:"name"`
	// Note says what is special about the node; empty when nothing is.
	Note string `json:"note,omitempty"`
	Pods []pod  `json:"pods"`
}

type pod struct {
	Name     string     `json:"name"`
	Role     facts.Role `json:"role,omitempty"`
	Revision string     `json:"revision,omitempty"`
	State    string     `json:"state"`

	row *facts.Pod
}

// podsView returns the map of pods: zones, their nodes, and their pods.
func (c *Console) podsView(_ context.Context, seen server.Seen, _ query) any {
	zones := []*zone{}
	if seen.Facts == nil {
		return zones
	}
	// The list is walked backward, so the pod's most important step wins.
	stepStates := map[string]string{}
	for _, s := range slices.Backward(c.openSteps(seen)) {
		stepStates[s.Pod] = s.State
	}
	causes := causesOf(c.setsOf(seen.Application))
	all := make([]pod, 0, seen.Facts.Pods().Len())
	for name, row := range seen.Facts.Pods().All() {
		member := cmp.Or(seen.Facts.Members().Get(name), &facts.Member{})
		state := podState(row, member, stepStates[name])
		if isStuck(causes, seen, name) {
			state = stateStuck
		}
		all = append(all, pod{Name: name, Role: member.Role, Revision: row.Revision, State: state, row: row})
	}
	slices.SortFunc(all, func(x, y pod) int {
		a, b := x.row, y.row
		return cmp.Or(cmp.Compare(a.Zone, b.Zone), compareNumbered(a.Node, b.Node), cmp.Compare(a.Set, b.Set), a.Index-b.Index, cmp.Compare(x.Name, y.Name))
	})
	var z *zone
	var n *node
	for _, p := range all {
		if z == nil || z.Name != p.row.Zone {
			z = &zone{Name: p.row.Zone}
			n = nil
			zones = append(zones, z)
		}
		if n == nil || n.Name != p.row.Node {
			n = &node{Name: p.row.Node, Note: nodeNote(seen.Facts.Nodes().Get(p.row.Node))}
			z.Nodes = append(z.Nodes, n)
		}
		n.Pods = append(n.Pods, p)
	}
	return zones
}

// compareNumbered orders names by length and then alphabetically, which puts worker-9 before worker-10.
func compareNumbered(a, b string) int { return cmp.Or(len(a)-len(b), strings.Compare(a, b)) }

// stateUnhealthy is the state of a pod that is available to Kubernetes, but whose member is not healthy.
const stateUnhealthy = "unhealthy"

// podState returns the state that the map shows for a pod. stepState is that of the pod's open step, or empty.
func podState(p *facts.Pod, m *facts.Member, stepState string) string {
	switch {
	case stepState == stateRunning:
		return stepState
	case !p.Available:
		return "down"
	case m.Healthy != nil && !*m.Healthy:
		return stateUnhealthy
	}
	return cmp.Or(stepState, "up")
}

// nodeNote returns what is special about the node, or "".
func nodeNote(n *facts.Node) string {
	switch {
	case n == nil:
		return ""
	case n.OutOfService:
		return "out of service"
	case !n.Ready:
		return "not ready"
	case n.Maintenance != "none" && n.Maintenance != "":
		return n.Maintenance + " maintenance"
	case !n.Schedulable:
		return "cordoned or tainted"
	}
	return ""
}
