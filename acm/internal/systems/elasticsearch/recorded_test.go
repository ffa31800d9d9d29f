package elasticsearch

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/facts"
	ct "assent.dev/assent/acm/internal/systems/common/collecttest"
)

const network = "127.0.76"

// The answers in testdata are those of real OpenSearch nodes: see real_test.go.
var recordings = ct.Web{
	// The IDs of nodes and clusters are 16 bytes in URL-safe base64.
	Recordings: ct.Recordings{Random: regexp.MustCompile(`^[\w-]{22}$`)},
	Ports:      map[string]int{portAnnotation: defaultPort},
}

func TestRecordedAnswers(t *testing.T) {
	c, pods := Kind("")(ct.Application, nil), (&ct.Cluster{Set: "db", Network: network}).Pods(0, 1, 2)
	defer c.Close()
	found := map[string]*facts.Facts{}
	for _, name := range []string{"green", "excluded", "yellow", "red"} { // the collector remembers the nodes that are gone
		found[name] = recordings.Facts(t, name, c, pods)
	}
	require.Equal(t, map[facts.Role]int{facts.RoleLeader: 1, facts.RoleObserver: 2}, ct.Roles(found["green"]))
	require.Equal(t, []string{"db-1"}, found["green"].Shards["single[0]"].InSync)
	require.Equal(t, []any{"db-2"}, ct.Raw(found["excluded"], "excluded"))
	require.Equal(t, []string{"db-1", "unassigned-1"}, found["yellow"].Shards["pair[0]"].Replicas)
	require.Equal(t, []string{"unassigned-1"}, found["red"].Shards["single[0]"].Replicas)
	for _, name := range []string{"moving", "voting_exclusion"} { // of other nodes
		other := Kind("")(ct.Application, nil)
		defer other.Close()
		found[name] = recordings.Facts(t, name, other, pods)
	}
	require.Equal(t, []string{"db-1", "db-2"}, found["moving"].Shards["single[0]"].Replicas)
	require.Equal(t, 1, ct.Voters(found["voting_exclusion"]))
	ct.Observed(t, "elasticsearch", found)

	f := recordings.Facts(t, "no_manager", c, pods)
	require.Empty(t, ct.Leader(f))
	require.True(t, ct.Is(f.Members["db-1"].Healthy))
	require.Nil(t, f.Shards)
}
