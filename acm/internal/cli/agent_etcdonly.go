//go:build etcdonly

package cli

import "github.com/spf13/cobra"

func otherAgents(Env) []*cobra.Command { return nil }
