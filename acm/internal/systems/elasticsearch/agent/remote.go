package agent

import (
	"context"
	"errors"
	"slices"
	"strings"

	"assent.dev/assent/acm/internal/systems/common/agent"
	"assent.dev/assent/acm/internal/systems/common/web"
)

// Act excludes a node from the ACM, and undoes that. The addresses are those of all pods.
func Act(ctx context.Context, r agent.Remote, o agent.Sidecar, addresses []string) error {
	n := &node{Options: Options{Sidecar: o}, web: web.New(o.Secrets, o.Namespace)}
	defer n.web.Close()
	if !r.Undo || !slices.Contains(leaveActions, r.Need.Action) {
		err := r.RunAction(ctx, o, agent.Actions{leaveActions[0]: n.excludeOwnNode})
		if errors.As(err, new(agent.Waiting)) { // it is excluded already
			return nil
		}
		return err
	}
	// The node has usually left by now, so the undo tries each pod.
	err := errors.New("no pod runs")
	for _, address := range addresses {
		n.Server = address
		err = n.removeExclusionsOf(ctx, r.Parameter("value"))
		if err == nil {
			break
		}
	}
	return err
}

// removeExclusionsOf removes the exclusions that an agent has noted for a node name. One that a person has set stays.
func (n *node) removeExclusionsOf(ctx context.Context, name string) error {
	s, err := n.readSettings(ctx)
	if err != nil {
		return err
	}
	for key, noted := range s.Persistent {
		id, isNote := strings.CutPrefix(key, notePrefix)
		if isNote && noted == name {
			if _, err := n.removeExclusion(ctx, s, id); err != nil {
				return err
			}
		}
	}
	return nil
}
