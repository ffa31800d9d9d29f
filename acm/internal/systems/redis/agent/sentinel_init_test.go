package agent

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clocktesting "k8s.io/utils/clock/testing"
)

func TestWhomAServerFollowsWhenItStarts(t *testing.T) {
	const own, first, other, another = "redis-1:6379", "redis-0:6379", "redis-2:6379", "redis-3:6379"
	for what, c := range map[string]struct {
		situation
		master, wait string
	}{
		"the first pods follow the first one":                         {situation{begins: true}, first, ""},
		"which is master itself":                                      {situation{begins: true, first: own}, own, ""},
		"later it has no special part":                                {situation{first: own}, "", "no Sentinel reports a master"},
		"nor when its disk is new":                                    {situation{first: own, namedMaster: other}, other, ""},
		"the Sentinels' word counts":                                  {situation{namedMaster: other, hasRun: true, formerMaster: another, hasData: true, begins: true}, other, ""},
		"a replica goes on as one when nobody answers":                {situation{hasRun: true, formerMaster: other, hasData: true}, other, ""},
		"and a master as one":                                         {situation{hasRun: true, hasData: true}, own, ""},
		"a master that was stopped leaves it to its replicas":         {situation{namedMaster: own, hasRun: true, hasData: true, replicas: 2, candidates: 2}, "", "take over"},
		"but not for ever":                                            {situation{namedMaster: own, hasData: true, replicas: 2, candidates: 2, waited: takeOverWithin}, own, ""},
		"unless its data is gone":                                     {situation{namedMaster: own, replicas: 2, candidates: 2, waited: time.Hour}, "", "take over"},
		"which replicas that are down may have":                       {situation{namedMaster: own, replicas: 2, waited: time.Hour}, "", "its data is gone"},
		"alone it begins again":                                       {situation{namedMaster: own, hasData: true, replicas: 2}, own, ""},
		"and so it does when the Sentinels were first and nobody ran": {situation{namedMaster: own, begins: true}, own, ""},
	} {
		t.Run(what, func(t *testing.T) {
			s := c.situation
			s.own = own
			if s.first == "" {
				s.first = first
			}
			master, wait := s.chooseMaster()
			require.Equal(t, c.master, master)
			require.Contains(t, wait, c.wait)
			require.Equal(t, c.wait == "", wait == "")
		})
	}
}

func TestChooseMaster(t *testing.T) {
	const own, other = "redis-0:6379", "redis-1:6379"
	for name, c := range map[string]struct {
		situation
		master, wait string
	}{
		"empty master, no Sentinel":             {situation{hadReplicas: true, waited: time.Hour}, "", "start the other pods"},
		"empty master that was alone":           {situation{}, own, ""},
		"empty master in one of the first pods": {situation{hadReplicas: true, begins: true}, "", "its data is gone"},
		// A whole cluster restarts without data: the replicas start, and their Sentinels answer.
		"empty replica, no Sentinel":        {situation{formerMaster: other}, other, ""},
		"empty master, replicas are listed": {situation{namedMaster: own, replicas: 2}, "", "SENTINEL RESET redis"},
		"empty master, none takes over":     {situation{namedMaster: own, replicas: 2, candidates: 2, waited: time.Hour}, "", "SENTINEL RESET redis"},
		"empty master, Sentinels are reset": {situation{namedMaster: own}, own, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := c.situation
			s.own = own
			s.first = own
			s.hasRun = true
			master, wait := s.chooseMaster()
			require.Equal(t, c.master, master)
			require.Contains(t, wait, c.wait)
			require.Equal(t, c.wait == "", wait == "")
		})
	}
}

