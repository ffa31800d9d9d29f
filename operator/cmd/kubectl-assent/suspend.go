package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"assent.dev/assent/operator/internal/plugin/change"
	"assent.dev/assent/operator/internal/plugin/screen"
)

func (p *plugin) suspendCommand() *cobra.Command {
	const short = "Stop enforcing policies for all guarded sets of the cluster, until resume"
	cmd := &cobra.Command{
		Use: "suspend", Short: short,
		Long: short + ".\n\nIt needs a cluster admin, and works while the operator and the ACM are down. Waiting rollouts, scale-ins and drains\n" +
			"continue at once, without their policies. PVCs and LiStatefulSets stay protected.",
		Example: "  kubectl assent suspend --dry-run\n  kubectl assent suspend",
		Args:    noSetOrNamespace("to hold back one set, use: kubectl assent pause db"),
		RunE:    func(cmd *cobra.Command, _ []string) error { return p.editCluster(cmd, change.Editor.Suspend) },
	}
	cmd.Flags().Bool("dry-run", false, dryRunUsage)
	return cmd
}

// withOptionalSet makes the resume command end the suspension if no set is named.
func (p *plugin) withOptionalSet(cmd *cobra.Command) *cobra.Command {
	runForSet := cmd.RunE
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return noSetOrNamespace("to end a pause, name the set, as in: kubectl assent resume db")(cmd, args)
		}
		return oneSet(cmd, args)
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return p.editCluster(cmd, change.Editor.EndSuspension)
		}
		return runForSet(cmd, args)
	}
	return cmd
}

// noSetOrNamespace rejects a set and a namespace: a user who names one does not expect the whole cluster to change.
func noSetOrNamespace(instead string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) > 0 || cmd.Flags().Changed("namespace") {
			return fmt.Errorf("a suspension is for the whole cluster, so give no name and no -n; %s", instead)
		}
		return nil
	}
}

// editCluster runs an edit of the whole cluster. It prints what the edit has done, even if the edit has failed after that.
func (p *plugin) editCluster(cmd *cobra.Command, edit func(change.Editor, context.Context) (string, error)) error {
	conn, err := p.connect()
	if err != nil {
		return err
	}
	e, prefix := p.newEditor(cmd, conn, cmd.Flag("dry-run").Value.String() == "true")
	message, err := edit(e, cmd.Context())
	if message == "" {
		return err
	}
	_, printErr := fmt.Fprintln(screen.Cleaned(p.out), prefix+message)
	return errors.Join(err, printErr)
}
