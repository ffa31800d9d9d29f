//go:build !etcdonly

package scenario

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.mongodb.org/mongo-driver/v2/bson"
	"go.uber.org/zap"

	"assent.dev/assent/test/e2e/load"
	"assent.dev/assent/test/e2e/record"
	"assent.dev/assent/test/servers"
)

const (
	// password is the administrator's in the samples' Secrets. Only the test's own clients are told it.
	password = "change-me"
	// entryPoint is what most images call theirs.
	entryPoint = "docker-entrypoint.sh"
)

// LabeledSamples begin with the quickest.
func LabeledSamples() []Labeled {
	asks, writes := record.Login{User: "root", Password: password}, load.Login{User: "root", Password: password}
	asksRedis, writesRedis := record.Login{Password: password}, load.Login{Password: password}
	asksRabbitMQ := record.Login{User: "user", Password: password}
	return []Labeled{
		{Name: "etcd", app: Etcd().with(asks.Etcd, writes.Etcd), setUp: enableAuthentication},
		{Name: "redis", app: Redis().with(asksRedis.Redis, writesRedis.Redis), changes: (*here).sentinels},
		{Name: "redis-replication", app: replication("redis-replication", 6379, writesRedis.RedisMaster), changes: (*here).redis},
		{Name: "postgresql", app: replication("postgresql", 5432, load.Login{User: "postgres", Password: password}.PostgreSQL), changes: (*here).postgresql},
		{Name: "mysql-replication", app: replication("mysql-replication", 3306, writes.MySQL), changes: (*here).mariadb},
		{Name: "patroni", app: Patroni(), changes: (*here).patroni},
		{Name: "redis-cluster", app: RedisCluster().with(asksRedis.RedisCluster, writesRedis.RedisCluster), changes: (*here).redis, sharded: true},
		{
			Name: "mongodb", app: MongoDB().with(asks.MongoDB, writes.MongoDB), changes: (*here).mongodb, setUp: initiateReplicaSet,
			scaledIn: func(r *Run, ctx context.Context) error { return r.wholeWith(ctx, 2) },
		},
		{Name: "galera", app: Galera().with(asks.Galera, writes.Galera), changes: (*here).galera},
		{Name: "mysql", app: MySQL().with(asks.MySQL, writes.MySQL), changes: (*here).mysql, setUp: formGroup},
		{Name: "zookeeper", app: ZooKeeper(), changes: (*here).zookeeper},
		{Name: "rabbitmq", app: RabbitMQ().with(asksRabbitMQ.RabbitMQ, load.Login(asksRabbitMQ).RabbitMQ), changes: (*here).rabbitmq},
		{Name: "kafka", app: Kafka().with(record.Login{User: "node", Password: "change-me-too"}.Kafka, load.Login{User: "user1", Password: password}.Kafka), changes: (*here).kafka},
		{
			Name: "opensearch", app: securedOpenSearch(), changes: (*here).opensearch, setUp: refusesStrangers,
			scaledIn: func(r *Run, ctx context.Context) error { return r.excluded(ctx, "") },
		},
	}
}

// with is the application with other clients.
func (a Application) with(member func(string) (record.Member, error), store func([]string) (load.Store, error)) Application {
	a.Member, a.Store = member, store
	return a
}

// replication is a primary with replicas. Nobody leads for as long as the primary is away.
func replication(name string, port int, store func([]string) (load.Store, error)) Application {
	return Application{Name: name, Port: port, Member: record.FirstLeads, Store: load.ToFirst(store), Elects: true, Election: longestPart}
}

// here is this machine, for which a sample's text is changed.
type here struct {
	root, network string
	// missing are servers that were asked for and are not installed.
	missing error
}

func (h *here) address(index int) string { return fmt.Sprintf("%s.0.%d", h.network, index+1) }

func (h *here) server(name string) string {
	dir, err := servers.Dir(name)
	h.missing = errors.Join(h.missing, err)
	return dir
}

