//go:build !etcdonly

package system

import (
	"assent.dev/assent/acm/internal/agent"
	"assent.dev/assent/acm/internal/collect"
	"assent.dev/assent/acm/internal/collect/httpjson"
	"assent.dev/assent/acm/internal/collect/prometheus"
	"assent.dev/assent/acm/internal/system/elasticsearch"
	"assent.dev/assent/acm/internal/system/etcd"
	"assent.dev/assent/acm/internal/system/galera"
	"assent.dev/assent/acm/internal/system/kafka"
	"assent.dev/assent/acm/internal/system/mongodb"
	"assent.dev/assent/acm/internal/system/mysql"
	"assent.dev/assent/acm/internal/system/patroni"
	"assent.dev/assent/acm/internal/system/postgresql"
	"assent.dev/assent/acm/internal/system/rabbitmq"
	"assent.dev/assent/acm/internal/system/redis"
	"assent.dev/assent/acm/internal/system/zookeeper"
)

// Kinds look into applications; package bundle knows their names. Secrets is the directory that --secrets names.
func Kinds(secrets string) map[string]collect.Kind {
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

		"mysql-replication": mysql.ReplicationKind(secrets),
		"postgresql":        postgresql.Kind(secrets),
		"redis-replication": redis.ReplicationKind(secrets),
	}
}

// Actions meet needs without an agent, by the name of the system's collector.
func Actions() map[string]agent.Act {
	return map[string]agent.Act{
		"elasticsearch": elasticsearch.Act, "etcd": etcd.Act, "mongodb": mongodb.Act, "mysql": mysql.Act, "patroni": patroni.Act,
		"redis": redis.Act, "redis-cluster": redis.ClusterAct,
	}
}
