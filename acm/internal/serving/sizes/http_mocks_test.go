package sizes

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

type object = map[string]any

func jsonOf(t *testing.T, value any) []byte {
	t.Helper()
	text, err := json.Marshal(value)
	require.NoError(t, err)
	return text
}

// serveReplies answers each path with its JSON. Only the path of the listing takes time.
func (m *mock) serveReplies(replies map[string][]byte, listingPath string, listingTakes time.Duration) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == listingPath && !m.list(r.Context(), listingTakes) {
			return
		}
		if replies[r.URL.Path] == nil {
			w.WriteHeader(http.StatusNotFound)
		}
		_, _ = w.Write(replies[r.URL.Path]) //nolint:errcheck // the collector reports a cut reply
	}
}

// seriesOfQueue is how many series RabbitMQ 4.2 has for a quorum queue in the family ra_metrics, at most. TestSizes checks that.
const seriesOfQueue = 48

func rabbitNode(index int) string { return "rabbit@" + podName(index) }

func rabbitQueueName(number int) string { return fmt.Sprintf("orders.by-customer.%05d", number) }

func rabbitQueue(number int) object {
	nodes := []string{rabbitNode(0), rabbitNode(1), rabbitNode(2)}
	return object{
		"vhost": "/", "name": rabbitQueueName(number), "type": "quorum", "durable": true, "exclusive": false,
		"leader": nodes[number%3], "members": nodes, "online": nodes,
	}
}

// rabbitMetrics returns a node's page of metrics.
func rabbitMetrics(queues int) []byte {
	names := []string{"last_written_index", "snapshot_index"}
	for len(names) < seriesOfQueue {
		names = append(names, fmt.Sprint("some_other_counter_", len(names)))
	}
	var page bytes.Buffer
	for _, name := range names {
		fmt.Fprintf(&page, "# TYPE rabbitmq_detailed_raft_%s counter\n", name)
		for number := range queues {
			fmt.Fprintf(&page, "rabbitmq_detailed_raft_%s{module=\"rabbit_fifo\",queue=%q,vhost=\"/\"} 1000.0\n", name, rabbitQueueName(number))
		}
	}
	return page.Bytes()
}

// startRabbitMQ runs three healthy nodes with quorum queues.
func startRabbitMQ(t *testing.T, queues int, listingTakes time.Duration) *mock {
	t.Helper()
	m := newMock(3, "127.0.202")
	var nodes, listed []object
	for i := range 3 {
		nodes = append(nodes, object{"name": rabbitNode(i), "running": true, "partitions": []string{}, "mem_alarm": false, "disk_free_alarm": false})
	}
	for number := range queues {
		listed = append(listed, rabbitQueue(number))
	}
	shared := map[string][]byte{
		"/api/nodes": jsonOf(t, nodes), "/api/queues": jsonOf(t, listed), "/metrics/detailed": rabbitMetrics(queues),
		"/api/vhosts": []byte(`[{"name":"/"}]`), "/api/exchanges": []byte(`[{"vhost":"/"}]`),
		"/api/health/checks/node-is-quorum-critical": []byte(`{"status":"ok"}`),
	}
	for i := range 3 {
		replies := maps.Clone(shared)
		replies["/api/overview"] = jsonOf(t, object{"node": rabbitNode(i), "rabbitmq_version": "4.2.4"})
		m.serveHTTP(t, i, m.serveReplies(replies, "/api/queues", listingTakes), "assent.dev/rabbitmq-port", "assent.dev/rabbitmq-metrics-port")
	}
	return m
}

// elasticsearchID has the 22 characters of a real one.
func elasticsearchID(index int) string { return fmt.Sprintf("node%018d", index) }

func elasticsearchCopy(index int, primary bool) object {
	return object{"state": "STARTED", "primary": primary, "node": elasticsearchID(index), "relocating_node": nil}
}

