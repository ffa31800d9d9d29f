//go:build !etcdonly

package cli

import (
	"context"
	"fmt"
	"net"
	"os"

	"github.com/spf13/cobra"

	"assent.dev/assent/acm/internal/systems/common/agent"
	elasticsearch "assent.dev/assent/acm/internal/systems/elasticsearch/agent"
	mongodb "assent.dev/assent/acm/internal/systems/mongodb/agent"
	mysql "assent.dev/assent/acm/internal/systems/mysql/agent"
	patroni "assent.dev/assent/acm/internal/systems/patroni/agent"
)

// otherAgents returns the agent commands of all systems but etcd.
func otherAgents(env Env) []*cobra.Command {
	return []*cobra.Command{
		elasticsearchAgentCommand(env), galeraAgentCommand(env), mongodbAgentCommand(env), mysqlAgentCommand(env), patroniAgentCommand(env),
		redisAgentCommand(env), redisClusterAgentCommand(env),
	}
}

// sidecarCommand returns a command with the flags that the sidecar agents share. The command checks --server before it calls run,
// because a running agent would only log a wrong address forever.
func sidecarCommand(env Env, use, short string, o *agent.Sidecar, run func(context.Context) error) *cobra.Command {
	o.Loop = agentLoop(env)
	cmd := &cobra.Command{
		Use:   use,
		Short: short,
		Args:  cobra.NoArgs,
		RunE: untilSignal(func(ctx context.Context) error {
			if err := checkAddresses("server", o.Server); err != nil {
				return err
			}
			return run(ctx)
		}),
	}
	f := cmd.Flags()
	f.StringVar(&o.Pod, "pod", "", "this pod's name")
	f.StringVar(&o.Server, "server", "", "HOST:PORT of the server in this pod")
	f.StringVar(&o.Secrets.Dir, "secrets", "", "folder with the files that the servers require, out of username, password, ca.crt, tls.crt and tls.key")
	f.StringVar(&o.Namespace, "namespace", os.Getenv("POD_NAMESPACE"), "this pod's namespace; a server's certificate may be for any Service in it")
	addPodInfoFlag(cmd, &o.PodInfo)
	requireFlags(cmd, "pod", "server")
	return cmd
}

// checkAddresses returns an error for the first address that is not HOST:PORT.
func checkAddresses(flag string, addresses ...string) error {
	for _, address := range addresses {
		host, port, err := net.SplitHostPort(address)
		if err != nil || host == "" || port == "" {
			return fmt.Errorf("--%s is %q, want HOST:PORT; an IPv6 address needs brackets", flag, address)
		}
	}
	return nil
}

// addMemberFlags adds --peers, which is required, and --readiness.
func addMemberFlags(cmd *cobra.Command, peers *[]string, readiness *string) {
	cmd.Flags().StringSliceVar(peers, "peers", nil, "HOST:PORT of the servers; the set's headless Service names all of them")
	cmd.Flags().StringVar(readiness, "readiness", "", "address at which to answer the pod's readiness probe over HTTP; empty: none")
	requireFlags(cmd, "peers")
}

func patroniAgentCommand(env Env) *cobra.Command {
	var o agent.Sidecar
	return sidecarCommand(env, "patroni --pod NAME --server HOST:PORT", "Switch over before Patroni's leader is stopped", &o, func(ctx context.Context) error {
		patroni.Run(ctx, o)
		return nil
	})
}

func elasticsearchAgentCommand(env Env) *cobra.Command {
	var o elasticsearch.Options
	cmd := sidecarCommand(env, "elasticsearch --pod NAME --server HOST:PORT", "Move the shards off an Elasticsearch or OpenSearch node before it leaves, and undo that afterwards",
		&o.Sidecar, func(ctx context.Context) error {
			elasticsearch.Run(ctx, o)
			return nil
		})
	cmd.Aliases = []string{"opensearch"}
	cmd.Flags().DurationVar(&o.UndoAfter, "undo-after", defaultUndoAfter, "how long the request to leave must be absent from assent.dev/needs before the agent undoes it")
	return cmd
}

func mysqlAgentCommand(env Env) *cobra.Command {
	var o mysql.Options
	var account string
	cmd := sidecarCommand(env, "mysql --pod NAME --server HOST:PORT --peers HOST:PORT,... --secrets DIR", "Keep a MySQL server in its replication group, and move the primary before it is stopped",
		&o.Sidecar, func(ctx context.Context) error {
			if err := checkAddresses("peers", o.Peers...); err != nil {
				return err
			}
			o.Evict = func(ctx context.Context) error { return evictOwnPod(ctx, account, o.Pod) }
			return mysql.Run(ctx, o)
		})
	addMemberFlags(cmd, &o.Peers, &o.Readiness)
	addAccountFlag(cmd, &account)
	requireFlags(cmd, "secrets")
	return cmd
}

func mongodbAgentCommand(env Env) *cobra.Command {
	var o mongodb.Options
	cmd := sidecarCommand(env, "mongodb --pod NAME --server HOST:PORT --host HOST:PORT --replica-set NAME --peers HOST:PORT,...",
		"Add and remove the members of a replica set, and step down before the primary is stopped", &o.Sidecar, func(ctx context.Context) error {
			if err := checkAddresses("host", o.Host); err != nil {
				return err
			}
			if err := checkAddresses("peers", o.Peers...); err != nil {
				return err
			}
			return mongodb.Run(ctx, o)
		})
	f := cmd.Flags()
	f.StringVar(&o.Host, "host", "", "HOST:PORT at which members and clients reach the server, which must stay the same when its pod is recreated")
	f.StringVar(&o.ReplicaSet, "replica-set", "", "mongod's --replSet")
	f.DurationVar(&o.UndoAfter, "undo-after", defaultUndoAfter, "how long the request to leave must be absent from assent.dev/needs before the agent undoes it")
	addMemberFlags(cmd, &o.Peers, &o.Readiness)
	requireFlags(cmd, "host", "replica-set")
	return cmd
}
