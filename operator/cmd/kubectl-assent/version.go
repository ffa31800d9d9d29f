package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"assent.dev/assent/proto/telemetry/buildinfo"
)

func versionCommand() *cobra.Command {
	return &cobra.Command{
		Use: "version", Short: "Print the plugin's version", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			_, err := fmt.Fprintln(cmd.OutOrStdout(), "kubectl-assent", buildinfo.Version())
			return err
		},
	}
}