// startElasticsearch runs a green cluster whose indices have five shards with two copies each. The first node is the master.
func startElasticsearch(t *testing.T, nodeCount, copies int, listingTakes time.Duration) *mock {
	t.Helper()
	const routingPath = "/_cluster/state/nodes,routing_table"
	m := newMock(nodeCount, "127.0.203")
	nodes, indices := object{}, object{}
	for i := range nodeCount {
		roles := []string{"data"}
		if i < 3 {
			roles = append(roles, "master")
		}
		nodes[elasticsearchID(i)] = object{"name": podName(i), "roles": roles}
	}
	random := rand.New(rand.NewPCG(1, 1))
	for index := range copies / 10 {
		shards := object{}
		for number := range 5 {
			on := oneInEachZone(random, nodeCount)
			shards[fmt.Sprint(number)] = []object{elasticsearchCopy(on[0], true), elasticsearchCopy(on[1], false)}
		}
		indices[fmt.Sprintf("logs-shop-2026.12.01-%06d", index)] = object{"shards": shards}
	}
	voting := object{"last_committed_config": []string{elasticsearchID(0), elasticsearchID(1), elasticsearchID(2)}}
	shared := map[string][]byte{
		routingPath:                      jsonOf(t, object{"nodes": nodes, "routing_table": object{"indices": indices}}),
		"/_cluster/state/master_node":    jsonOf(t, object{"cluster_name": "shop", "cluster_uuid": elasticsearchID(99), "master_node": elasticsearchID(0)}),
		"/_cluster/state/metadata/NONE*": jsonOf(t, object{"metadata": object{"cluster_coordination": voting}}),
		"/_cluster/settings":             []byte(`{"persistent":{},"transient":{}}`),
		"/_cluster/health":               jsonOf(t, object{"status": "green", "active_shards": copies, "initializing_shards": 0, "delayed_unassigned_shards": 0}),
	}
	for i := range nodeCount {
		replies := maps.Clone(shared)
		replies["/_nodes/_local/http"] = jsonOf(t, object{"nodes": object{elasticsearchID(i): nodes[elasticsearchID(i)]}})
		m.serveHTTP(t, i, m.serveReplies(replies, routingPath, listingTakes), "assent.dev/elasticsearch-port")
	}
	return m
}

// startQdrant runs three peers, each with an active replica of one shard of each collection.
func startQdrant(t *testing.T, collections int) *mock {
	t.Helper()
	m := newMock(3, "127.0.204")
	replies := map[string][]byte{"/cluster": []byte(`{"result":{"consensus_thread_status":{"consensus_thread_status":"working"}}}`)}
	var listed []object
	for number := range collections {
		name := fmt.Sprint("texts-", number)
		listed = append(listed, object{"name": name})
		replies["/collections/"+name+"/cluster"] = []byte(`{"result":{"local_shards":[{"shard_id":0,"state":"Active"}]}}`)
	}
	replies["/collections"] = jsonOf(t, object{"result": object{"collections": listed}})
	for i := range 3 {
		m.serveHTTP(t, i, m.serveReplies(replies, "", 0), "assent.dev/http-port")
	}
	return m
}

// recordedReply returns what a real server has answered to the path that begins so. The collectors' own tests compare it with real servers.
func recordedReply(t *testing.T, file, pod, pathPrefix string, into any) {
	t.Helper()
	text, err := os.ReadFile("../../systems/" + file)
	require.NoError(t, err)
	var recorded map[string]map[string]struct{ JSON json.RawMessage }
	require.NoError(t, json.Unmarshal(text, &recorded))
	paths := slices.Collect(maps.Keys(recorded[pod]))
	at := slices.IndexFunc(paths, func(path string) bool { return strings.HasPrefix(path, pathPrefix) })
	require.NotEqual(t, -1, at)
	require.NoError(t, json.Unmarshal(recorded[pod][paths[at]].JSON, into))
}

func TestMocksReplyLikeRealServers(t *testing.T) {
	t.Run("a quorum queue", func(t *testing.T) {
		var queues []object
		recordedReply(t, "rabbitmq/testdata/steady.json", "mq-0", "/api/queues?", &queues)
		require.ElementsMatch(t, slices.Collect(maps.Keys(queues[0])), slices.Collect(maps.Keys(rabbitQueue(0))))
		require.InDelta(t, len(jsonOf(t, queues[0])), len(jsonOf(t, rabbitQueue(0))), 40)
	})
	t.Run("a copy of a shard", func(t *testing.T) {
		var state struct {
			Routing struct {
				Indices map[string]struct{ Shards map[string][]object }
			} `json:"routing_table"`
		}
		recordedReply(t, "elasticsearch/testdata/green.json", "db-0", "/_cluster/state/nodes,routing_table?", &state)
		primary := state.Routing.Indices["single"].Shards["0"][0]
		require.ElementsMatch(t, slices.Collect(maps.Keys(primary)), slices.Collect(maps.Keys(elasticsearchCopy(0, true))))
		require.Len(t, jsonOf(t, elasticsearchCopy(0, true)), len(jsonOf(t, primary)))
	})
}
