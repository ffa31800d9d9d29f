package engine

import (
	"context"
	"time"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/policies/bundle"
)

// Gate is the load gate that makes policies of this engine.
func Gate(library *bundle.Library, budget time.Duration) bundle.Gate {
	return bundle.Gate{Library: library, Build: func(ctx context.Context, b *bundle.Bundle) (contract.Policy, error) {
		p, err := New(ctx, b, budget)
		if err != nil {
			return nil, err
		}
		return p, nil
	}}
}
