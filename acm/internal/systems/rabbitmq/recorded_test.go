package rabbitmq

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/facts"
	ct "assent.dev/assent/acm/internal/systems/common/collecttest"
)

const (
	network = "127.0.72"
	orders  = "//orders"
)

// The answers in testdata are those of real nodes: see real_test.go.
var recordings = ct.Web{
	Ports: map[string]int{portAnnotation: defaultPort, metricsAnnotation: metricsPort},
	// The other metrics have the host's name, and figures of the scrape itself.
	Lines: regexp.MustCompile(`_raft_|^$`),
}

func critical(f *facts.Facts) map[string]any { return ct.Raw(f, "critical").(map[string]any) }

func TestRecordedAnswers(t *testing.T) {
	c, pods := Kind("")(ct.Application, nil), (&ct.Cluster{Set: "mq", Network: network}).Pods(0, 1, 2)
	defer c.Close()

	f := recordings.Facts(t, "steady", c, pods)
	all := []string{"mq-0", "mq-1", "mq-2"}
	require.Contains(t, all, f.Shards[orders].Leader)
	require.Equal(t, &facts.Shard{Leader: f.Shards[orders].Leader, Replicas: all, InSync: all, MinInSync: 2}, f.Shards[orders])
	require.Equal(t, []int{3, 3}, []int{ct.Healthy(f), ct.CaughtUp(f)})
	require.Equal(t, map[string]any{"mq-0": false, "mq-1": false, "mq-2": false}, critical(f))

	f = recordings.Facts(t, "one_killed", c, pods)
	require.Equal(t, all, f.Shards[orders].Replicas)
	require.Len(t, f.Shards[orders].InSync, 2)
	require.Equal(t, []int{2, 3}, []int{ct.Healthy(f), ct.Voters(f)})
	for _, pod := range f.Shards[orders].InSync {
		require.Equal(t, true, critical(f)[pod], pod)
	}
}
