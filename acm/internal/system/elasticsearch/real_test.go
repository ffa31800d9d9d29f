//go:build systems

package elasticsearch

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	ct "assent.dev/assent/acm/internal/collect/collecttest"
	"assent.dev/assent/acm/internal/collect/web"
	"assent.dev/assent/acm/internal/credentials"
	"assent.dev/assent/acm/internal/facts"
	"assent.dev/assent/test/servers"
)

// realCluster has db-0, which alone may manage it and has no data, and two data nodes.
func realCluster(t *testing.T) *ct.Cluster {
	home, err := servers.Dir("opensearch")
	require.NoError(t, err)
	dir := t.TempDir()
	c := &ct.Cluster{T: t, Set: "db", Network: network}
	c.Command = func(i int) *exec.Cmd {
		roles := map[bool]string{true: "cluster_manager", false: "data"}[i == 0]
		command := append(servers.NotAsRoot(), "../../../../test/e2e/images/opensearch", home, "-Enode.name="+c.Pod(i), "-Enode.roles="+roles,
			"-Enetwork.host="+c.Address(i), "-Ediscovery.seed_hosts="+c.Address(0), "-Ecluster.initial_cluster_manager_nodes=db-0",
			"-Ecluster.routing.allocation.disk.threshold_enabled=false")
		cmd := exec.Command(command[0], command[1:]...)
		cmd.Env = append(os.Environ(), "HOME="+filepath.Join(dir, c.Pod(i)))
		return cmd
	}
	return c
}

func TestRealOpenSearchAnswersAsRecorded(t *testing.T) {
	c, admin := realCluster(t), web.New(credentials.Folder{}, "")
	defer admin.Close()
	c.Collector = Kind("")(ct.Application, nil)
	defer c.Collector.Close()
	pods := c.Pods(0, 1, 2)
	put := func(path string, body map[string]any) {
		require.NoError(t, admin.Send(t.Context(), http.MethodPut, fmt.Sprintf("http://%s:9200%s", c.Address(0), path), body))
	}
	is := func(status string, members int) func(*facts.Facts) bool {
		return func(f *facts.Facts) bool {
			health, _ := ct.Raw(f, "health").(map[string]any)
			return health["status"] == status && health["number_of_nodes"] == float64(members) && health["initializing_shards"] == 0.0 && ct.CaughtUp(f) == members
		}
	}
	c.Start(0, 1, 2)
	c.Until("a cluster", pods, is("green", 3))
	put("/pair", map[string]any{"settings": map[string]any{"number_of_replicas": 1}})
	put("/single", map[string]any{"settings": map[string]any{"number_of_replicas": 0, "routing.allocation.require._name": "db-1"}})
	f := c.Until("green", pods, func(f *facts.Facts) bool {
		return is("green", 3)(f) && len(f.Shards) == 2 && len(f.Shards["pair[0]"].InSync) == 2
	})
	require.Equal(t, []string{"db-1"}, f.Shards["single[0]"].InSync)
	require.True(t, ct.Is(f.Members["db-0"].Voter) && ct.IsNot(f.Members["db-1"].Voter), "the role is called cluster_manager")
	recordings.Check(t, "green", Kind(""), pods)

	t.Log("a node is excluded, and no other one could take its copy")
	put("/_cluster/settings", map[string]any{"persistent": map[string]any{exclude: "db-2"}})
	c.Until("the filter", pods, func(f *facts.Facts) bool { return is("green", 3)(f) && len(ct.Raw(f, "excluded").([]any)) == 1 })
	recordings.Check(t, "excluded", Kind(""), pods)
	put("/_cluster/settings", map[string]any{"persistent": map[string]any{exclude: nil}})

	c.Kill(2)
	f = c.Until("yellow", pods, func(f *facts.Facts) bool { return is("yellow", 2)(f) && len(f.Shards["pair[0]"].InSync) == 1 })
	require.Equal(t, []string{"db-1", "unassigned-1"}, f.Shards["pair[0]"].Replicas)
	recordings.Check(t, "yellow", Kind(""), pods)

	t.Log("nothing tells which node had the copies of a red cluster")
	c.Kill(1)
	f = c.Until("red", pods, func(f *facts.Facts) bool { return is("red", 1)(f) && f.Shards["single[0]"].Leader == "" })
	require.Equal(t, []string{"unassigned-1"}, f.Shards["single[0]"].Replicas)
	recordings.Check(t, "red", Kind(""), pods)

	c.Start(1)
	c.Until("the copies again", pods, is("yellow", 2))
	c.Kill(0)
	c.Until("no cluster manager", pods, func(f *facts.Facts) bool {
		return ct.Leader(f) == "" && ct.Is(f.Members["db-1"].Healthy) && f.Shards == nil
	})
	recordings.Check(t, "no_manager", Kind(""), pods)
}
