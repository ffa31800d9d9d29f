package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/test/e2e/scenario"
	"assent.dev/assent/test/e2e/stack"
	"assent.dev/assent/test/localnode"
)

// longestRun only ends a run that hangs. On slow, busy cores a start of RabbitMQ takes two minutes.
const longestRun = 35 * time.Minute

// system is a real database, as its sample in config/samples has it, and what happens to it.
type system struct {
	name  string
	app   scenario.Application
	nodes []localnode.Node
	lives func(*scenario.Run) []scenario.Life
}

// systems begin with the slowest, so that no long run is left alone at the end.
func systems() []system {
	three := scenario.TwoInOneZone()
	return []system{
		{"opensearch", scenario.OpenSearch(), three, (*scenario.Run).OpenSearchLives},
		{"kafka", scenario.Kafka(), three, (*scenario.Run).KafkaLives},
		{"mysql", scenario.MySQL(), three, (*scenario.Run).MySQLLives},
		{"mongodb", scenario.MongoDB(), three, (*scenario.Run).MongoDBLives},
		{"rabbitmq", scenario.RabbitMQ(), three, (*scenario.Run).RabbitMQLives},
		{"galera", scenario.Galera(), three, (*scenario.Run).GaleraLives},
		{"patroni", scenario.Patroni(), three, (*scenario.Run).PatroniLives},
		{"zookeeper", scenario.ZooKeeper(), three, (*scenario.Run).ZooKeeperLives},
		{"redis", scenario.Redis(), three, (*scenario.Run).RedisLives},
		{"redis-cluster", scenario.RedisCluster(), scenario.SevenNodes(), (*scenario.Run).RedisClusterLives},
		{"etcd", scenario.Etcd(), three, (*scenario.Run).Lives},
	}
}

// chosen are the systems of `make e2e APP=x`, or all, without those whose servers .ci/install could not get.
func chosen(t *testing.T) []system {
	t.Helper()
	app, without := os.Getenv("ASSENT_APP"), strings.Fields(os.Getenv("ASSENT_WITHOUT"))
	var names []string
	all := slices.DeleteFunc(systems(), func(s system) bool {
		names = append(names, s.name)
		return app != "" && s.name != app || app == "" && slices.Contains(without, s.name)
	})
	require.NotEmpty(t, all, "APP is %q; write one of %s", app, strings.Join(names, ", "))
	return all
}

// TestShortLife takes each system through an update, the drain of its leader's node, and a lost node, under write load.
func TestShortLife(t *testing.T) {
	twoAtATime(t, chosen(t), scenario.Short)
}

// TestWholeLife is `make e2e`. `make test` leaves out all tests with WholeLife in their names.
func TestWholeLife(t *testing.T) {
	all := chosen(t)
	if slices.ContainsFunc(all, func(s system) bool { return s.name == "kafka" }) {
		all = append(all, system{"kafka-apart", scenario.KafkaApart(), scenario.TwoInOneZone(), (*scenario.Run).KafkaApartLives})
	}
	twoAtATime(t, all, func(lives []scenario.Life) []scenario.Life { return lives })
}

// twoAtATime runs systems side by side, since members mostly start or elect. Large ones run one after another.
func twoAtATime(t *testing.T, all []system, pick func([]scenario.Life) []scenario.Life) {
	large, small := make(chan system, len(all)), make(chan system, len(all))
	for _, s := range all {
		map[bool]chan system{true: large, false: small}[s.app.Large] <- s
	}
	close(large)
	close(small)
	var lanes sync.WaitGroup
	for _, queues := range [][]chan system{{large, small}, {small}} {
		lanes.Go(func() {
			for _, queue := range queues {
				for s := range queue {
					t.Run(s.name, func(t *testing.T) {
						live(t, s.app, s.nodes, func(r *scenario.Run) []scenario.Life { return pick(s.lives(r)) })
					})
				}
			}
		})
	}
	lanes.Wait()
}

// live runs the parts on one cluster. Each leaves a whole one to the next, and after each every acknowledged write is read back.
func live(t *testing.T, a scenario.Application, nodes []localnode.Node, lives func(*scenario.Run) []scenario.Life) {
	t.Helper()
	ctx, r := start(t, scenario.Options{Nodes: nodes, Application: a})
	if a.StatefulSet == "" { // a StatefulSet is no application before its first part has labeled it
		require.NoError(t, r.Collected(ctx))
		require.NoError(t, r.ShowFacts(ctx))
	}
	for _, life := range lives(r) {
		require.True(t, t.Run(life.Name, func(t *testing.T) { require.NoError(t, noted(t, r.Live(ctx, life))) }))
	}
	result, err := r.Finish(ctx)
	require.NoError(t, err)
	require.NoError(t, r.PrintLife(t.Output(), result))
	require.Empty(t, result.Load.Lost)
}

// failures are told once more after all runs. A run's own output is long, and of a long output CI keeps the end.
var failures sync.Map

func noted(t *testing.T, err error) error {
	if err != nil {
		first, _, _ := strings.Cut(err.Error(), "\n$ ")
		failures.Store(t.Name(), first)
	}
	return err
}

// programs is the folder into which the first run builds the operator and the ACM, for all runs.
var (
	programs string
	built    = sync.OnceValue(func() error { return stack.Build(context.Background(), "../..", programs, stack.Operator, stack.ACM) })
)

func TestMain(m *testing.M) {
	var err error
	if programs, err = os.MkdirTemp("", "assent-programs"); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	defer func() { _ = os.RemoveAll(programs) }() // a temporary folder
	m.Run()
	for name, why := range failures.Range {
		fmt.Printf("%s: %s\n", name, why)
	}
}

// start begins a run that ends with the test.
func start(t *testing.T, o scenario.Options) (context.Context, *scenario.Run) {
	t.Helper()
	require.NoError(t, built())
	root, err := filepath.Abs("../..")
	require.NoError(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), longestRun)
	t.Cleanup(cancel)
	o.Dir, o.Root, o.Out, o.Programs = t.ArtifactDir(), root, t.Output(), programs
	r, err := scenario.Start(ctx, o)
	require.NoError(t, err)
	t.Cleanup(r.Close)
	return ctx, r
}
