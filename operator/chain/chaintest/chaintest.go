// Package chaintest gives the simulator two parts of the operator and its plugin that are no links of the chain.
//
// It serves this project and is no public API: its names may change in any release.
package chaintest

import (
	"context"

	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/chain"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/plugin/maintain"
)

// Suspend changes the options to those of an operator that has found Assent suspended.
func Suspend(ctx context.Context, o *chain.Options) {
	o.Suspension = &kube.Suspension{Read: func(context.Context) (kube.SuspensionState, error) { return kube.SuspensionState{Suspended: true}, nil }}
	o.Suspension.Poll(ctx)
}

// ObstaclesToReplacing returns why kubectl assent maintain --replaces would not run its command on the node now.
func ObstaclesToReplacing(ctx context.Context, c client.Client, now clock.Clock, node string) ([]string, error) {
	upgrade := &maintain.Upgrade{Client: c, Clock: now, Selector: labels.Everything(), Replaces: true}
	return upgrade.Obstacles(ctx, node)
}
