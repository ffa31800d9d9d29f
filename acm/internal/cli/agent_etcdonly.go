//go:build etcdonly

package cli

import "github.com/spf13/cobra"

// otherAgents returns no commands: the build tag etcdonly leaves out all agents but that of etcd.
func otherAgents(Env) []*cobra.Command { return nil }
