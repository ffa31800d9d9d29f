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

// completer is the name under which kubectl runs a plugin for completions (pluginCompletion in k8s.io/kubectl/pkg/cmd/plugin).
const completer = "kubectl_complete-assent"

// plugin holds the state of one run of the binary.
type plugin struct {
	in       io.Reader
	out, err io.Writer
	clock    clock.Clock
	newID    func() string
	cluster
	// exitCode is used if the command returns no error.
	exitCode int
}

// run executes the command line, and returns the exit code.
func run(ctx context.Context, args []string, p *plugin) int {
	p.err = screen.Cleaned(p.err)
	p.cluster.warnings.to = p.err
	root := p.rootCommand()
	root.SetIn(p.in)
	root.SetOut(p.out)
	root.SetErr(p.err)
	root.SetArgs(args[1:])
	if strings.TrimSuffix(filepath.Base(args[0]), ".exe") == completer {
		root.SetArgs(append([]string{cobra.ShellCompRequestCmd}, args[1:]...))
		root.SetErr(io.Discard) // kubectl would print it into the line that is being typed
	}
	if root.ExecuteContext(ctx) != nil {
		return 1
	}
	return p.exitCode
}

func (p *plugin) rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use: "kubectl-assent", Short: "Work with the stateful applications that Assent protects", SilenceUsage: true,
		Annotations: map[string]string{cobra.CommandDisplayNameAnnotation: "kubectl assent"},
	}
	root.CompletionOptions.SetDefaultShellCompDirective(cobra.ShellCompDirectiveNoFileComp)
	p.addClusterFlags(root)
	addGroup(root, "Guard applications:", p.scanCommand(), p.guardCommand())
	addGroup(root, "See what waits, and why (exit code 0: nothing waits, 1: error, 2: something waits, 3: a person has to act):",
		p.statusCommand(), p.whyCommand(), p.previewCommand())
	addGroup(root, "Control rollouts:", p.pauseCommand(), p.resumeCommand(), p.restartCommand(), p.undoCommand())
	addGroup(root, "Maintain nodes and volumes:", p.maintainCommand(), p.rebuildCommand())
	addGroup(root, "Bypass policies in an emergency:", p.overrideCommand(), p.suspendCommand())
	addGroup(root, "Test a policy:", p.recordCommand())
	addGroup(root, "Convert between StatefulSet and LiStatefulSet:", p.takeOverCommand(), p.giveBackCommand())
	root.AddCommand(versionCommand())
	return root
}

// addGroup adds commands to root, which its help lists under the title.
func addGroup(root *cobra.Command, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: title, Title: title})
	for _, cmd := range commands {
		cmd.GroupID = title
		root.AddCommand(cmd)
	}
}

// oneSet validates that the only argument is the name of a set.
func oneSet(cmd *cobra.Command, args []string) error {
	if len(args) != 1 || len(validation.IsDNS1123Label(args[0])) > 0 {
		return fmt.Errorf("want the name of one set, without its kind, as in: %s%s", exampleWithSet(cmd), describeArguments(args))
	}
	return nil
}

// oneArgument requires exactly one argument. Its error describes that argument with what, and quotes the command's first example.
func oneArgument(what string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) != 1 {
			return fmt.Errorf("want %s, as in: %s%s", what, strings.TrimSpace(strings.Split(cmd.Example, "\n")[0]), describeArguments(args))
		}
		return nil
	}
}

// exampleWithSet returns the command's first example that names the set db, with the flags that the command needs.
func exampleWithSet(cmd *cobra.Command) string {
	withSet := cmd.CommandPath() + " db"
	for line := range strings.Lines(cmd.Example) {
		example := strings.TrimSpace(line)
		if strings.HasPrefix(example, withSet) {
			return example
		}
	}
	return withSet
}

// describeArguments returns the end of an error that quotes the arguments, or "" if there are none.
func describeArguments(args []string) string {
	if len(args) == 0 {
		return ""
	}
	return fmt.Sprintf("; got %.80q", strings.Join(args, " "))
}
