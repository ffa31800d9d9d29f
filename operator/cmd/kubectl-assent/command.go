package main

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/utils/clock"

	"assent.dev/assent/operator/internal/plugin/screen"
)

// completer is the name under which kubectl asks a plugin for completions (pluginCompletion in k8s.io/kubectl/pkg/cmd/plugin).
const completer = "kubectl_complete-assent"

// plugin is one run of the program.
type plugin struct {
	in       io.Reader
	out, err io.Writer
	clock    clock.Clock
	newID    func() string
	cluster
	// exitCode of a command that has not failed.
	exitCode int
}

// run returns the exit code.
func run(ctx context.Context, args []string, p *plugin) int {
	p.err = screen.Cleaned(p.err)
	p.cluster.warnings.to = p.err
	root := p.command()
	root.SetIn(p.in)
	root.SetOut(p.out)
	root.SetErr(p.err)
	root.SetArgs(args[1:])
	if strings.TrimSuffix(filepath.Base(args[0]), ".exe") == completer {
		root.SetArgs(append([]string{cobra.ShellCompRequestCmd}, args[1:]...))
		root.SetErr(io.Discard) // kubectl passes it on, into the line that is being typed
	}
	if root.ExecuteContext(ctx) != nil {
		return 1
	}
	return p.exitCode
}

func (p *plugin) command() *cobra.Command {
	root := &cobra.Command{
		Use: "kubectl-assent", Short: "Work with the stateful applications that Assent protects", SilenceUsage: true,
		Annotations: map[string]string{cobra.CommandDisplayNameAnnotation: "kubectl assent"},
	}
	root.CompletionOptions.SetDefaultShellCompDirective(cobra.ShellCompDirectiveNoFileComp)
	p.clusterFlags(root)
	for _, group := range []struct {
		title    string
		commands []*cobra.Command
	}{
		{"Look (exit code 0: nothing waits, 1: error, 2: something waits, 3: a person has to act):", []*cobra.Command{p.scan(), p.status(), p.why(), p.preview(), p.record()}},
		{"Change:", []*cobra.Command{p.guard(), p.pause(), p.suspend(), p.resume(), p.restart(), p.rebuild(), p.undo(), p.override(), p.maintain(), p.takeOver(), p.giveBack()}},
	} {
		root.AddGroup(&cobra.Group{ID: group.title, Title: group.title})
		for _, cmd := range group.commands {
			cmd.GroupID = group.title
			root.AddCommand(cmd)
		}
	}
	root.AddCommand(versionCommand())
	return root
}

// oneSet accepts the name of a set.
func oneSet(cmd *cobra.Command, args []string) error {
	if len(args) != 1 || len(validation.IsDNS1123Label(args[0])) > 0 {
		return fmt.Errorf("want the name of one set, without its kind, as in: %s db; got %.80q", cmd.CommandPath(), args)
	}
	return nil
}

// oneArgument says what the argument is when it is missing.
func oneArgument(what string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) != 1 {
			return fmt.Errorf("want %s, as in: %s; got %.80q", what, strings.TrimSpace(strings.Split(cmd.Example, "\n")[0]), args)
		}
		return nil
	}
}
