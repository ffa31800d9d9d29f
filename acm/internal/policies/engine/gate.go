package engine

import (
	"context"
	"time"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/policies/bundle"
)

// Gate returns a load gate that builds policies of this engine. cpuLimit bounds one evaluation.
func Gate(library *bundle.Library, cpuLimit time.Duration) bundle.Gate {
	return bundle.Gate{Library: library, Build: func(ctx context.Context, b *bundle.Bundle) (contract.Policy, error) {
		p, err := New(ctx, b, cpuLimit)
		if err != nil {
			return nil, err
		}
		return p, nil
	}}
}
