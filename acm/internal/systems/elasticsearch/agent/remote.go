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
	if !r.Undo || !slices.Contains(actions, r.Need.Action) {
		err := r.RunAction(ctx, o, agent.Actions{actions[0]: n.exclude})
		if errors.As(err, new(agent.Waiting)) { // it is excluded already
			return nil
		}
		return err
	}
	// The node has mostly left by now, so any other one is told.
	err := errors.New("no pod runs")
	for _, n.Server = range addresses {
		if err = n.includeNamed(ctx, r.Parameter("value")); err == nil {
			break
		}
	}
	return err
}

// includeNamed takes back the exclusions that were noted for a name. One that a person has set stays.
func (n *node) includeNamed(ctx context.Context, name string) error {
	s, err := n.settings(ctx)
	if err != nil {
		return err
	}
	for key, noted := range s.Persistent {
		if id, is := strings.CutPrefix(key, note); is && noted == name {
			if _, err := n.include(ctx, s, id); err != nil {
				return err
			}
		}
	}
	return nil
}
