// Package cli is the acm command.
package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"runtime"
	"strings"
	"sync"

	"github.com/go-logr/logr"
	"github.com/spf13/cobra"

	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/policies"
	"assent.dev/assent/proto/telemetry/buildinfo"
)

// errFailed ends the command with exit code 1 after everything worth saying was printed.
var errFailed = errors.New("failed")

// Env is what the process gives the command.
type Env struct {
	Stdout, Stderr io.Writer
	// Stdin may be nil: then it is the process's own.
	Stdin io.Reader
	// NewID gives a name that is unique for ever, for a decision.
	NewID func() string
	// SetClientLog may be nil. client-go's logger belongs to the whole process, and may be set only while nothing runs.
	SetClientLog func(logr.Logger)
}

// Main runs the command with its arguments and gives the exit code: 0, or 1 after an error, which it prints.
func Main(args []string, env Env) int {
	out := &checkedWriter{Writer: env.Stdout}
	env.Stdout = out
	root := command(env)
	root.SetArgs(args)
	root.SetIn(env.Stdin)
	root.SetOut(asText{env.Stdout})
	root.SetErr(asText{env.Stderr})
	begun := false
	eachCommand(root, func(cmd *cobra.Command) { noteBeginning(cmd, &begun) })
	cmd, err := root.ExecuteC()
	if err = cmp.Or(out.failure(), err); err == nil {
		return 0
	}
	if !errors.Is(err, errFailed) {
		fmt.Fprintln(asText{env.Stderr}, "acm:", strings.TrimSpace(err.Error()))
	}
	if !begun {
		fmt.Fprintln(env.Stderr, howTo(cmd))
	}
	return 1
}

// checkedWriter remembers the first write error, so that a script does not take partial output for the whole.
type checkedWriter struct {
	io.Writer
	mu     sync.Mutex
	failed error
}

func (a *checkedWriter) Write(p []byte) (int, error) {
	n, err := a.Writer.Write(p)
	if err != nil {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.failed = cmp.Or(a.failed, err)
	}
	return n, err
}

func (a *checkedWriter) failure() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.failed == nil {
		return nil
	}
	return fmt.Errorf("writing the output: %w", a.failed)
}

func eachCommand(cmd *cobra.Command, visit func(*cobra.Command)) {
	visit(cmd)
	for _, sub := range cmd.Commands() {
		eachCommand(sub, visit)
	}
}

// noteBeginning records that a command has started. An earlier error is a usage error.
func noteBeginning(cmd *cobra.Command, begun *bool) {
	run := cmd.RunE
	if run == nil {
		return
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		*begun = true
		return run(cmd, args)
	}
}

// howTo is how a command is called, in one line: cobra's own words for a missing argument do not say which.
func howTo(cmd *cobra.Command) string {
	more := cmd.CommandPath() + " --help"
	if cmd.HasAvailableSubCommands() {
		return "see: " + more
	}
	return "usage: " + strings.TrimSuffix(cmd.UseLine(), " [flags]") + "; more: " + more
}

func command(env Env) *cobra.Command {
	root := &cobra.Command{
		Use:           "acm",
		Short:         "Decides whether a pod of a stateful application may be touched now",
		SilenceUsage:  true,
		SilenceErrors: true,
		Version:       buildinfo.Version(),
	}
	root.AddCommand(forPods(runtime.GOOS, serveCommand(env)), forPods(runtime.GOOS, agentCommand(env)))
	root.AddCommand(newCommand(), checkCommand(), testCommand(), policyCommand(), exportCommand(), collectCommand(), evalCommand(), explainCommand(), replayCommand(), previewCommand(), inspectCommand(), bundleCommand(), versionCommand())
	return root
}

// needFlags marks flags without which a command does nothing.
func needFlags(cmd *cobra.Command, flags ...string) {
	for _, name := range flags {
		if err := cmd.MarkFlagRequired(name); err != nil {
			panic(err)
		}
	}
}

func versionCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print the version, the policy contract and the library's digest",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			library, err := bundle.BuiltInLibrary()
			if err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "acm %s, policy contract %s, library %s\n", buildinfo.Version(), policies.ContractVersion, library.Digest[:12])
			return nil
		},
	}
}
