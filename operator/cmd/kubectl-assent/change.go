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

const dryRunUsage = "let the API server check the edit, but change nothing"

// editor comes with the words that go before what it says.
func (p *plugin) editor(cmd *cobra.Command, conn connection, dryRun bool) (e change.Editor, before string) {
	e = change.Editor{Client: conn.Client, DryRun: dryRun, Warnings: p.warnings.all, Shell: p.shell(cmd), Now: p.clock.Now()}
	if dryRun {
		e.Client, before = client.NewDryRunClient(conn.Client), "Dry run, nothing is changed. Otherwise: "
	}
	return e, before
}

// edits makes a command edit the object that its argument names, and print what it did.
func (p *plugin) edits(cmd *cobra.Command, edit func(context.Context, change.Editor, client.ObjectKey) (string, error)) *cobra.Command {
	dryRun := cmd.Flags().Bool("dry-run", false, dryRunUsage)
	cmd.Args = oneSet
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		conn, err := p.connect()
		if err != nil {
			return err
		}
		e, before := p.editor(cmd, conn, *dryRun)
		said, err := edit(cmd.Context(), e, client.ObjectKey{Namespace: conn.namespace, Name: args[0]})
		if err == nil {
			_, err = fmt.Fprintln(screen.Cleaned(p.out), before+said)
		}
		return err
	}
	return cmd
}

// editsSet is edits for a LiStatefulSet or a guarded workload.
func (p *plugin) editsSet(cmd *cobra.Command, edit func(context.Context, change.Editor, *snapshot.Set) (string, error)) *cobra.Command {
	cmd.ValidArgsFunction = firstArgument(p.names("", sets))
	return p.edits(cmd, func(ctx context.Context, e change.Editor, key client.ObjectKey) (string, error) {
		set, err := (&snapshot.Cluster{Client: e.Client}).Set(ctx, key.Namespace, key.Name)
		if err != nil {
			return "", err
		}
		return edit(ctx, e, set)
	})
}

func (p *plugin) pause() *cobra.Command {
	cmd := &cobra.Command{Use: "pause SET", Short: "Begin no further update or restart", Example: "  kubectl assent pause db"}
	all := cmd.Flags().Bool("all", false, "hold back scaling and drains too")
	return p.editsSet(cmd, func(ctx context.Context, e change.Editor, set *snapshot.Set) (string, error) {
		if *all {
			return e.Pause(ctx, set, v1alpha1.PausedAll)
		}
		return e.Pause(ctx, set, v1alpha1.PausedRollout)
	})
}

func (p *plugin) resume() *cobra.Command {
	cmd := &cobra.Command{
		Use: "resume [SET]", Short: "End the pause of a set. Without a set, end the suspension of Assent",
		Example: "  kubectl assent resume db\n  kubectl assent resume",
	}
	p.editsSet(cmd, func(ctx context.Context, e change.Editor, set *snapshot.Set) (string, error) {
		return e.Pause(ctx, set, "")
	})
	return p.alsoEndsSuspension(cmd)
}

func (p *plugin) restart() *cobra.Command {
	cmd := &cobra.Command{Use: "restart SET", Short: "Restart pods, as the policy allows", Example: "  kubectl assent restart db\n  kubectl assent restart db --pod db-1"}
	pods := cmd.Flags().StringSlice("pod", nil, "restart only these pods")
	complete(cmd, "pod", p.names("", statefulPods))
	return p.editsSet(cmd, func(ctx context.Context, e change.Editor, set *snapshot.Set) (string, error) {
		return e.Restart(ctx, set, *pods)
	})
}

func (p *plugin) undo() *cobra.Command {
	cmd := &cobra.Command{
		Use: "undo SET", Short: "Call a rollout off, or go back to an earlier revision",
		Example: "  kubectl assent undo db\n  kubectl assent undo db --to db-55c631b23c",
	}
	to := cmd.Flags().String("to", "", "revision to go to (default: the one before the rollout that is under way)")
	cancel := cmd.Flags().Bool("cancel", false, "end an undo of a LiStatefulSet: spec.template counts again")
	complete(cmd, "to", p.names("", revisions, controllerRevisions))
	return p.editsSet(cmd, func(ctx context.Context, e change.Editor, set *snapshot.Set) (string, error) {
		switch {
		case *cancel && *to != "":
			return "", errors.New("give either --to or --cancel")
		case *cancel:
			return e.CancelUndo(ctx, set)
		}
		return e.Undo(ctx, set, *to)
	})
}

func (p *plugin) override() *cobra.Command {
	cmd := &cobra.Command{
		Use: "override (SET (--check CHECK | --force OPERATION) | node/NODE) --reason TEXT", Short: "Get past a policy for a while, with your name and your reason on record",
		Example: "  kubectl assent override db --check quorum --reason 'the disk is full'\n  kubectl assent override db --end\n" +
			"  kubectl assent override node/n1 --reason 'the rack loses power'",
	}
	var o change.Override
	f := cmd.Flags()
	f.StringSliceVar(&o.Checks, "check", nil, "checks or reason codes to skip, such as quorum or quorum.majority")
	f.StringVar(&o.Force, "force", "", "Operation that goes on without the ACM")
	f.StringSliceVar(&o.Pods, "pod", nil, "only for these pods")
	f.StringVar(&o.Reason, "reason", "", "why, for those who read the log")
	f.DurationVar(&o.For, "for", time.Hour, "how long it holds: 1m to 24h")
	end := f.Bool("end", false, "remove the override")
	complete(cmd, "pod", p.names("", statefulPods))
	complete(cmd, "force", p.names("", operations))
	p.editsSet(cmd, func(ctx context.Context, e change.Editor, set *snapshot.Set) (string, error) {
		switch {
		case *end && (len(o.Checks)+len(o.Pods) > 0 || o.Force != ""):
			return "", errors.New("--end removes the whole override; leave --check, --force and --pod out")
		case *end:
			return e.EndOverride(ctx, set)
		}
		return e.Override(ctx, set, o)
	})
	return p.alsoFreesNodes(cmd, &o.Reason)
}

// alsoFreesNodes lets override take node/NAME in place of a set.
func (p *plugin) alsoFreesNodes(cmd *cobra.Command, reason *string) *cobra.Command {
	ofSet := cmd.RunE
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
			return ofSet(cmd, args)
		case len(validation.IsDNS1123Subdomain(name)) > 0:
			return fmt.Errorf("%.80q is no name of a node; see: kubectl get nodes", name)
		case slices.ContainsFunc([]string{"check", "force", "pod", "for", "end"}, cmd.Flags().Changed):
			return errors.New("a node is freed at once, and of all its pods; give only --reason")
		}
		conn, err := p.connect()
		if err != nil {
			return err
		}
		e, before := p.editor(cmd, conn, cmd.Flag("dry-run").Value.String() == "true")
		p.warnings.to = io.Discard // they only say that the pods go unasked
		said, err := e.FreeNode(cmd.Context(), name, *reason)
		if said == "" {
			return err
		}
		_, unsaid := fmt.Fprintln(screen.Cleaned(p.out), before+said)
		return errors.Join(err, unsaid)
	}
	return cmd
}
