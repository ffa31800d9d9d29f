package cli

import (
	"fmt"

	"github.com/spf13/cobra"
)

// wantArguments checks the number of arguments with count. Its error says what the arguments are, and shows the command's usage.
func wantArguments(what string, count cobra.PositionalArgs) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if count(cmd, args) != nil {
			return fmt.Errorf("want %s, as in: %s %s", what, cmd.Parent().CommandPath(), cmd.Use)
		}
		return nil
	}
}
