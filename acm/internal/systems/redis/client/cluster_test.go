package client

import (
	"testing"

	"github.com/stretchr/testify/require"
)

const (
	info = "cluster_state:ok\r\ncluster_slots_assigned:16384\r\ncluster_current_epoch:7\r\n"
	self = "aa 10.0.0.1:6379@16379,redis-0.x myself,master - 0 0 7 connected 0-5460 5462 [5461->-bb]\n"
)

func TestAViewIsReadFromWhatANodeAnswers(t *testing.T) {
	v, err := ReadView(info, "bb 10.0.0.2:6379@16379,,shard-id=ff slave,fail? aa 0 0 7 disconnected\n"+self+
		"cc :0@0 master,noaddr - 0 0 0 disconnected\ndd 10.0.0.4:6379@16379 master - 0 0 3 connected 5463-16383\n"+
		"ee fd00::a:1:6379@16379 slave aa 0 0 7 connected\n")
	require.NoError(t, err)
	require.True(t, v.OK)
	require.Equal(t, int64(7), v.Epoch)
	require.Equal(t, AllSlots, v.Assigned)
	require.Equal(t, &Node{
		ID: "aa", Address: "10.0.0.1:6379", Host: "redis-0.x", Flags: []string{"myself", "master"}, Epoch: 7, Linked: true,
		Slots: []string{"0-5460", "5462"}, Moving: []string{"5461->-bb"},
	}, v.Self)
	require.Equal(t, "[fd00::a:1]:6379", v.Node("ee").Address, "Redis writes no brackets")
	replica := v.Node("bb")
	require.Equal(t, "aa", replica.Master)
	require.Empty(t, replica.Host, "what follows may be something else than a name")
	require.False(t, replica.Linked || replica.IsMasterWithSlots() || replica.HasFlag("fail"))
	require.Nil(t, v.Node("ff"))
	masters := v.Masters()
	require.Len(t, masters, 2)
	require.Equal(t, "dd", masters[1].ID)
}

func TestOddAnswersOfANodeAreNoView(t *testing.T) {
	for name, c := range map[string]struct{ info, nodes, want string }{
		"no epoch":             {"cluster_state:ok\n", self, "reading CLUSTER INFO"},
		"a line that is cut":   {info, self + "bb 10.0.0.2:6379\n", "has 2 words, want 8 or more"},
		"an epoch of letters":  {info, "aa 10.0.0.1:6379 myself,master - 0 0 x connected\n", "the epoch of aa"},
		"slots of letters":     {info, "aa 10.0.0.1:6379 myself,master - 0 0 1 connected all\n", "the slots of aa"},
		"nobody who says I":    {info, "aa 10.0.0.1:6379 master - 0 0 1 connected\n", "does not say which node answers"},
		"nothing but a header": {info, "", "does not say which node answers"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := ReadView(c.info, c.nodes)
			require.ErrorContains(t, err, c.want)
		})
	}
}
