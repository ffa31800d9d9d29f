package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"assent.dev/assent/operator/api/probe"
	"assent.dev/assent/operator/internal/takeover"
)

func (p *plugin) takeOverCommand() *cobra.Command {
	var policy string
	cmd := p.moveCommand("take-over", "Turn a StatefulSet into a LiStatefulSet, without a restart of any pod",
		func(ctx context.Context, o takeover.Options) error {
			conn := connection{Client: o.Client, namespace: o.Namespace}
			if err := conn.checkInstallation(ctx, "a LiStatefulSet", probe.Full, "keep the StatefulSet"); err != nil {
				return err
			}
			return takeover.TakeOver(ctx, o, policy)
		})
	cmd.Flags().StringVar(&policy, "policy", "", "policy of the LiStatefulSet (default: the StatefulSet's label assent.dev/policy)")
	cmd.ValidArgsFunction = firstArgument(p.completeNames("", statefulSets))
	completeFlag(cmd, "policy", p.completePolicies)
	return cmd
}

func (p *plugin) giveBackCommand() *cobra.Command {
	return p.moveCommand("give-back", "Turn a LiStatefulSet into a guarded StatefulSet; the policy approves any restart",
		func(ctx context.Context, o takeover.Options) error {
			p.warnings.skipped = "spec.updateStrategy: with OnDelete" // the StatefulSet has that only until it has adopted its pods
			return takeover.GiveBack(ctx, o)
		})
}

// moveCommand builds take-over or give-back, which differ only in move.
func (p *plugin) moveCommand(name, short string, move func(context.Context, takeover.Options) error) *cobra.Command {
	var o takeover.Options
	var timeout time.Duration
	cmd := &cobra.Command{
		Use: name + " NAME", Short: short,
		Long:    short + ".\n\nThe changes are logged to stderr. The YAML to commit to Git is printed to stdout. If the command is interrupted, run it again.",
		Example: "  kubectl assent " + name + " db > db.yaml",
		Args:    oneSet, ValidArgsFunction: firstArgument(p.completeNames("", sets)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if timeout <= 0 {
				return fmt.Errorf("--timeout: %s is not positive; write a duration such as 5m", timeout)
			}
			conn, err := p.connect()
			if err != nil {
				return err
			}
			o.Client = conn.Client
			o.Namespace = conn.namespace
			o.Name = args[0]
			o.Out = p.out
			o.Log = p.err
			ctx, cancel := context.WithTimeout(cmd.Context(), timeout)
			defer cancel()
			return move(ctx, o)
		},
	}
	cmd.Flags().BoolVar(&o.DryRun, "dry-run", false, "check and print, but change nothing")
	cmd.Flags().DurationVar(&timeout, "timeout", 5*time.Minute, "how long the conversion may take")
	return cmd
}
