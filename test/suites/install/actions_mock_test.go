//go:build integration

package install_test

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/test/harness/wait"
)

// memberNet and an index make the address of the tenant's pod db-<index>. The ACM asks no pod whose address another one has too.
func (u *tenant) memberNet() string {
	number, err := strconv.Atoi(strings.TrimPrefix(u.ns, "tenant"))
	require.NoError(u, err)
	return fmt.Sprintf("127.%d.%d.1", 202+number/256, number%256)
}

const membersOnLoopback = `
---
apiVersion: kwok.x-k8s.io/v1alpha1
kind: Stage
metadata: {name: member-on-loopback}
spec:
  resourceRef: {apiGroup: v1, kind: Pod}
  weight: 1
  selector:
    matchExpressions:
      - {key: .metadata.deletionTimestamp, operator: DoesNotExist}
      - {key: .status.podIP, operator: DoesNotExist}
  next:
    statusTemplate: |
      {{- $ready := "True" }}
      {{- if eq (index .spec.containers 0).image "starts-unready" }}{{ $ready = "False" }}{{ end }}
      conditions: [{type: Ready, status: "{{ $ready }}", lastTransitionTime: {{ Now | Quote }}}]
      phase: Running
      {{- $number := trimPrefix "tenant" .metadata.namespace | atoi }}
      podIP: 127.{{ add 202 (div $number 256) }}.{{ mod $number 256 }}.1{{ trimPrefix "db-" .metadata.name }}
`

// anyMembersOnLoopback is that stage for the pods of sets with any name.
var anyMembersOnLoopback = strings.Replace(membersOnLoopback, `trimPrefix "db-" .metadata.name`, `regexReplaceAll "^.*-" .metadata.name ""`, 1)

// recipeServer answers at each pod's address as Vault, PD, Redpanda and Prometheus do.
type recipeServer struct {
	port string

	mu sync.Mutex
	// changes are the calls that had an effect.
	changes []string
	leader  int
	evicted map[string]bool
	// slow: evicted stores keep their leaders. Requests with the method broken get 503.
	slow               bool
	broken, errorRatio string
}

// newRecipeServer needs the pods to run.
func newRecipeServer(u *tenant) *recipeServer {
	s := &recipeServer{port: "0", leader: 2, evicted: map[string]bool{}, errorRatio: "0"}
	for i := range 3 {
		ip := fmt.Sprint(u.memberNet(), i)
		require.Equal(u, ip, u.pods()[fmt.Sprint("db-", i)].Status.PodIP)
		listener, err := net.Listen("tcp", net.JoinHostPort(ip, s.port))
		require.NoError(u, err)
		s.port = fmt.Sprint(listener.Addr().(*net.TCPAddr).Port)
		server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			code, body := s.answer(i, r)
			http.Error(w, body, code)
		})}}
		server.Start()
		u.Cleanup(server.Close)
	}
	u.apply("apiVersion: v1\nkind: Service\nmetadata: {name: pd}\nspec: {clusterIP: None, selector: {app: db}}")
	return s
}

