package agent

import (
	"context"
	"errors"
	"regexp"
	"slices"

	"assent.dev/assent/acm/internal/systems/common/agent"
)

// give-back restarts the pod etcd-1-i1 as etcd-1. A member publishes its name and client URLs at each start, but its peer URL changes only
// with a member update (etcd's runtime configuration, "Update advertise peer URLs"). Two members at names that no longer resolve cannot
// reach each other.

// swappedHost matches a URL whose host begins with the name of a swap's replacement. The groups are the scheme, the original name and the rest.
var swappedHost = regexp.MustCompile(`^(https?://)([a-z0-9-]+)-i\d+([.:].*)$`)

// followRename updates the peer URL of a renamed member. A rename starts a new agent, so each agent checks only until the URLs fit.
func (a *preparer) followRename(ctx context.Context) (string, error) {
	if a.peerURLsFit {
		return "", nil
	}
	did, err := a.observeAndAct(ctx, func(members []member) step {
		s := decideRename(members)
		// A renamed member does not answer until it has published its new name.
		a.peerURLsFit = s.do == nothing && !slices.ContainsFunc(members, func(m member) bool { return !m.answers })
		return s
	})
	if errors.As(err, new(agent.Waiting)) {
		return "", nil
	}
	return did, err
}

// decideRename updates a member that answers under its original name, and still has the peer URL of a replacement.
func decideRename(members []member) step {
	for i := range members {
		m := &members[i]
		if !m.answers || len(m.peerURLs) != 1 {
			continue
		}
		parts := swappedHost.FindStringSubmatch(m.peerURLs[0])
		if parts == nil || parts[2] != m.name {
			continue
		}
		// A template may name a member after its index. The client URL tells whether the host has changed too.
		if !slices.ContainsFunc(m.clientURLs, swappedHost.MatchString) {
			return step{do: update, member: m.id, peerURL: parts[1] + m.name + parts[3], why: "the pod of " + m.name + " was renamed"}
		}
	}
	return step{}
}
