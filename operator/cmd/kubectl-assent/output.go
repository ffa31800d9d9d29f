package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"assent.dev/assent/operator/internal/plugin/report"
	"assent.dev/assent/operator/internal/plugin/screen"
)

var formats = []string{"table", "wide", "json", "yaml"}

// reportRun holds the flags and connections that status, why and preview share.
type reportRun struct {
	*plugin
	format string
	limit  int
	conn   connection
	// newReporter returns a new Reporter for each report, with the current time and an empty list of missing information.
	newReporter func() *report.Reporter
}

// withReport adds the flags for output and ACM to cmd, and makes it call run once it is connected to the cluster and the ACM.
func (p *plugin) withReport(cmd *cobra.Command, run func(ctx context.Context, r *reportRun, args []string) error) *reportRun {
	r := &reportRun{plugin: p}
	r.addFormatFlag(cmd)
	p.addACMFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if err := r.checkFormat(); err != nil {
			return err
		}
		if r.limit < 0 {
			return fmt.Errorf("--limit: %d is negative; write a number of pods, or 0 for all", r.limit)
		}
		r.conn, err = p.connect()
		if err != nil {
			return err
		}
		acm, err := p.openACM(r.conn)
		if err != nil {
			return err
		}
		defer acm.Close()
		r.newReporter = func() *report.Reporter {
			return &report.Reporter{Cluster: r.conn.newSnapshot(), Reviews: r.conn, ACM: acm, Namespace: r.conn.namespace, Shell: p.userShell(cmd), Now: p.clock.Now()}
		}
		return run(cmd.Context(), r, args)
	}
	return r
}

func (r *reportRun) addFormatFlag(cmd *cobra.Command) {
	cmd.Flags().StringVarP(&r.format, "output", "o", "table", strings.Join(formats, ", "))
	completeFlag(cmd, "output", func(_ *cobra.Command, _ []string, typed string) ([]string, cobra.ShellCompDirective) {
		return completeFrom(slices.Clone(formats), typed)
	})
}

func (r *reportRun) checkFormat() error {
	if !slices.Contains(formats, r.format) {
		return fmt.Errorf("-o: %.80q is unknown; write one of %s", r.format, strings.Join(formats, ", "))
	}
	return nil
}

func (r *reportRun) addLimitFlag(cmd *cobra.Command) {
	cmd.Flags().IntVar(&r.limit, "limit", 20, "maximum number of pods listed for each set; the others are summarized; 0 for all")
}

// terminalSize returns the size of the terminal that the output goes to. One that supports no escape sequences does not count as a terminal.
func (p *plugin) terminalSize() (width, height int, isTerminal bool) {
	f, isFile := p.out.(*os.File)
	if !isFile || os.Getenv("TERM") == "dumb" {
		return 0, 0, false
	}
	width, height, err := term.GetSize(int(f.Fd()))
	return width, height, err == nil && enableEscapeSequences(f)
}

// renderReport returns a report in the format that -o names.
func renderReport[T any](r *reportRun, result T, table func(T, screen.Style) string) (string, error) {
	switch r.format {
	case "json":
		return screen.JSON(result)
	case "yaml":
		return screen.YAML(result)
	}
	width, _, terminal := r.terminalSize()
	color := terminal && os.Getenv("NO_COLOR") == "" // no-color.org: any value but the empty one
	return table(result, screen.Style{Color: color, Wide: r.format == "wide", Width: width, Limit: r.limit, Now: r.clock.Now()}), nil
}

// printReport prints a report, and sets the exit code from its outcome.
func printReport[T any](r *reportRun, result T, outcome report.Outcome, table func(T, screen.Style) string) error {
	text, err := renderReport(r, result, table)
	if err == nil {
		_, err = io.WriteString(r.out, text)
	}
	r.exitCode = outcome.ExitCode()
	return err
}