func (h *here) postgresPrograms() string {
	all, err := filepath.Glob("/usr/lib/postgresql/*/bin")
	if len(all) == 0 {
		h.missing = errors.Join(errors.New("PostgreSQL is needed; `make servers` installs it"), err)
		return ""
	}
	return all[0]
}

// notAsRoot are the words of a command that refuses to run as root.
func notAsRoot(between string, words ...string) string {
	return strings.Join(append(servers.NotAsRoot(), words...), between)
}

func (h *here) zookeeper() [][2]string {
	return [][2]string{
		{"/" + entryPoint, image(h.root, "zookeeper")},
		// The writer's library cannot log in by SASL, so its address has to do.
		{"enforce.auth.schemes=sasl", "enforce.auth.schemes=sasl,ip"},
	}
}

func (*here) sentinels() [][2]string {
	return [][2]string{{entryPoint + ", ", ""}, {`"appendonly yes"`, `"appendonly yes" "repl-diskless-sync-delay 0"`}}
}

// redis has servers connect from their own addresses. They would seem to come from 127.0.0.1.
func (*here) redis() [][2]string {
	return [][2]string{{entryPoint + " redis-server", "redis-server --bind-source-addr $POD_IP --repl-diskless-sync-delay 0"}}
}

func (h *here) patroni() [][2]string {
	return [][2]string{
		{"[patroni, ", "[" + notAsRoot(", ", image(h.root, "patroni"), serviceAccount, "")},
		{"/usr/lib/postgresql/15/bin", h.postgresPrograms()},
		{"loop_wait: 5", "loop_wait: 2"},
		{`unix_socket_directories: ""`, `unix_socket_directories: "", shared_buffers: 16MB`},
	}
}

func (h *here) postgresql() [][2]string {
	return [][2]string{{entryPoint, notAsRoot(" ", image(h.root, "postgres"), h.postgresPrograms())}}
}

func (h *here) mongodb() [][2]string {
	// A server that is asked to stop gives its clients 15 seconds otherwise.
	const small = " --nounixsocket --wiredTigerCacheSizeGB=0.25 --setParameter=shutdownTimeoutMillisForSignaledShutdown=500"
	return [][2]string{{entryPoint + " mongod", filepath.Join(h.server("mongodb"), "bin", "mongod") + small}}
}

func (h *here) mariadb() [][2]string { return [][2]string{{entryPoint, image(h.root, "mariadb")}} }

// galera has each member receive its copy at a port of its own.
func (h *here) galera() [][2]string {
	return append(h.mariadb(), [2]string{" $begin\n", " --wsrep-sst-receive-address=$POD_IP:444${HOSTNAME##*-} $begin\n"})
}

// mysql has members differ by port: the group's address has to be one that an interface lists.
func (h *here) mysql() [][2]string {
	group := "127.0.0.1:20" + strings.TrimPrefix(h.network, "127.")
	changes := [][2]string{
		{entryPoint, notAsRoot(" ", image(h.root, "mysql"), h.server("mysql"))},
		{"$HOSTNAME.mysql.default.svc:33061", group + "$index"},
	}
	for i := range 3 {
		changes = append(changes, [2]string{fmt.Sprintf("mysql-%d.mysql.default.svc:33061", i), fmt.Sprint(group, i)})
	}
	return changes
}

// rabbitmq has nodes differ by name, since they share a port mapper.
func (h *here) rabbitmq() [][2]string {
	changes := [][2]string{
		{entryPoint + " rabbitmq-server", image(h.root, "rabbitmq") + " /var/lib/rabbitmq " + portMapper(h.network)},
		{"rabbit@$HOSTNAME", "rabbit${HOSTNAME##*-}@$HOSTNAME"},
		{"    default_queue_type = quorum\n", ""}, // Debian's RabbitMQ is older than this
	}
	for i := range 3 {
		changes = append(changes, [2]string{fmt.Sprintf("rabbit@rabbitmq-%d", i), fmt.Sprintf("rabbit%[1]d@rabbitmq-%[1]d", i)})
	}
	return changes
}

