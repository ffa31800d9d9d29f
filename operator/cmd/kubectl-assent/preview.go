package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"assent.dev/assent/operator/internal/plugin/change"
	"assent.dev/assent/operator/internal/plugin/report"
	"assent.dev/assent/operator/internal/plugin/screen"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

// maxReplicas is the limit of a LiStatefulSet.
const maxReplicas = 100000

func (p *plugin) previewCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "preview", Short: "Show which pods a drain, an update or a scale would take, and in which order. Changes nothing",
		RunE: func(_ *cobra.Command, args []string) error {
			return fmt.Errorf("want preview drain, preview update or preview scale; got %.80q", args)
		},
	}
	cmd.AddCommand(p.previewDrainCommand(), p.previewUpdateCommand(), p.previewScaleCommand())
	return cmd
}

// withPreview makes cmd print the preview that compute returns. The command fails if the ACM's verdicts are missing.
func (p *plugin) withPreview(cmd *cobra.Command, compute func(context.Context, *report.Reporter, change.Simulator, []string) (*report.Preview, error)) {
	p.withReport(cmd, func(ctx context.Context, r *reportRun, args []string) error {
		reporter := r.newReporter()
		preview, err := compute(ctx, reporter, change.Simulator{Editor: change.Editor{Client: r.conn.Client}, Cluster: reporter.Cluster}, args)
		if err != nil {
			return err
		}
		if err := printReport(r, preview, preview.Outcome, screen.Preview); err != nil {
			return err
		}
		if preview.Unanswered {
			return errors.New("the preview is incomplete without the ACM's verdicts")
		}
		return nil
	}).addLimitFlag(cmd)
}

func (p *plugin) previewDrainCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "drain NODE|zone=ZONE", Short: "Preview the drain of a node, or of all nodes of a zone",
		Example: "  kubectl assent preview drain n1\n  kubectl assent preview drain zone=b",
		Args:    oneArgument("one node or zone"), ValidArgsFunction: firstArgument(p.completeNodesAndZones),
	}
	p.withPreview(cmd, func(ctx context.Context, r *report.Reporter, _ change.Simulator, args []string) (*report.Preview, error) {
		return r.PreviewDrain(ctx, args[0])
	})
	return cmd
}

func (p *plugin) previewScaleCommand() *cobra.Command {
	var replicas int32
	cmd := &cobra.Command{
		Use: "scale SET --replicas N", Short: "Preview scaling a set to another number of pods", Example: "  kubectl assent preview scale db --replicas 2",
		Args: oneSet, ValidArgsFunction: firstArgument(p.completeNames("", sets)),
	}
	cmd.Flags().Int32Var(&replicas, "replicas", 0, "number of pods")
	p.withPreview(cmd, func(ctx context.Context, r *report.Reporter, s change.Simulator, args []string) (*report.Preview, error) {
		if !cmd.Flags().Changed("replicas") || replicas < 0 || replicas > maxReplicas {
			return nil, fmt.Errorf("--replicas: give a number from 0 to %d", maxReplicas)
		}
		set, err := r.Set(ctx, r.Namespace, args[0])
		if err != nil {
			return nil, err
		}
		edit, err := s.Scale(ctx, set, replicas)
		if err != nil {
			return nil, err
		}
		return r.PreviewEdits(ctx, []report.Edit{edit})
	})
	return cmd
}

func (p *plugin) previewUpdateCommand() *cobra.Command {
	var from filenames
	cmd := &cobra.Command{
		Use: "update -f FILE", Short: "Preview kubectl apply of a file", Args: cobra.NoArgs,
		Example: "  kubectl assent preview update -f db.yaml",
	}
	from.addFlags(cmd, "files, folders or URLs with StatefulSets or LiStatefulSets; - is standard input")
	p.withPreview(cmd, func(ctx context.Context, r *report.Reporter, s change.Simulator, _ []string) (*report.Preview, error) {
		manifests, err := from.readSets()
		if err != nil {
			return nil, err
		}
		manifests = lastOfEach(manifests, r.Namespace)
		var edits []report.Edit
		for _, m := range manifests {
			if given := *p.kubectl.Namespace; given != "" && m.GetNamespace() != "" && given != m.GetNamespace() {
				return nil, fmt.Errorf("-f: %s is in namespace %s, and -n says %s; leave -n out", m.GetName(), m.GetNamespace(), given)
			}
			set, err := r.Set(ctx, cmp.Or(m.GetNamespace(), r.Namespace), m.GetName())
			if errors.Is(err, snapshot.ErrNoSet) && len(manifests) > 1 {
				r.NoteMissing("a preview of %s: it is new, or not guarded", m.GetName())
				continue
			} else if err != nil {
				return nil, err
			}
			edit, err := s.Apply(ctx, set, m)
			if err != nil {
				return nil, err
			}
			edits = append(edits, edit)
		}
		return r.PreviewEdits(ctx, edits)
	})
	return cmd
}
