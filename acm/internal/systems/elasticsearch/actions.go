package elasticsearch

import (
	"context"

	"assent.dev/assent/acm/internal/systems/common/agent"
	own "assent.dev/assent/acm/internal/systems/elasticsearch/agent"
)

// Act keeps shards off a node that is to leave and takes that back, without an agent.
func Act(ctx context.Context, r agent.Remote) error {
	port := r.Port(defaultPort)
	return own.Act(ctx, r, r.SubjectSidecar(portAnnotation, port), r.Addresses(portAnnotation, port))
}