func TestInitWithoutData(t *testing.T) {
	for name, c := range map[string]struct {
		index   int
		learned string
		waits   bool
	}{
		"the only server starts":            {},
		"a master with a replica waits":     {learned: "sentinel known-replica redis redis-1 6379\n", waits: true},
		"a master in a later pod waits too": {index: 1, waits: true},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			o := InitOptions{
				PodInfo: filepath.Join(dir, "annotations"), Host: "own", First: "redis-0", Index: c.index, Voters: 3, Dir: dir,
				Clock: clocktesting.NewFakeClock(time.Unix(0, 0)), Log: slog.New(slog.DiscardHandler),
			}
			require.NoError(t, os.WriteFile(o.PodInfo, nil, 0o600))
			require.NoError(t, os.WriteFile(filepath.Join(dir, sentinelFile), []byte(c.learned), 0o600))
			require.NoError(t, o.writeConfigs("own:6379", "own:6379"))
			ctx, cancel := context.WithCancel(t.Context())
			cancel() // a wait then ends with its reason

			err := Init(ctx, o)
			if c.waits {
				require.ErrorContains(t, err, "its data is gone")
			} else {
				require.NoError(t, err)
			}
		})
	}
}

// An empty redis.conf would start a replica as master. A second name of a file shows whether it was written in place.
func TestInitNeverLeavesAFileHalfWritten(t *testing.T) {
	o := InitOptions{Host: "redis-1", First: "redis-0", Index: 1, Voters: 3, Dir: t.TempDir()}
	require.NoError(t, o.writeConfigs("redis-0:6379", "redis-1:6379"))
	was := map[string][]byte{}
	for _, name := range []string{serverFile, sentinelFile} {
		file := filepath.Join(o.Dir, name)
		require.NoError(t, os.Link(file, file+".link"))
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		was[file+".link"] = text
	}
	o.Settings = []string{"sentinel down-after-milliseconds redis 5000"}
	require.NoError(t, o.writeConfigs("redis-2:6379", "redis-1:6379"))
	for link, want := range was {
		text, err := os.ReadFile(link)
		require.NoError(t, err)
		require.Equal(t, string(want), string(text))
	}
}

func TestSentinelsKeepWhatTheyLearnedAndSettingsHold(t *testing.T) {
	o := InitOptions{
		Host: "redis-1", First: "redis-0", Index: 1, Voters: 3, Dir: t.TempDir(), Settings: []string{"sentinel down-after-milliseconds redis 5000"},
	}
	read := func(name string) string {
		text, err := os.ReadFile(filepath.Join(o.Dir, name))
		require.NoError(t, err)
		return string(text)
	}
	require.NoError(t, o.writeConfigs("redis-0:6379", "redis-1:6379"))
	require.Contains(t, read(serverFile), "replicaof redis-0 6379\n")
	first := read(sentinelFile)
	require.Contains(t, first, "sentinel monitor redis redis-0 6379 2\n")
	require.Contains(t, first, o.Settings[0])
	address, ran, err := formerMaster(filepath.Join(o.Dir, serverFile))
	require.NoError(t, err)
	require.True(t, ran)
	require.Equal(t, "redis-0:6379", address)

	learned := strings.Replace(first, "redis-0 6379", "redis-2 6379", 1) + "sentinel known-replica redis redis-0 6379\n"
	require.NoError(t, os.WriteFile(filepath.Join(o.Dir, sentinelFile), []byte(learned), 0o600))
	o.Settings = []string{"sentinel down-after-milliseconds redis 9000"}
	require.NoError(t, o.writeConfigs("redis-1:6379", "redis-1:6379"))
	require.NotContains(t, read(serverFile), "replicaof")
	second := read(sentinelFile)
	require.Equal(t, 1, strings.Count(second, "sentinel monitor"))
	require.Contains(t, second, "sentinel monitor redis redis-2 6379 2\n")
	require.Contains(t, second, "known-replica")
	require.Less(t, strings.Index(second, "5000"), strings.Index(second, "9000"), "the last word counts")
	require.Equal(t, 1, strings.Count(second, "myid"))

	o.Index, o.Settings = 3, append(o.Settings, "bind 10.0.0.3")
	fourth := strings.Join(o.sentinelConfig(nil, "redis-0", "6379"), "\n")
	require.Contains(t, fourth, "bind 10.0.0.3")
	require.NotContains(t, fourth, "monitor", "a fourth one does not vote")
	require.NotContains(t, fourth, "9000", "nor may anything be said of a master that it does not know")
}
