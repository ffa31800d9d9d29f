package elasticsearch

import (
	"context"

	"assent.dev/assent/acm/internal/systems/common/agent"
	own "assent.dev/assent/acm/internal/systems/elasticsearch/agent"
)

// Act excludes a leaving node from shard allocation, or undoes that, without an agent.
func Act(ctx context.Context, r agent.Remote) error {
	port := r.Port(defaultPort)
	return own.Act(ctx, r, r.SubjectSidecar(portAnnotation, port), r.Addresses(portAnnotation, port))
}