func (h *here) kafka() [][2]string {
	// Small, and quick to start on two cores.
	java := "java -Xmx256m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:+UnlockDiagnosticVMOptions -XX:-BytecodeVerificationRemote " +
		"-Dlog4j2.level=WARN -cp '" + h.server("kafka") + "/libs/*' "
	return [][2]string{
		{"/opt/kafka/bin/kafka-storage.sh", java + "kafka.tools.StorageTool"},
		{"/opt/kafka/bin/kafka-server-start.sh", java + "kafka.Kafka"},
		{"://:909", "://$self:909"},
		// A busy machine must not cause elections, which the run would count.
		{"min.insync.replicas=2\n", "min.insync.replicas=2\n              controller.quorum.fetch.timeout.ms=8000\n"},
	}
}

func (h *here) opensearch() [][2]string {
	command := notAsRoot(", ", image(h.root, "opensearch"), h.server("opensearch"), "-Epath.data=/usr/share/opensearch/data",
		"-Ecluster.routing.allocation.disk.threshold_enabled=false")
	h.server("opensearch-security")
	return [][2]string{{"          env:\n", "          command: [" + command + "]\n          env:\n"}}
}

// enableAuthentication does what etcdctl does in the sample's Job.
func enableAuthentication(ctx context.Context, members []string) error {
	etcd, err := clientv3.New(clientv3.Config{Endpoints: members, Username: "root", Password: password, DialTimeout: 5 * time.Second, Logger: zap.NewNop()})
	if err != nil {
		return err
	}
	defer func() { _ = etcd.Close() }() // it did its work, or not
	if _, err := etcd.UserAdd(ctx, "root", password); err != nil && !errors.Is(err, rpctypes.ErrUserAlreadyExist) {
		return err
	}
	if _, err := etcd.UserGrantRole(ctx, "root", "root"); err != nil {
		return err
	}
	_, err = etcd.AuthEnable(ctx)
	return err
}

// initiateReplicaSet does what the sample's Job and the image's entry point do. A server without users lets its own machine do both.
func initiateReplicaSet(ctx context.Context, members []string) error {
	var list bson.A
	for i, member := range members {
		list = append(list, bson.M{"_id": i, "host": member})
	}
	run := func(member string, command bson.D) error {
		server, err := record.OpenMongoDB(member)
		if err != nil {
			return err
		}
		return errors.Join(server.Database("admin").RunCommand(ctx, command).Err(), server.Disconnect(ctx))
	}
	// Only the first try initiates, and only the primary takes the user.
	failed := run(members[0], bson.D{{Key: "replSetInitiate", Value: bson.M{"_id": "mongodb", "members": list}}})
	for _, member := range members {
		err := run(member, bson.D{{Key: "createUser", Value: "root"}, {Key: "pwd", Value: password}, {Key: "roles", Value: bson.A{"root"}}})
		if err == nil {
			return nil
		}
		failed = errors.Join(failed, err)
	}
	return failed
}

// formGroup sends the statements of the sample's Job.
func formGroup(ctx context.Context, members []string) error {
	for i, member := range members {
		db, err := record.OpenMySQL(member, "root", password)
		if err != nil {
			return err
		}
		var joined bool
		err = db.QueryRowContext(ctx, "SELECT @@group_replication_start_on_boot").Scan(&joined)
		for _, statement := range []string{
			"CHANGE REPLICATION SOURCE TO SOURCE_USER = 'root', SOURCE_PASSWORD = '" + password + "' FOR CHANNEL 'group_replication_recovery'",
			fmt.Sprint("SET GLOBAL group_replication_bootstrap_group = ", i == 0),
			"START GROUP_REPLICATION",
			"SET GLOBAL group_replication_bootstrap_group = OFF",
			"SET PERSIST group_replication_start_on_boot = ON",
		} {
			if err == nil && !joined {
				_, err = db.ExecContext(ctx, statement)
			}
		}
		if err := errors.Join(err, db.Close()); err != nil {
			return fmt.Errorf("joining %s: %w", member, err)
		}
	}
	return nil
}
