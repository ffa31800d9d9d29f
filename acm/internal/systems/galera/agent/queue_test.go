package agent

import (
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clocktesting "k8s.io/utils/clock/testing"
)

func TestMembersJoinOneAfterAnother(t *testing.T) {
	runs, joins, silent := peer{runs: true}, peer{joins: true}, peer{off: true}
	waits := func(pod string) peer { return peer{off: true, pod: pod} }
	type look struct {
		second  int64
		a, b, c peer
		want    string
	}
	for name, looks := range map[string][]look{
		"the first by name goes at once":   {{0, runs, waits("db-3"), waits("db-4"), "[]"}},
		"nobody waits for a lost member":   {{0, runs, silent, peer{}, "[]"}},
		"a server that joins goes first":   {{0, runs, joins, silent, "[b]"}, {1, runs, runs, silent, "[]"}},
		"a later one that failed is later": {{0, runs, joins, silent, "[b]"}, {1, runs, waits("db-3"), silent, "[]"}},
		"one that starts is remembered from a long outage": {
			{0, silent, waits("db-0"), silent, "[]"}, {900, runs, silent, silent, "[b]"}, {901, runs, runs, silent, "[]"},
		},
		"those that never arrive are overtaken": {
			{0, runs, joins, waits("db-1"), "[b c]"}, {59, runs, joins, joins, "[b c]"}, {60, runs, joins, joins, "[]"},
		},
		"each gets its whole head start": {
			{0, runs, joins, waits("db-1"), "[b c]"}, {29, runs, runs, silent, "[c]"},
			{58, runs, runs, joins, "[c]"}, {59, runs, runs, joins, "[]"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			var q joinQueue
			for _, l := range looks {
				got := q.waitsFor("db-2", map[string]peer{"a": l.a, "b": l.b, "c": l.c}, time.Unix(l.second, 0))
				require.Equal(t, l.want, fmt.Sprint(got), "after %d s", l.second)
			}
		})
	}
}

func TestAnAgentStartsItsServerWhenTheOneBeforeItRuns(t *testing.T) {
	const running, first = "127.0.71.24", "127.0.71.25"
	listen := func(address string) net.Listener {
		l, err := net.Listen("tcp", address)
		require.NoError(t, err)
		t.Cleanup(func() { _ = l.Close() })
		return l
	}
	listen(running + ":3306")
	clock := clocktesting.NewFakeClock(time.Now())
	// The first one is seen to wait once. At the next look it runs.
	agent := listen(first + ":4565")
	go http.Serve(agent, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { //nolint:errcheck // ends when closed
		_ = agent.Close()
		listen(first + ":3306")
		clock.Step(time.Second)
		fmt.Fprintf(w, `{"pod":%q}`, "db-0")
	}))
	o := Options{
		DataDir: t.TempDir(), Address: "127.0.71.26", Pod: "db-1", Server: []string{"mariadbd"}, Peers: []string{running, first},
		Clock: clock, Log: slog.New(slog.DiscardHandler), PodInfo: filepath.Join(t.TempDir(), "annotations"),
	}
	require.NoError(t, os.WriteFile(o.PodInfo, nil, 0o600))
	command, err := Await(t.Context(), o)
	require.NoError(t, err)
	require.Contains(t, command[1], first, "it names those that run")
}
