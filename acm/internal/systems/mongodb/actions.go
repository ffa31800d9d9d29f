package mongodb

import (
	"context"

	"assent.dev/assent/acm/internal/systems/common/agent"
	own "assent.dev/assent/acm/internal/systems/mongodb/agent"
)

// Act lets a primary step down and removes members, without an agent.
func Act(ctx context.Context, r agent.Remote) error {
	port := r.Port(defaultPort)
	return own.Act(ctx, r, own.Options{Sidecar: r.SubjectSidecar(portAnnotation, port), Peers: r.Addresses(portAnnotation, port)})
}
