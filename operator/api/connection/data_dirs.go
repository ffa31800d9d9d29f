package connection

import (
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// DataDirAnnotation on a pod lists the directories of its data, with commas between them. It is for a database that cannot be asked,
// and has them in a configuration file.
const DataDirAnnotation = "assent.dev/data-dir"

// layout says where the images of one system keep their data.
type layout struct {
	images []string
	// sources name the directories. The first that a container has counts.
	sources []Source
	// defaults are those of the usual images, charts and operators.
	defaults []string
}

var layouts = []*layout{
	{[]string{"clickhouse"}, nil, []string{"/var/lib/clickhouse", "/bitnami/clickhouse"}},
	{[]string{"consul"}, []Source{"-data-dir", "--data-dir", "CONSUL_DATA_DIR"}, []string{"/consul/data", "/bitnami/consul"}},
	{
		[]string{"elasticsearch", "opensearch"},
		[]Source{"path.data"},
		[]string{"/usr/share/elasticsearch/data", "/usr/share/opensearch/data", "/bitnami/elasticsearch/data", "/bitnami/opensearch/data"},
	},
	{[]string{"etcd"}, []Source{"--data-dir", "ETCD_DATA_DIR"}, []string{"/var/lib/etcd", "/var/run/etcd", "/bitnami/etcd/data"}},
	{
		[]string{"kafka"},
		[]Source{"KAFKA_LOG_DIRS", "KAFKA_CFG_LOG_DIRS"},
		[]string{"/var/lib/kafka/data", "/var/lib/kafka/data-0", "/bitnami/kafka/data"},
	},
	{[]string{"mongo", "mongodb", "mongod"}, []Source{"--dbpath"}, []string{"/data/db", "/bitnami/mongodb/data/db"}},
	{
		[]string{"mysql", "mariadb", "galera", "xtradb"},
		[]Source{"--datadir"},
		[]string{"/var/lib/mysql", "/bitnami/mysql/data", "/bitnami/mariadb/data"},
	},
	{[]string{"nats"}, []Source{"--store_dir", "-sd"}, []string{"/data/jetstream"}},
	{
		[]string{"postgres", "postgresql", "postgis", "pgvector", "timescaledb", "patroni", "spilo"},
		[]Source{"PATRONI_POSTGRESQL_DATA_DIR", "PGDATA", "POSTGRESQL_DATA_DIR", "PGROOT"},
		[]string{"/var/lib/postgresql/data", "/bitnami/postgresql/data", "/home/postgres/pgdata/pgroot/data"},
	},
	{[]string{"prometheus"}, []Source{"--storage.tsdb.path", "--storage.agent.path"}, []string{"/prometheus/data"}},
	{[]string{"qdrant"}, []Source{"QDRANT__STORAGE__STORAGE_PATH"}, []string{"/qdrant/storage"}},
	{
		[]string{"rabbitmq"},
		[]Source{"RABBITMQ_MNESIA_DIR", "RABBITMQ_MNESIA_BASE"},
		[]string{"/var/lib/rabbitmq/mnesia", "/bitnami/rabbitmq/mnesia"},
	},
	{[]string{"redis", "valkey", "dragonfly"}, []Source{"--dir", "REDIS_DATA_DIR", "VALKEY_DATA_DIR"}, []string{"/data", "/bitnami/redis/data", "/bitnami/valkey/data"}},
	{[]string{"redpanda"}, nil, []string{"/var/lib/redpanda/data"}},
	{[]string{"vault", "openbao"}, nil, []string{"/vault/data", "/vault/file", "/openbao/data", "/openbao/file", "/bitnami/vault/data"}},
	{[]string{"zookeeper"}, []Source{"ZOO_DATA_DIR"}, []string{"/data", "/bitnami/zookeeper/data", "/var/lib/zookeeper/data"}},
}

// findServer returns the first container that runs a known system, by its image or else by a setting such as PGDATA.
// The layout is nil if there is none. As in Hints.Runs, a later container counts only if it has a PVC.
func findServer(containers []container) (container, *layout) {
	first := true
	for _, c := range containers {
		if c.isHelper() || c.lastWord() == "sentinel" {
			continue
		}
		at := slices.IndexFunc(layouts, func(l *layout) bool { return (&Hints{Images: l.images}).isServer(c) })
		if at < 0 {
			at = slices.IndexFunc(layouts, func(l *layout) bool { return l.hasVariable(c) || l.hasFlag(c) })
		}
		if at >= 0 && (first || c.hasPVC()) {
			return c, layouts[at]
		}
		first = false
	}
	return container{}, nil
}

// ServerContainer returns the name of the container that most likely has the pod's data, or "" if all are helpers.
// A PVC counts for more than a known image, and among equals the first container wins.
func ServerContainer(spec *corev1.PodSpec) string {
	name := ""
	bestRank := -1
	for _, c := range containersOf(spec)[:len(spec.Containers)] {
		rank := 0
		if c.hasPVC() {
			rank += 2
		}
		if _, layout := findServer([]container{c}); layout != nil {
			rank++
		}
		if rank > bestRank && !c.isHelper() {
			name = c.Name
			bestRank = rank
		}
	}
	return name
}

func (l *layout) hasVariable(c container) bool {
	for _, e := range c.Env {
		if slices.Contains(l.sources, Source(e.Name)) {
			return true
		}
	}
	return false
}

// hasFlag reports whether an argument names the directory. Many programs without data have --dir.
func (l *layout) hasFlag(c container) bool {
	return slices.ContainsFunc(l.sources, func(source Source) bool {
		if !strings.HasPrefix(string(source), "-") || source == "--dir" {
			return false
		}
		found, _ := c.findFlag(string(source))
		return path.IsAbs(found.Text) && !strings.Contains(found.Text, "$")
	})
}

// dirsOf returns the directories that the container's arguments or variables name. Without those it returns the default that fits the
// mounts best.
func (l *layout) dirsOf(c container, s Storage) (dirs []string, guessed bool) {
	candidates := l.defaults
	for _, source := range l.sources {
		known, _, hasVariable := strings.Cut(c.textOf(source), "$")
		if !path.IsAbs(known) {
			continue
		}
		if !hasVariable {
			return strings.Split(known, ","), false
		}
		// The variable's value may lead to a mount further down.
		candidates = slices.Concat([]string{path.Dir(known)}, candidates)
		break
	}
	best := slices.IndexFunc(candidates, func(dir string) bool { return s.KindAt(dir) == Lasting })
	if best < 0 {
		best = slices.IndexFunc(candidates, func(dir string) bool { return s.KindAt(dir) != "" })
	}
	return []string{candidates[max(best, 0)]}, true
}

// textOf returns the text of an argument or a variable, or "".
func (c container) textOf(source Source) string {
	if strings.HasPrefix(string(source), "-") {
		found, _ := c.findFlag(string(source))
		return found.Text
	}
	return c.resolveVariable(string(source), len(c.Env)).Text
}
