package etcd

import (
	"context"

	"assent.dev/assent/acm/internal/systems/common/agent"
	own "assent.dev/assent/acm/internal/systems/etcd/agent"
)

// Act moves leadership and removes members, without an agent.
func Act(ctx context.Context, r agent.Remote) error {
	return own.Act(ctx, r, r.PodsByAddress(portAnnotation, r.Port(defaultPort)))
}
