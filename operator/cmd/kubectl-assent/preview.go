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

func (p *plugin) preview() *cobra.Command {
	cmd := &cobra.Command{
		Use: "preview", Short: "Ask what a drain, an update or a scale would do: who may go in which order. Changes nothing",
		RunE: func(_ *cobra.Command, args []string) error {
			return fmt.Errorf("want preview drain, preview update or preview scale; got %.80q", args)
		},
	}
	cmd.AddCommand(p.previewDrain(), p.previewUpdate(), p.previewScale())
	return cmd
}

// previews makes a command print the preview that it asks for. One without the ACM's verdicts is an error.
func (p *plugin) previews(cmd *cobra.Command, ask func(context.Context, *report.Reporter, change.Supposer, []string) (*report.Preview, error)) {
	p.reports(cmd, func(ctx context.Context, r *reporting, args []string) error {
		reporter := r.reporter()
		preview, err := ask(ctx, reporter, change.Supposer{Editor: change.Editor{Client: r.conn.Client}, Cluster: reporter.Cluster}, args)
		if err != nil {
			return err
		}
		if err := show(r, preview, preview.Outcome, screen.Preview); err != nil || !preview.Unanswered {
			return err
		}
		return errors.New("the preview is incomplete without the ACM's verdicts")
	}).limitFlag(cmd)
}

func (p *plugin) previewDrain() *cobra.Command {
	cmd := &cobra.Command{
		Use: "drain NODE|zone=ZONE", Short: "Ask what a drain of a node, or of all nodes of a zone, would do",
		Example: "  kubectl assent preview drain n1\n  kubectl assent preview drain zone=b",
		Args:    oneArgument("one node or zone"), ValidArgsFunction: firstArgument(p.nodesAndZones),
	}
	p.previews(cmd, func(ctx context.Context, r *report.Reporter, _ change.Supposer, args []string) (*report.Preview, error) {
		return r.PreviewDrain(ctx, args[0])
	})
	return cmd
}

func (p *plugin) previewScale() *cobra.Command {
	var replicas int32
	cmd := &cobra.Command{
		Use: "scale SET --replicas N", Short: "Ask what another number of pods would do", Example: "  kubectl assent preview scale db --replicas 2",
		Args: oneSet, ValidArgsFunction: firstArgument(p.names("", sets)),
	}
	cmd.Flags().Int32Var(&replicas, "replicas", 0, "number of pods")
	p.previews(cmd, func(ctx context.Context, r *report.Reporter, s change.Supposer, args []string) (*report.Preview, error) {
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

func (p *plugin) previewUpdate() *cobra.Command {
	var from filenames
	cmd := &cobra.Command{
		Use: "update -f FILE", Short: "Ask what kubectl apply of a file would do", Args: cobra.NoArgs,
		Example: "  kubectl assent preview update -f db.yaml",
	}
	from.flags(cmd, "files, folders or URLs with StatefulSets or LiStatefulSets; - is standard input")
	p.previews(cmd, func(ctx context.Context, r *report.Reporter, s change.Supposer, _ []string) (*report.Preview, error) {
		manifests, err := from.manifests(ctx, p.in)
		if err != nil {
			return nil, err
		}
		manifests = lastOfEach(manifests, r.Namespace)
		var edits []report.Edit
		for _, m := range manifests {
			if given := p.overrides.Context.Namespace; given != "" && m.GetNamespace() != "" && given != m.GetNamespace() {
				return nil, fmt.Errorf("-f: %s is in namespace %s, and -n says %s; leave -n out", m.GetName(), m.GetNamespace(), given)
			}
			set, err := r.Set(ctx, cmp.Or(m.GetNamespace(), r.Namespace), m.GetName())
			if errors.Is(err, snapshot.ErrNoSet) && len(manifests) > 1 {
				r.Lack("a preview of %s: it is new, or not guarded", m.GetName())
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
