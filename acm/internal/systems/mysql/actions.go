package mysql

import (
	"context"

	"assent.dev/assent/acm/internal/systems/common/agent"
	own "assent.dev/assent/acm/internal/systems/mysql/agent"
)

// Act moves the primary, without an agent.
func Act(ctx context.Context, r agent.Remote) error {
	return own.Act(ctx, r, r.SubjectSidecar(portAnnotation, r.Port(defaultPort)))
}
