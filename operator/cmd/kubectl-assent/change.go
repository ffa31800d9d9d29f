package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plugin/change"
	"assent.dev/assent/operator/internal/plugin/screen"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

const dryRunUsage = "validate the edit on the API server, but change nothing"

// newEditor returns an Editor, and the prefix of its messages. The prefix is empty unless this is a dry run.
func (p *plugin) newEditor(cmd *cobra.Command, conn connection, dryRun bool) (e change.Editor, prefix string) {
	e = change.Editor{Client: conn.Client, DryRun: dryRun, Warnings: p.warnings.seenSoFar, Shell: p.userShell(cmd), Now: p.clock.Now()}
	if dryRun {
		e.Client = client.NewDryRunClient(conn.Client)
		prefix = "Dry run, nothing is changed. Without --dry-run: "
	}
	return e, prefix
}

// withEdit adds --dry-run to cmd, and makes it edit the object that its argument names and print the result.
func (p *plugin) withEdit(cmd *cobra.Command, edit func(context.Context, change.Editor, client.ObjectKey) (string, error)) *cobra.Command {
	dryRun := cmd.Flags().Bool("dry-run", false, dryRunUsage)
	cmd.Args = oneSet
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		conn, err := p.connect()
		if err != nil {
			return err
		}
		e, prefix := p.newEditor(cmd, conn, *dryRun)
		message, err := edit(cmd.Context(), e, client.ObjectKey{Namespace: conn.namespace, Name: args[0]})
		if err == nil {
			_, err = fmt.Fprintln(screen.Cleaned(p.out), prefix+message)
		}
		return err
	}
	return cmd
}

// withSetEdit is withEdit for a LiStatefulSet or a guarded workload. It reads the set before it calls edit.
func (p *plugin) withSetEdit(cmd *cobra.Command, edit func(context.Context, change.Editor, *snapshot.Set) (string, error)) *cobra.Command {
	cmd.ValidArgsFunction = firstArgument(p.completeNames("", sets))
	return p.withEdit(cmd, func(ctx context.Context, e change.Editor, key client.ObjectKey) (string, error) {
		set, err := (&snapshot.Cluster{Client: e.Client}).Set(ctx, key.Namespace, key.Name)
		if err != nil {
			return "", err
		}
		return edit(ctx, e, set)
	})
}

func (p *plugin) pauseCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "pause SET", Short: "Pause the updates and restarts of a set", Example: "  kubectl assent pause db"}
	all := cmd.Flags().Bool("all", false, "also pause scaling and drains")
	return p.withSetEdit(cmd, func(ctx context.Context, e change.Editor, set *snapshot.Set) (string, error) {
		if *all {
			return e.Pause(ctx, set, v1alpha1.PausedAll)
		}
		return e.Pause(ctx, set, v1alpha1.PausedRollout)
	})
}

func (p *plugin) resumeCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "resume [SET]", Short: "Resume a paused set. Without a set, resume Assent after suspend",
		Example: "  kubectl assent resume db\n  kubectl assent resume",
	}
	p.withSetEdit(cmd, func(ctx context.Context, e change.Editor, set *snapshot.Set) (string, error) {
		return e.Pause(ctx, set, "")
	})
	return p.withOptionalSet(cmd)
}

func (p *plugin) restartCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "restart SET", Short: "Restart the pods of a set, each when its policy approves", Example: "  kubectl assent restart db\n  kubectl assent restart db --pod db-1"}
	pods := cmd.Flags().StringSlice("pod", nil, "restart only these pods")
	completeFlag(cmd, "pod", p.completeNames("", statefulPods))
	return p.withSetEdit(cmd, func(ctx context.Context, e change.Editor, set *snapshot.Set) (string, error) {
		return e.Restart(ctx, set, *pods)
	})
}

func (p *plugin) undoCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "undo SET", Short: "Take back the edit in progress, or roll back to an earlier revision",
		Example: "  kubectl assent undo db\n  kubectl assent undo db --to db-55c631b23c",
	}
	to := cmd.Flags().String("to", "", "revision to roll back to (default: the one before the rollout in progress)")
	cancel := cmd.Flags().Bool("cancel", false, "end the undo of a LiStatefulSet, so that it follows spec.template again")
	completeFlag(cmd, "to", p.completeNames("", revisions, controllerRevisions))
	return p.withSetEdit(cmd, func(ctx context.Context, e change.Editor, set *snapshot.Set) (string, error) {
		switch {
		case *cancel && *to != "":
			return "", errors.New("give either --to or --cancel")
		case *cancel:
			return e.CancelUndo(ctx, set)
		}
		return e.Undo(ctx, set, *to)
	})
}

func (p *plugin) overrideCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "override (SET (--check CHECK | --force OPERATION) | node/NODE) --reason TEXT", Short: "Skip a policy's checks for a limited time, or delete a node's pods without approval",
		Example: "  kubectl assent override db --check quorum --reason 'the disk is full'\n  kubectl assent override db --end\n" +
			"  kubectl assent override node/n1 --reason 'the rack loses power'",
	}
	var o change.Override
	f := cmd.Flags()
	f.StringSliceVar(&o.Checks, "check", nil, "checks or reason codes to skip, such as quorum or quorum.majority")
	f.StringVar(&o.Force, "force", "", "name of an Operation to run without the ACM's approval")
	f.StringSliceVar(&o.Pods, "pod", nil, "limit the override to these pods")
	f.StringVar(&o.Reason, "reason", "", "why the override is needed; it is recorded with your user name")
	f.DurationVar(&o.For, "for", time.Hour, "how long the override lasts: 1m to 24h")
	end := f.Bool("end", false, "remove the override")
	completeFlag(cmd, "pod", p.completeNames("", statefulPods))
	completeFlag(cmd, "force", p.completeNames("", operations))
	p.withSetEdit(cmd, func(ctx context.Context, e change.Editor, set *snapshot.Set) (string, error) {
		switch {
		case *end && (len(o.Checks)+len(o.Pods) > 0 || o.Force != ""):
			return "", errors.New("--end removes the whole override; leave --check, --force and --pod out")
		case *end:
			return e.EndOverride(ctx, set)
		}
		return e.Override(ctx, set, o)
	})
	return p.withNodeArgument(cmd, &o.Reason)
}

// withNodeArgument lets the override command accept node/NAME in place of a set.
func (p *plugin) withNodeArgument(cmd *cobra.Command, reason *string) *cobra.Command {
	runForSet := cmd.RunE
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if len(args) == 1 && strings.HasPrefix(args[0], "node/") {
			return nil
		}
		return oneSet(cmd, args)
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		name, isNode := strings.CutPrefix(args[0], "node/")
		switch {
		case !isNode:
			return runForSet(cmd, args)
		case len(validation.IsDNS1123Subdomain(name)) > 0:
			return fmt.Errorf("%.80q is not a valid node name; see: kubectl get nodes", name)
		case slices.ContainsFunc([]string{"check", "force", "pod", "for", "end"}, cmd.Flags().Changed):
			return errors.New("an override of a node deletes all of Assent's pods on it at once; give only --reason")
		}
		conn, err := p.connect()
		if err != nil {
			return err
		}
		e, prefix := p.newEditor(cmd, conn, cmd.Flag("dry-run").Value.String() == "true")
		p.warnings.to = io.Discard // the warnings only repeat that the pods are deleted without approval
		message, err := e.FreeNode(cmd.Context(), name, *reason)
		if message == "" {
			return err
		}
		_, printErr := fmt.Fprintln(screen.Cleaned(p.out), prefix+message)
		return errors.Join(err, printErr)
	}
	return cmd
}
