package main

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"assent.dev/assent/operator/internal/plugin/report"
	"assent.dev/assent/operator/internal/plugin/screen"
)

func (p *plugin) statusCommand() *cobra.Command {
	var all, watch, untilDone, trial bool
	cmd := &cobra.Command{
		Use: "status [SET]", Short: "Show the revisions, canaries, Operations and pods of sets, the waiting ones first",
		Example:           "  kubectl assent status\n  kubectl assent status db --watch\n  kubectl assent status -A --trial",
		ValidArgsFunction: firstArgument(p.completeNames("", sets)),
		Args: func(cmd *cobra.Command, args []string) error {
			switch {
			case trial && (len(args) > 0 || watch || untilDone):
				return errors.New("--trial is one report for a namespace, or with -A for all; leave the name, --watch and --until-done out")
			case len(args) == 0:
				return nil
			case all:
				return errors.New("-A is for all sets; leave the name out, or give its namespace with -n")
			}
			return oneSet(cmd, args)
		},
	}
	p.withReport(cmd, func(ctx context.Context, r *reportRun, args []string) error {
		newReporter := func() *report.Reporter {
			reporter := r.newReporter()
			if all {
				reporter.Namespace = ""
			}
			return reporter
		}
		if trial {
			trialReport, err := newReporter().Trial(ctx)
			if err != nil {
				return err
			}
			return printReport(r, trialReport, report.Done, screen.Trial)
		}
		read := func(ctx context.Context) (*report.Status, error) {
			name := ""
			if len(args) > 0 {
				name = args[0]
			}
			return newReporter().Status(ctx, name)
		}
		status, err := read(ctx)
		switch {
		case err != nil:
			return err
		case watch || untilDone:
			return r.watchStatus(ctx, status, read, untilDone)
		}
		return printReport(r, status, status.Outcome, screen.Status)
	}).addLimitFlag(cmd)
	cmd.Flags().BoolVarP(&all, "all-namespaces", "A", false, "show the sets of all namespaces")
	cmd.Flags().BoolVar(&trial, "trial", false, "show for each application in mode Observe what its Policy would have held")
	cmd.Flags().BoolVarP(&watch, "watch", "w", false, "refresh the status until Ctrl-C")
	cmd.Flags().BoolVar(&untilDone, "until-done", false, "watch until nothing waits, or a person has to act")
	return cmd
}

func (p *plugin) whyCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "why POD|OPERATION|SET|NODE", Short: "Explain why a pod, an Operation, a set or a node waits, and what to do",
		Example: "  kubectl assent why db-1\n  kubectl assent why node/n1",
		Args:    oneArgument("one pod, Operation, set or node"), ValidArgsFunction: firstArgument(p.completeSubjects),
	}
	p.withReport(cmd, func(ctx context.Context, r *reportRun, args []string) error {
		why, err := r.newReporter().Why(ctx, args[0])
		if err != nil {
			return err
		}
		return printReport(r, why, why.Outcome, screen.Why)
	})
	return cmd
}
