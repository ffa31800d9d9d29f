package rabbitmq

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/credentials"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/collecttest"
	"assent.dev/assent/acm/internal/systems/common/web"
)

func name(i int) string { return fmt.Sprintf("rabbit@mq-%d.mq.default.svc", i) }

func pod(i int) string { return fmt.Sprintf("mq-%d", i) }

// view is how a node sees all three; those named do not run.
func view(down ...int) []listedNode {
	var all []listedNode
	for i := range 3 {
		all = append(all, listedNode{Name: name(i), Running: true})
	}
	for _, i := range down {
		all[i].Running = false
	}
	return all
}

const steady = 120

func reported(i int, critical bool, sees []listedNode) ask.Answer[node] {
	return ask.Answer[node]{Value: &node{name: name(i), clusterNodes: sees, copies: copies{
		critical: &critical, indexes: &logIndexes{byQueue: map[string]float64{"//orders": steady}},
	}}}
}

// wiped came back without its data.
func wiped(i int) ask.Answer[node] {
	a := reported(i, false, view())
	a.Value.indexes = &logIndexes{unnamed: []float64{0}}
	return a
}

var refused = ask.Answer[node]{Refused: "nothing listens at the pod's address"}

// quorum is a queue with a copy on all nodes.
func quorum(leader int, online ...int) queue {
	q := queue{Vhost: "/", Name: "orders", Type: "quorum", Durable: true, Leader: name(leader), Members: []string{name(0), name(1), name(2)}}
	for _, i := range online {
		q.Online = append(q.Online, name(i))
	}
	return q
}

func factsOf(queues []queue, answers ...ask.Answer[node]) *facts.Facts {
	return clusterOf(queues, answers...).buildFacts()
}

func clusterOf(queues []queue, answers ...ask.Answer[node]) *cluster {
	k := &cluster{answers: map[string]ask.Answer[node]{}, queues: queues, foreign: map[string]bool{}, whyNoGoal: map[string]string{}}
	if queues == nil {
		k.queuesErr = errors.New("no answer within 1s")
	}
	for i, a := range answers {
		k.answers[pod(i)] = a
	}
	k.matchPods(map[string]string{}, collecttest.PodsOf(k.answers))
	if err := k.findForeignNodes(); err != nil {
		k.queues, k.queuesErr = nil, err
	}
	k.required = furthestIndexes(k.answers)
	return k
}

func TestANodeThatRunsAndTakesNoRequestsIsNotDown(t *testing.T) {
	f := factsOf([]queue{quorum(0, 0, 1, 2)}, reported(0, true, view()), reported(1, true, view()), refused)
	require.Nil(t, f.Members[pod(2)].Healthy, "it is drained, or starts")
	require.Equal(t, new(false), f.Members[pod(2)].CaughtUp)
	require.Contains(t, f.Members[pod(2)].Unknown["healthy"], "drained")
	f = factsOf([]queue{quorum(0, 0, 1)}, reported(0, true, view(2)), reported(1, true, view(2)), refused)
	require.Equal(t, new(false), f.Members[pod(2)].Healthy)
	require.Empty(t, f.Members[pod(2)].Unknown)
}

func TestANodeIsBackOnceItIsOnlineInAllItsQueues(t *testing.T) {
	f := factsOf([]queue{quorum(0, 0, 1)}, reported(0, true, view()), reported(1, true, view()), reported(2, false, view()))
	require.True(t, *f.Members[pod(2)].Healthy)
	require.False(t, *f.Members[pod(2)].CaughtUp)
	require.True(t, *f.Members[pod(0)].CaughtUp)
	f = factsOf(nil, reported(0, true, view()), reported(1, true, view()), reported(2, false, view()))
	require.Nil(t, f.Shards, "unknown is not none")
	require.Nil(t, f.Members[pod(2)].CaughtUp)
	require.Contains(t, f.Members[pod(2)].Unknown["caught_up"], "no answer within")
	require.NotNil(t, factsOf([]queue{}, reported(0, false, view())).Shards, "known to be none")
}

func TestANodeThatLostItsDataHasNoCopyThoughItsQueuesAreOnline(t *testing.T) {
	f := factsOf([]queue{quorum(0, 0, 1, 2)}, reported(0, false, view()), reported(1, false, view()), wiped(2))
	require.Equal(t, []string{pod(0), pod(1)}, f.Shards["//orders"].InSync)
	require.False(t, *f.Members[pod(2)].CaughtUp)
	require.True(t, *f.Members[pod(1)].CaughtUp)
	require.Equal(t, map[string]any{pod(2): map[string]any{"vhost": "/", "queue": "orders"}}, f.Raw.(map[string]any)["filling"])
}

