package cli

import (
	"fmt"
	"os"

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

// checkSecrets refuses a --secrets that is no directory. Every login would be empty otherwise.
func checkSecrets(dir string) error {
	if dir == "" {
		return nil
	}
	info, err := os.Stat(dir)
	if err != nil {
		return fmt.Errorf("--secrets wants a directory: %w", err)
	}
	if !info.IsDir() {
		return fmt.Errorf("--secrets is %s, which is a file; want the directory with a folder <namespace>/<application>", dir)
	}
	return nil
}
