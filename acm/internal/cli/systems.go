//go:build !etcdonly

package cli

import (
	"github.com/spf13/cobra"

	"assent.dev/assent/acm/internal/collect"
	"assent.dev/assent/acm/internal/collect/elasticsearch"
	"assent.dev/assent/acm/internal/collect/etcd"
	"assent.dev/assent/acm/internal/collect/galera"
	"assent.dev/assent/acm/internal/collect/httpjson"
	"assent.dev/assent/acm/internal/collect/kafka"
	"assent.dev/assent/acm/internal/collect/mongodb"
	"assent.dev/assent/acm/internal/collect/mysql"
	"assent.dev/assent/acm/internal/collect/patroni"
	"assent.dev/assent/acm/internal/collect/prometheus"
	"assent.dev/assent/acm/internal/collect/rabbitmq"
	"assent.dev/assent/acm/internal/collect/redis"
	"assent.dev/assent/acm/internal/collect/zookeeper"
)

// kinds look into applications; package bundle knows their names. Secrets is the directory that --secrets names.
func kinds(secrets string) map[string]collect.Kind {
	return map[string]collect.Kind{
		"elasticsearch": elasticsearch.Kind(secrets),
		"etcd":          etcd.Kind(secrets),
		"galera":        galera.Kind(secrets),
		"http":          httpjson.Kind(secrets),
		"kafka":         kafka.Kind(secrets),
		"mongodb":       mongodb.Kind(secrets),
		"mysql":         mysql.Kind(secrets),
		"patroni":       patroni.Kind(secrets),
		"prometheus":    prometheus.Kind(secrets),
		"rabbitmq":      rabbitmq.Kind(secrets),
		"redis":         redis.Kind(secrets),
		"redis-cluster": redis.ClusterKind(secrets),
		"zookeeper":     zookeeper.Kind(secrets),
	}
}

// otherAgents are those of all systems but etcd.
func otherAgents(env Env) []*cobra.Command {
	return []*cobra.Command{
		elasticsearchAgentCommand(env), galeraAgentCommand(env), mongodbAgentCommand(env), mysqlAgentCommand(env), patroniAgentCommand(env),
		redisAgentCommand(env), redisClusterAgentCommand(env),
	}
}
