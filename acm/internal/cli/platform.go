package cli

import (
	"fmt"

	"github.com/spf13/cobra"
)

// restrictToLinux wraps a command that normally runs in a pod, and its subcommands. On Windows they refuse to start, because it has no
// SIGTERM, no exec and no file owners. On macOS they warn and run, for developers, without the sandboxes' memory limit.
func restrictToLinux(system string, top *cobra.Command) *cobra.Command {
	if system == "linux" {
		return top
	}
	top.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error {
		if system == "windows" {
			return fmt.Errorf("%q does not run on Windows; run it in a pod, or use the Linux binary in WSL", cmd.CommandPath())
		}
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: %q is made for Linux; on %s nothing limits the memory of a policy\n", cmd.CommandPath(), system)
		return nil
	}
	return top
}