// answer follows Vault's API documents (/sys/leader, /sys/step-down) and PD's server/api (store.go, scheduler.go).
func (s *recipeServer) answer(member int, r *http.Request) (int, string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	call := r.Method + " " + r.URL.Path
	store, deletes := strings.CutPrefix(call, "DELETE /pd/api/v1/schedulers/evict-leader-scheduler-")
	switch {
	case r.Method == s.broken:
		return http.StatusServiceUnavailable, "no leader"
	case call == "GET /v1/sys/leader":
		return http.StatusOK, fmt.Sprintf(`{"ha_enabled": true, "is_self": %t}`, member == s.leader)
	case call == "POST /v1/sys/step-down" && r.Header.Get("Authorization") == "Bearer "+vaultToken:
		if member == s.leader {
			s.leader, s.changes = (member+1)%3, append(s.changes, fmt.Sprint("step-down-", member))
		}
		return http.StatusNoContent, ""
	case call == "GET /pd/api/v1/stores":
		var stores []string
		for i := range 3 {
			leaders := 40
			if s.evicted[fmt.Sprint(100+i)] && !s.slow {
				leaders = 0
			}
			stores = append(stores, fmt.Sprintf(`{"store": {"id": %d, "address": "db-%d.db-peer:20160"}, "status": {"leader_count": %d}}`, 100+i, i, leaders))
		}
		return http.StatusOK, `{"count": 3, "stores": [` + strings.Join(stores, ",") + `]}`
	case call == "POST /pd/api/v1/schedulers":
		var body struct {
			Name  string
			Store int `json:"store_id"`
		}
		if json.NewDecoder(r.Body).Decode(&body) != nil || body.Name != "evict-leader-scheduler" {
			return http.StatusBadRequest, "missing store id"
		}
		if store = fmt.Sprint(body.Store); !s.evicted[store] {
			s.evicted[store], s.changes = true, append(s.changes, "+"+store)
		}
		return http.StatusOK, `"The scheduler is created."`
	case deletes && s.evicted[store]:
		s.evicted[store], s.changes = false, append(s.changes, "-"+store)
		return http.StatusOK, "null"
	case strings.HasPrefix(r.URL.Path, "/v1/"):
		return s.asRedpanda(member, call)
	case r.URL.Path == "/api/v1/query":
		return http.StatusOK, `{"status": "success", "data": {"resultType": "vector", "result": [{"metric": {}, "value": [1, "` + s.errorRatio + `"]}]}}`
	}
	return http.StatusNotFound, "not found"
}

// asRedpanda follows the documents of its admin API (src/v/redpanda/admin/api-doc). Broker 100 is the controller.
func (s *recipeServer) asRedpanda(member int, call string) (int, string) {
	id, verb, _ := strings.Cut(strings.TrimPrefix(call, "PUT /v1/brokers/"), "/")
	switch {
	case call == "GET /v1/node_config":
		return http.StatusOK, fmt.Sprintf(`{"node_id": %d}`, 100+member)
	case call == "GET /v1/cluster/health_overview":
		all := slices.DeleteFunc([]string{"100", "101", "102"}, func(id string) bool { return s.evicted[id] && !s.slow })
		return http.StatusOK, `{"is_healthy": true, "controller_id": 100, "all_nodes": [` + strings.Join(all, ",") + `]}`
	case verb != "decommission" && verb != "recommission":
		return http.StatusNotFound, "not found"
	case member != 0:
		return http.StatusTemporaryRedirect, ""
	case s.evicted[id] != (verb == "decommission"):
		s.evicted[id], s.changes = !s.evicted[id], append(s.changes, verb+"-"+id)
	}
	return http.StatusOK, ""
}

func (s *recipeServer) with(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
}

// awaits returns when all changes so far match the pattern.
func (s *recipeServer) awaits(u *tenant, pattern string) {
	u.Helper()
	wait.Value(u.T, pattern, func() (all string) {
		s.with(func() { all = strings.Join(s.changes, " ") })
		return all
	}, regexp.MustCompile("^"+pattern+"$").MatchString)
}

// recipe is a Policy of docs/policies/recipes.md, with this server's addresses and short pauses.
func (s *recipeServer) recipe(u *tenant, name string) string {
	page, err := os.ReadFile(filepath.Join(repository, "docs", "policies/recipes.md"))
	require.NoError(u, err)
	found := regexp.MustCompile("(?s)```yaml\n(apiVersion: \\S+\nkind: Policy\nmetadata: {name: " + name + "}.*?)```").FindSubmatch(page)
	require.NotNil(u, found, name)
	return strings.NewReplacer("8200", s.port, "2379", s.port, "prometheus.monitoring.svc:9090", "pd:"+s.port,
		"repeatSeconds: 30", "repeatSeconds: 1", "settle_seconds: 15", "settle_seconds: 0").Replace(string(found[1]))
}