func TestANodeThatDoesNotTellHowFarItsQueuesAreIsNotKnownToBeCaughtUp(t *testing.T) {
	silent, fresh := reported(1, false, view()), reported(2, false, view())
	silent.Value.indexes, silent.Value.indexesErr = nil, errors.New("nothing listens")
	fresh.Value.indexes = &logIndexes{}
	f := factsOf([]queue{quorum(0, 0, 1, 2)}, reported(0, false, view()), silent, fresh)
	require.True(t, *f.Members[pod(0)].CaughtUp)
	require.Nil(t, f.Members[pod(1)].CaughtUp)
	require.Equal(t, "nothing listens", f.Members[pod(1)].Unknown["caught_up"])
	require.Nil(t, f.Members[pod(2)].CaughtUp)
	require.Contains(t, f.Members[pod(2)].Unknown["caught_up"], "//orders")
	f = factsOf([]queue{}, silent, reported(1, false, view()), reported(2, false, view()))
	require.True(t, *f.Members[pod(1)].CaughtUp, "nobody asks it for what it does not have")
}

func TestOneEmptyCopyThatIsNotNamedMayBeAnyOfThem(t *testing.T) {
	mail := quorum(0, 0, 1, 2)
	mail.Name = "mail"
	queues, back := []queue{quorum(0, 0, 1, 2), mail}, wiped(2)
	whole := reported(0, false, view())
	whole.Value.indexes.byQueue["//mail"] = 9
	caughtUp := func(unnamed ...float64) *bool {
		back.Value.indexes.unnamed = unnamed
		return factsOf(queues, whole, reported(1, false, view()), back).Members[pod(2)].CaughtUp
	}
	require.Equal(t, new(false), caughtUp(steady, 0))
	require.Equal(t, new(true), caughtUp(steady, 9))
	require.Nil(t, caughtUp(steady), "it does not tell of the other one")
}

func TestACopyIsBehindWhileItLacksWhatAnotherHadAWhileAgo(t *testing.T) {
	required := func(earlier, furthest float64) float64 {
		return requiredIndexes(map[string]float64{"//orders": earlier}, map[string]float64{"//orders": furthest})["//orders"]
	}
	require.EqualValues(t, 900, required(900, 2000))
	require.EqualValues(t, 1, required(0, 2000), "a copy without any entry is empty")
	require.EqualValues(t, 7, required(900, 7), "a queue that was deleted and made again begins at zero")
	require.EqualValues(t, 0, required(900, 0), "nobody has more than the others yet")
}

func TestWarmingUpIsNoLag(t *testing.T) {
	const messagesPerSecond = 160
	c := Kind("")(collecttest.Application, nil).(*Collector)
	defer c.Close()
	for second := range 30 {
		// Each node updates its metrics every five seconds, at a moment of its own.
		var answers []ask.Answer[node]
		for i := range 3 {
			a := reported(i, false, view())
			a.Value.indexes.byQueue["//orders"] = float64(steady + messagesPerSecond*((second+2*i)/5*5-2*i+4))
			answers = append(answers, a)
		}
		k := clusterOf([]queue{quorum(0, 0, 1, 2)}, answers...)
		c.progress.indexes.Begin(time.Unix(int64(second), 0))
		c.judgeProgress(t.Context(), k, "")
		allCaughtUp := collecttest.CaughtUp(k.buildFacts()) == 3
		require.Equal(t, !allCaughtUp, c.progress.indexes.WarmingUp(), "second %d", second)
		require.True(t, allCaughtUp || second < 5, "second %d", second)
	}
}

