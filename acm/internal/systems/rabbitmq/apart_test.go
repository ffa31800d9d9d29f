package rabbitmq

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/match"
)

// alone is a node that lost its data and has begun a cluster of its own, as RabbitMQ 4.2.4 does.
func alone(i int) []listedNode { return []listedNode{{Name: name(i), Running: true}} }

func TestANodeWithAClusterOfItsOwnHasNothing(t *testing.T) {
	log := quorum(1, 0, 1, 2)
	log.Name, log.Type = "log", stream
	f := factsOf([]queue{log}, reported(0, false, alone(0)), reported(1, false, view(0)), reported(2, false, view(0)))
	require.Equal(t, new(false), f.Members[pod(0)].Healthy, "it says that it is well")
	require.Equal(t, new(false), f.Members[pod(0)].CaughtUp)
	require.Equal(t, new(true), f.Members[pod(0)].Voter, "the others count on it")
	require.Equal(t, new(true), f.Members[pod(1)].Healthy)
	require.Equal(t, []string{pod(1), pod(2)}, f.Shards["//log"].InSync)
	require.Equal(t, []any{pod(0)}, f.Raw.(map[string]any)["apart"])
}

func TestOfTwoClustersTheOneWithMoreNodesCounts(t *testing.T) {
	one := clusterOf(nil, reported(0, false, alone(0)), reported(1, false, view(0, 2)), refused)
	require.Equal(t, map[string]bool{pod(0): true}, one.foreign, "an empty cluster lists nobody else")
	f := factsOf([]queue{}, reported(0, false, alone(0)), reported(1, false, alone(1)), reported(2, false, alone(2)))
	require.Nil(t, f.Shards, "it cannot be told whose list counts")
	require.Nil(t, f.Members[pod(0)].CaughtUp)
	require.Contains(t, f.Members[pod(0)].Unknown["caught_up"], "different clusters")
	require.Empty(t, clusterOf(nil, reported(0, false, alone(0))).foreign, "a cluster of one")
}

// The first pod that answers has an empty list of queues.
func TestTheQueuesAreThoseOfTheClusterThatCounts(t *testing.T) {
	const both = `[{"name":"rabbit@a","running":false},{"name":"rabbit@b","running":true}]`
	pods := map[string]*facts.Pod{}
	for pod, replies := range map[string]map[string]string{
		"mq-0": {"/api/overview": `{"node":"rabbit@a"}`, "/api/nodes": `[{"name":"rabbit@a","running":true}]`, "/api/queues": `[]`},
		"mq-1": {"/api/overview": `{"node":"rabbit@b"}`, "/api/nodes": both, "/api/queues": `[{"vhost":"/","name":"mail","type":"classic","durable":true,"node":"rabbit@b"}]`},
	} {
		replies["/api/vhosts"], replies["/api/exchanges"] = `[{"name":"/"}]`, `[{"vhost":"/"}]`
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, replies[r.URL.Path]) }))
		t.Cleanup(server.Close)
		_, port, err := net.SplitHostPort(server.Listener.Addr().String())
		require.NoError(t, err)
		pods[pod] = &facts.Pod{Set: "mq", Phase: "Running", IP: "127.0.0.1", Annotations: map[string]string{portAnnotation: port, metricsAnnotation: port}}
	}
	c := Kind("")(decision.ApplicationRef{}, nil)
	defer c.Close()
	f, err := c.Collect(t.Context(), facts.NewStore(nil).Apply(facts.Changes{Pods: pods}), time.Now())
	require.NoError(t, err)
	require.Equal(t, map[string]*facts.Shard{"//mail": {Leader: "mq-1", Replicas: []string{"mq-1"}, InSync: []string{"mq-1"}, MinInSync: 1}}, f.Shards)
}

func TestSecondCluster(t *testing.T) {
	mixed := match.Mixed{}
	unknown := func(sees []listedNode, third ask.Answer[node]) string {
		k := clusterOf([]queue{}, reported(0, false, sees), reported(1, false, sees), third)
		k.updateMixed(mixed, len(k.foreign) > 0)
		f := k.buildFacts()
		require.Empty(t, f.Members[pod(0)].Unknown)
		return f.Members[pod(2)].Unknown["shards"]
	}
	require.Empty(t, unknown(view()[:2], refused), "a node that was forgotten")
	require.Equal(t, match.OtherCluster, unknown(view()[:2], reported(2, false, alone(2))))
	require.Equal(t, match.OtherCluster, unknown(view()[:2], refused), "it has stopped")
	require.Empty(t, unknown(view(2), reported(2, false, alone(2))), "a member that lost its data")
}
