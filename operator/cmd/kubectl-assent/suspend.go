package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"assent.dev/assent/operator/internal/plugin/change"
	"assent.dev/assent/operator/internal/plugin/screen"
)

func (p *plugin) suspend() *cobra.Command {
	const short = "Leave all guarded sets of the cluster to Kubernetes, until resume"
	cmd := &cobra.Command{
		Use: "suspend", Short: short,
		Long: short + ".\n\nIt needs a cluster admin, and works while the operator and the ACM are down. Rollouts, scale-ins and drains that wait\n" +
			"go on at once, without their policies. PVCs and LiStatefulSets stay protected.",
		Example: "  kubectl assent suspend --dry-run\n  kubectl assent suspend",
		Args:    wholeCluster("to hold back one set, use: kubectl assent pause db"),
		RunE:    func(cmd *cobra.Command, _ []string) error { return p.editCluster(cmd, change.Editor.Suspend) },
	}
	cmd.Flags().Bool("dry-run", false, dryRunUsage)
	return cmd
}

// alsoEndsSuspension lets resume go without a set.
func (p *plugin) alsoEndsSuspension(cmd *cobra.Command) *cobra.Command {
	ofSet := cmd.RunE
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return wholeCluster("to end a pause, name the set, as in: kubectl assent resume db")(cmd, args)
		}
		return oneSet(cmd, args)
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return p.editCluster(cmd, change.Editor.EndSuspension)
		}
		return ofSet(cmd, args)
	}
	return cmd
}

// wholeCluster refuses a set and a namespace: whoever names one does not expect the whole cluster to change.
func wholeCluster(instead string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) > 0 || cmd.Flags().Changed("namespace") {
			return fmt.Errorf("a suspension is for the whole cluster, so give no name and no -n; %s", instead)
		}
		return nil
	}
}

// editCluster prints what the edit has done, also if it has failed after that.
func (p *plugin) editCluster(cmd *cobra.Command, edit func(change.Editor, context.Context) (string, error)) error {
	conn, err := p.connect()
	if err != nil {
		return err
	}
	e, before := p.editor(cmd, conn, cmd.Flag("dry-run").Value.String() == "true")
	said, err := edit(e, cmd.Context())
	if said == "" {
		return err
	}
	_, unsaid := fmt.Fprintln(screen.Cleaned(p.out), before+said)
	return errors.Join(err, unsaid)
}