func TestEntriesAreReadByTheNamesOfAllVersions(t *testing.T) {
	for _, text := range []string{
		`# TYPE rabbitmq_detailed_raft_log_snapshot_index gauge
rabbitmq_detailed_raft_log_snapshot_index 0
rabbitmq_detailed_raft_log_snapshot_index 5
rabbitmq_detailed_raft_log_snapshot_index{vhost="/",queue="orders"} 0
rabbitmq_detailed_raft_log_snapshot_index{vhost="a",queue="say \"b\""} 90
# TYPE rabbitmq_detailed_raft_log_last_written_index gauge
rabbitmq_detailed_raft_log_last_written_index 0
rabbitmq_detailed_raft_log_last_written_index{vhost="/",queue="orders"} 17
rabbitmq_detailed_raft_log_last_written_index 2
rabbitmq_detailed_raft_log_last_written_index{vhost="a",queue="say \"b\""} 0
`, `# TYPE rabbitmq_detailed_raft_last_written_index gauge
rabbitmq_detailed_raft_last_written_index{queue="orders",vhost="/",ra_system="quorum_queues"} 17
rabbitmq_detailed_raft_last_written_index{ra_system="coordination"} 0
rabbitmq_detailed_raft_last_written_index 0
rabbitmq_detailed_raft_last_written_index 5
# TYPE rabbitmq_detailed_raft_snapshot_index counter
rabbitmq_detailed_raft_snapshot_index{queue="say \"b\"",vhost="a"} 90
`,
	} {
		found, err := parseLogIndexes([]byte(text))
		require.NoError(t, err)
		require.Equal(t, &logIndexes{byQueue: map[string]float64{"//orders": 17, `a/say "b"`: 90}, unnamed: []float64{0, 5}}, found)
	}
	_, err := parseLogIndexes([]byte("<html>"))
	require.ErrorContains(t, err, "cannot read the Raft log indexes")
}

func TestAPartitionMakesANodeUnhealthy(t *testing.T) {
	sees := view()
	sees[0].Partitions = []string{name(1)}
	f := factsOf([]queue{}, reported(0, false, sees), reported(1, false, sees), reported(2, false, sees))
	require.False(t, *f.Members[pod(0)].Healthy)
	require.True(t, *f.Members[pod(1)].Healthy)
}

func TestANodeWithAnAlarmVotesAndKeepsItsCopies(t *testing.T) {
	sees := view()
	sees[0].MemAlarm, sees[1].DiskAlarm = true, true
	f := factsOf([]queue{}, reported(0, false, sees), reported(1, false, sees), reported(2, false, sees))
	require.True(t, *f.Members[pod(0)].Healthy)
	require.True(t, *f.Members[pod(1)].Healthy)
	require.Equal(t, []any{pod(0), pod(1)}, f.Raw.(map[string]any)["alarms"])
}

func TestAQueueIsWhereItsCopiesAre(t *testing.T) {
	electing := quorum(0, 1, 2)
	electing.Leader = ""
	shards := factsOf([]queue{
		electing,
		{Vhost: "a", Name: "old", Type: "classic", Durable: true, Node: name(2)},
		{Vhost: "a", Name: "mail", Type: "classic", Durable: true, Node: name(1), Mirrors: []string{name(0), name(2)}, Synchronized: []string{name(0)}},
	}, reported(0, false, view(2)), reported(1, false, view(2)), refused).Shards
	require.Equal(t, map[string]*facts.Shard{
		"//orders": {Replicas: []string{"mq-0", "mq-1", "mq-2"}, InSync: []string{"mq-1", "mq-2"}, MinInSync: 2},
		"a/old":    {Leader: "mq-2", Replicas: []string{"mq-2"}, InSync: []string{}, MinInSync: 1},
		"a/mail":   {Leader: "mq-1", Replicas: []string{"mq-0", "mq-1", "mq-2"}, InSync: []string{"mq-0", "mq-1"}, MinInSync: 1},
	}, shards)
}

func TestANodeThatNobodyForgotIsDown(t *testing.T) {
	sees := append(view(), listedNode{Name: "rabbit@mq-3.mq.default.svc"})
	f := factsOf([]queue{}, reported(0, false, sees), reported(1, false, sees), reported(2, false, sees))
	require.Len(t, f.Members, 4)
	require.False(t, *f.Members["rabbit@mq-3.mq.default.svc"].Healthy)
	require.True(t, *f.Members["rabbit@mq-3.mq.default.svc"].Voter)
}

