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

	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/plugin/report"
	"assent.dev/assent/operator/internal/plugin/screen"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

var formats = []string{"table", "wide", "json", "yaml"}

// reporting is what status, why and preview share.
type reporting struct {
	*plugin
	format string
	limit  int
	conn   connection
	// reporter starts a look. Each has its own time, and its own notes on what is lacking.
	reporter func() *report.Reporter
}

// reports gives a command the flags for output and ACM. It runs once the connections are made.
func (p *plugin) reports(cmd *cobra.Command, run func(ctx context.Context, r *reporting, args []string) error) *reporting {
	r := &reporting{plugin: p}
	r.formatFlag(cmd)
	p.acmFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if err := r.checkFormat(); err != nil {
			return err
		}
		if r.limit < 0 {
			return fmt.Errorf("--limit: %d is negative; write a number of pods, or 0 for all", r.limit)
		}
		if r.conn, err = p.connect(); err != nil {
			return err
		}
		acm, err := p.openACM(r.conn)
		if err != nil {
			return err
		}
		defer acm.Close()
		r.reporter = func() *report.Reporter {
			cluster := &snapshot.Cluster{Client: r.conn, Probes: kube.Probes(r.conn)}
			return &report.Reporter{Cluster: cluster, Reviews: r.conn, ACM: acm, Namespace: r.conn.namespace, Shell: p.shell(cmd), Now: p.clock.Now()}
		}
		return run(cmd.Context(), r, args)
	}
	return r
}

func (r *reporting) formatFlag(cmd *cobra.Command) {
	cmd.Flags().StringVarP(&r.format, "output", "o", "table", strings.Join(formats, ", "))
	complete(cmd, "output", func(_ *cobra.Command, _ []string, typed string) ([]string, cobra.ShellCompDirective) {
		return matching(slices.Clone(formats), typed)
	})
}

func (r *reporting) checkFormat() error {
	if !slices.Contains(formats, r.format) {
		return fmt.Errorf("-o: %.80q is unknown; write one of %s", r.format, strings.Join(formats, ", "))
	}
	return nil
}

func (r *reporting) limitFlag(cmd *cobra.Command) {
	cmd.Flags().IntVar(&r.limit, "limit", 20, "how many pods of a set a table lists; the rest is summed up. 0: all")
}

// terminal is the size of the terminal that the output goes to. One that takes no escape sequences does not count.
func (p *plugin) terminal() (width, height int, is bool) {
	f, isFile := p.out.(*os.File)
	if !isFile || os.Getenv("TERM") == "dumb" {
		return 0, 0, false
	}
	width, height, err := term.GetSize(int(f.Fd()))
	return width, height, err == nil && enableEscapeSequences(f)
}

// rendered is a report in the format that was asked for.
func rendered[T any](r *reporting, made T, table func(T, screen.Style) string) (string, error) {
	switch r.format {
	case "json":
		return screen.JSON(made)
	case "yaml":
		return screen.YAML(made)
	}
	width, _, terminal := r.terminal()
	color := terminal && os.Getenv("NO_COLOR") == "" // no-color.org: any value but the empty one
	return table(made, screen.Style{Color: color, Wide: r.format == "wide", Width: width, Limit: r.limit, Now: r.clock.Now()}), nil
}

// show prints a report, whose outcome becomes the exit code.
func show[T any](r *reporting, made T, outcome report.Outcome, table func(T, screen.Style) string) error {
	text, err := rendered(r, made, table)
	if err == nil {
		_, err = io.WriteString(r.out, text)
	}
	r.exitCode = outcome.ExitCode()
	return err
}
