package elasticsearch

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/collecttest"
	"assent.dev/assent/acm/internal/systems/elasticsearch/client"
)

const now = 1764547200

func address(i int) string { return fmt.Sprintf("127.0.89.%d", i+1) }

func pod(i int) string { return fmt.Sprintf("es-%d", i) }

func id(i int) string { return fmt.Sprintf("node%dID", i) }

type object = map[string]any

// fake is a cluster that answers in the shape of Elasticsearch 9. Each node has a server of its own.
type fake struct {
	t         *testing.T
	collector *Collector

	mu sync.Mutex
	// master is whom each node sees; -1 for nobody.
	master map[int]int
	roles  map[int][]string
	// copies by shard, such as "logs/0".
	copies   map[string][]object
	health   object
	excluded any
	hangs    map[int]bool
	// voters are the voting configuration; nil for all master-eligible nodes. retired are excluded from it.
	voters, retired []int
	// clusters are the UUIDs of nodes that are not of the cluster "u".
	clusters map[int]string
	// asked runs before each answer, if it is set.
	asked func(path string)
	// says replaces the answers of the node odd, by path.
	says map[string]string
	odd  int
	// more has the answers to further paths.
	more map[string]object
}

func newFake(t *testing.T, nodes int) *fake {
	t.Helper()
	f := &fake{t: t, master: map[int]int{}, roles: map[int][]string{}, copies: map[string][]object{}, hangs: map[int]bool{}, says: map[string]string{}}
	for i := range nodes {
		f.roles[i] = []string{"data", "ingest", "master"}
		listener, err := net.Listen("tcp", address(i)+":9200")
		require.NoError(t, err)
		server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: f.node(i)}}
		server.Start()
		t.Cleanup(server.Close)
	}
	f.is("green", 0, 0)
	f.collector = Kind("")(decision.ApplicationRef{Namespace: "default", Name: "es"}, nil).(*Collector)
	t.Cleanup(f.collector.Close)
	return f
}

// is sets the health, with how many copies are made and how many are waited for.
func (f *fake) is(status string, initializing, delayed int) {
	f.health = object{
		"cluster_name": "es", "status": status, "timed_out": false, "number_of_nodes": len(f.roles), "initializing_shards": initializing,
		"relocating_shards": 0, "unassigned_shards": delayed, "delayed_unassigned_shards": delayed, "number_of_pending_tasks": 0,
	}
}

// shard puts copies on nodes, the primary first; -1 is unassigned, and 10+i is node i while it still receives its copy.
func (f *fake) shard(name string, nodes ...int) {
	f.copies[name] = nil
	for n, i := range nodes {
		row := object{"state": "STARTED", "primary": n == 0, "node": id(i % 10)}
		switch {
		case i < 0:
			row["state"], row["node"] = "UNASSIGNED", nil
		case i >= 10:
			row["state"] = "INITIALIZING"
		}
		f.copies[name] = append(f.copies[name], row)
	}
}

// moves has the primary of a shard move to a node.
func (f *fake) moves(name string, to int) {
	f.copies[name][0]["state"], f.copies[name][0]["relocating_node"] = "RELOCATING", id(to)
}

func (f *fake) voting() object {
	committed, exclusions := []string{}, []object{}
	for i, roles := range f.roles {
		if f.voters == nil && slices.Contains(roles, "master") {
			committed = append(committed, id(i))
		}
	}
	for _, i := range f.voters {
		committed = append(committed, id(i))
	}
	for _, i := range f.retired {
		exclusions = append(exclusions, object{"node_id": id(i), "node_name": pod(i)})
	}
	return object{"last_committed_config": committed, "voting_config_exclusions": exclusions}
}

func (f *fake) node(i int) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		f.mu.Lock()
		if f.asked != nil {
			f.asked(r.URL.Path)
		}
		// A node without a master waits for one, unless it is asked for what it knows itself.
		hangs := f.hangs[i] || f.master[i] < 0 && strings.HasPrefix(r.URL.Path, "/_cluster/") && r.URL.Query().Get("local") != "true"
		answer, err := json.Marshal(f.answer(i, r.URL.Path))
		f.mu.Unlock()
		if hangs {
			<-r.Context().Done()
			return
		}
		if text, replaced := f.says[r.URL.Path]; replaced && i == f.odd {
			w.WriteHeader(http.StatusServiceUnavailable)
			fmt.Fprint(w, text)
			return
		}
		if err != nil {
			answer = []byte(err.Error())
		}
		fmt.Fprint(w, string(answer))
	}
}

func (f *fake) answer(i int, path string) object {
	master := any(nil)
	if m := f.master[i]; m >= 0 {
		master = id(m)
	}
	switch path {
	case "/_nodes/_local/http":
		return object{"nodes": object{id(i): object{"name": pod(i), "roles": f.roles[i]}}}
	case "/_cluster/state/master_node":
		return object{"cluster_name": "es", "cluster_uuid": cmp.Or(f.clusters[i], "u"), "master_node": master}
	case "/_cluster/state/metadata/NONE*":
		return object{"metadata": object{"cluster_coordination": f.voting()}}
	case "/_cluster/state/nodes,routing_table":
		nodes, indices := object{}, object{}
		for n := range f.roles {
			if f.master[n] == f.master[i] && !f.hangs[n] {
				nodes[id(n)] = object{"name": pod(n), "roles": f.roles[n]}
			}
		}
		for shard, copies := range f.copies {
			index, number, _ := strings.Cut(shard, "/")
			if indices[index] == nil {
				indices[index] = object{"shards": object{}}
			}
			indices[index].(object)["shards"].(object)[number] = copies
		}
		return object{"nodes": nodes, "routing_table": object{"indices": indices}}
	case "/_cluster/health":
		return f.health
	case "/_cluster/settings":
		return object{"persistent": object{client.ExcludeByName: f.excluded}, "transient": f.more[path]}
	}
	if answer, known := f.more[path]; known {
		return answer
	}
	return object{"error": "no handler found for " + path}
}

// pods are as Kubernetes would show them; those in down do not run.
func pods(n int, down ...int) map[string]*facts.Pod {
	all := map[string]*facts.Pod{}
	for i := range n {
		up := !slices.Contains(down, i)
		p := &facts.Pod{
			Set: "es", Index: i, Revision: "r1", Node: fmt.Sprintf("node-%d", i), Zone: string(rune('a' + i)), Groups: map[string]string{},
			Phase: "Running", Ready: up, Available: up, IP: address(i), Since: 1764543600,
		}
		if !up {
			p.Phase = "Failed"
		}
		all[pod(i)] = p
	}
	return all
}

func (f *fake) collect(pods map[string]*facts.Pod) *facts.Facts {
	f.t.Helper()
	return collecttest.Prompt(f.t, func(time.Time) (*facts.Facts, error) {
		return f.collector.Collect(f.t.Context(), facts.NewStore(nil).Apply(facts.Changes{Pods: pods}), time.Unix(now, 0))
	})
}