// A node answers 503 when queues need it. That is no failure.
func TestWhetherANodeIsCriticalIsWhatItSaysAndNotWhetherItSucceeds(t *testing.T) {
	for what, c := range map[string]struct {
		status int
		reply  string
		want   *bool
	}{
		"nobody needs it": {http.StatusOK, `{"status":"ok"}`, new(false)},
		"queues need it": {
			http.StatusServiceUnavailable, `{"status":"failed","reason":"There are quorum queues that would lose their quorum if the target node is shut down","queues":[]}`, new(true),
		},
		"it cannot tell": {http.StatusInternalServerError, "", nil},
	} {
		t.Run(what, func(t *testing.T) {
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch r.URL.Path {
				case "/api/overview":
					fmt.Fprint(w, `{"node":"a"}`)
				case "/api/nodes":
					fmt.Fprint(w, `[{"name":"a","running":true,"partitions":[],"mem_alarm":false,"disk_free_alarm":false}]`)
				default:
					w.WriteHeader(c.status)
					fmt.Fprint(w, c.reply)
				}
			}))
			defer server.Close()
			address := server.Listener.Addr().String()
			management := api{Client: web.New(credentials.Folder{}, "default")}
			n, err := management.queryNode(t.Context(), address)
			require.NoError(t, err)
			require.True(t, n.isHealthy())
			require.Equal(t, c.want, management.readCopies(t.Context(), address, address).critical)
		})
	}
}

func TestWhoIsNotLetInIsToldWhatIsMissing(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); user == guest && password == guest {
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	defer server.Close()
	_, err := api{Client: web.New(credentials.Folder{}, "default")}.queryNode(t.Context(), server.Listener.Addr().String())
	require.ErrorContains(t, err, "refuses user guest; it needs the tag monitoring: answers 401")
}

func TestTheFactsThatTheBundleEvaluates(t *testing.T) {
	const now = 1_796_000_000.0
	pods := func(unready ...int) map[string]*facts.Pod {
		pods := map[string]*facts.Pod{}
		for i := range 3 {
			pods[pod(i)] = &facts.Pod{
				Set: "mq", Index: i, Revision: "r1", Node: fmt.Sprintf("node-%d", i), Zone: string(rune('a' + i)), Groups: map[string]string{},
				Phase: "Running", Ready: true, Available: true, Since: now - 3600,
			}
		}
		for _, i := range unready {
			pods[pod(i)].Ready, pods[pod(i)].Available, pods[pod(i)].Since = false, false, now-30
		}
		return pods
	}
	found := map[string]*facts.Facts{
		"steady":    factsOf([]queue{quorum(0, 0, 1, 2)}, reported(0, false, view()), reported(1, false, view()), reported(2, false, view())),
		"node_lost": factsOf([]queue{quorum(0, 0, 1)}, reported(0, true, view(2)), reported(1, true, view(2)), refused),
		"node_back": factsOf([]queue{quorum(0, 0, 1)}, reported(0, true, view()), reported(1, true, view()), reported(2, false, view())),
		"wiped":     factsOf([]queue{quorum(0, 0, 1, 2)}, reported(0, false, view()), reported(1, false, view()), wiped(2)),
		"drained":   factsOf([]queue{quorum(0, 0, 1, 2)}, reported(0, true, view()), reported(1, true, view()), refused),
	}
	log := quorum(0, 0, 1, 2)
	log.Name, log.Type = "log", stream
	found["stream"] = factsOf([]queue{log}, reported(0, false, view()), reported(1, false, view()), reported(2, false, view()))
	found["apart"] = factsOf([]queue{quorum(0, 0, 1)}, reported(0, true, view(2)), reported(1, true, view(2)), reported(2, false, alone(2)))
	full := view()
	for i := range full {
		full[i].MemAlarm = true
	}
	found["full"] = factsOf([]queue{quorum(0, 0, 1, 2)}, reported(0, false, full), reported(1, false, full), reported(2, false, full))
	back := pods()
	back[pod(2)].Since = now - 30
	collecttest.Recorded(t, "rabbitmq", map[string]map[string]*facts.Pod{
		"steady": pods(), "node_lost": pods(2), "node_back": back, "wiped": back, "drained": pods(2), "full": pods(), "stream": pods(), "apart": pods(),
	}, found, now)
}

func TestOnlyTheDiskAlarmIsADiskError(t *testing.T) {
	nodes := view()
	nodes[1].DiskAlarm, nodes[2].MemAlarm = true, true
	f := factsOf([]queue{quorum(0, 0, 1, 2)}, reported(0, false, nodes), reported(1, false, nodes), reported(2, false, nodes))
	require.Contains(t, f.Members[pod(1)].DiskError, "disk alarm")
	require.Empty(t, f.Members[pod(0)].DiskError)
	require.Empty(t, f.Members[pod(2)].DiskError)
}
