package redis

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	bt "assent.dev/assent/acm/internal/systems/common/bound/boundtest"
	ct "assent.dev/assent/acm/internal/systems/common/collecttest"
	"assent.dev/assent/acm/internal/systems/redis/client"
)

// These answers have the fields that Dragonfly's server_family.cc writes. No real server has given them.
const (
	dragonflyServer  = "# Server\nredis_version:7.4.0\ndragonfly_version:df-v1.34.0\ncluster_enabled:1\n"
	dragonflyPrimary = dragonflyServer + "role:master\nconnected_slaves:1\n%s\nmaster_replid:aa\n"
	dragonflyReplica = dragonflyServer + "role:%s\nmaster_host:192.0.2.1\nmaster_port:9999\nmaster_link_status:%s\nmaster_sync_in_progress:%d\nmaster_replid:%s\n"
)

func askDragonfly(t *testing.T, info, dbfilename string) ask.Answer[client.Replication] {
	t.Helper()
	info = strings.ReplaceAll(info, "\n", "\r\n")
	c := client.Secrets{}.Server(bt.Serve(t, bt.Steps(
		bt.Answers("-ERR unknown command\r\n"), // HELLO
		bt.Answers(fmt.Sprintf("$%d\r\n%s\r\n", len(info), info)),
		bt.Answers(fmt.Sprintf("*2\r\n$10\r\ndbfilename\r\n$%d\r\n%s\r\n", len(dbfilename), dbfilename)),
	)))
	defer c.Close()
	r, err := client.AskReplication(t.Context(), c)
	require.NoError(t, err)
	return ask.Answer[client.Replication]{Value: r}
}

func TestDragonfly(t *testing.T) {
	pods := facts.NewStore(nil).Apply(facts.Changes{Pods: map[string]*facts.Pod{
		"db-0": {Set: "db", Phase: "Running", IP: "192.0.2.1"},
		"db-1": {Set: "db", Index: 1, Phase: "Running", IP: "192.0.2.2"},
	}})
	factsOf := func(t *testing.T, link, replica string) *facts.Facts {
		answers := map[string]ask.Answer[client.Replication]{
			"db-0": askDragonfly(t, fmt.Sprintf(dragonflyPrimary, link), "dump-{timestamp}"),
			"db-1": askDragonfly(t, replica, ""),
		}
		return ReplicationKind("")(ct.Application, nil).(*ask.Each[client.Replication]).Facts(pods, answers, time.Unix(1e9, 0))
	}
	const link = "slave0:ip=192.0.2.2,port=6379,state="
	streaming := fmt.Sprintf(dragonflyReplica, "slave", "up", 0, "aa") + "slave_repl_offset:900000\n"
	for name, c := range map[string]struct {
		link, replica     string
		healthy, caughtUp bool
	}{
		"in sync":                {link + "online,lag=10000", streaming, true, true},
		"in its own words":       {link + "stable_sync,lag=0", fmt.Sprintf(dragonflyReplica, "replica", "up", 0, "aa"), true, true},
		"behind":                 {link + "online,lag=10001", streaming, true, false},
		"without a lag":          {link + "online", streaming, true, false},
		"not listed":             {"", streaming, true, false},
		"receives a full copy":   {link + "full_sync,lag=0", fmt.Sprintf(dragonflyReplica, "slave", "up", 1, "aa"), true, false},
		"cut off":                {"", fmt.Sprintf(dragonflyReplica, "slave", "down", 0, "aa"), false, false},
		"follows a former start": {link + "online,lag=0", fmt.Sprintf(dragonflyReplica, "slave", "up", 0, "bb"), true, false},
	} {
		t.Run(name, func(t *testing.T) {
			f := factsOf(t, c.link, c.replica)
			require.Equal(t, "db-0", ct.Leader(f))
			require.Equal(t, c.healthy, *f.Members["db-1"].Healthy)
			require.Equal(t, c.caughtUp, *f.Members["db-1"].CaughtUp)
		})
	}
	t.Run("lag and snapshots", func(t *testing.T) {
		f := factsOf(t, link+"online,lag=42", streaming)
		require.Equal(t, 42.0, *f.Members["db-1"].Lag)
		require.True(t, *f.Members["db-0"].Persists)
		require.False(t, *f.Members["db-1"].Persists)
	})
}
