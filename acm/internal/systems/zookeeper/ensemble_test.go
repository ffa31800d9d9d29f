package zookeeper

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/systems/common/ask"
	ct "assent.dev/assent/acm/internal/systems/common/collecttest"
	"assent.dev/assent/acm/internal/systems/common/match"
)

func TestSecondEnsemble(t *testing.T) {
	c := Kind("")(ct.Application, nil).(*Collector)
	defer c.Close()
	answers := map[string]ask.Answer[server]{
		"zk-0": {Value: &server{id: "1", mode: leader, votersInSync: 1, size: 1, voters: map[string]string{"1": "zk-0"}}},
		"zk-1": {Value: &server{mode: standalone}},
	}
	require.Equal(t, true, ct.Raw(c.buildFacts(answers, ct.PodsOf(answers), time.Unix(1, 0)), "split"))
	answers["zk-1"] = ask.Answer[server]{Failure: "no answer within 1s"}
	m := c.buildFacts(answers, ct.PodsOf(answers), time.Unix(2, 0)).Members["zk-1"]
	require.Nil(t, m.Voter, "it must not pass for removed")
	require.Equal(t, match.OtherCluster, m.Unknown["voter"])
}
