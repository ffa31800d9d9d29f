package patroni

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/credentials"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	ct "assent.dev/assent/acm/internal/systems/common/collecttest"
	"assent.dev/assent/acm/internal/systems/common/election"
	"assent.dev/assent/acm/internal/systems/common/web"
)

const network = "127.0.72"

// The answers in testdata are those of real servers: see real_test.go.
var replay = ct.Replay[member]{Kind: Kind(""), Network: network, Recordings: ct.Recordings{
	NonZero: []string{"timeline"},
	// The store follows the members by seconds.
	Ignored: []string{"registered"},
	// Which of the two a further standby is depends on which standby connects first.
	Random: regexp.MustCompile(`^(potential|async)$`),
}}

type answers = map[string]ask.Answer[member]

func TestTheFactsThatTheBundleEvaluates(t *testing.T) {
	replay.ForBundle(t, "patroni", func(m *facts.Member) bool { return ct.Is(m.Healthy) })
}

func TestLeaderThatMissesOneAnswer(t *testing.T) {
	running := func(role string) *member { return &member{State: "running", Role: role, Timeline: 1} }
	leader := running("primary")
	leader.Settings = &settings{}
	var tracker election.Tracker
	electionAt := func(now float64, ofLeader ask.Answer[member]) *facts.Election {
		all := answers{"db-0": ofLeader, "db-1": {Value: running("replica")}}
		return newCluster(nil, all).buildFacts(&tracker, now).Election
	}
	answered := ask.Answer[member]{Value: leader}

	require.Equal(t, "db-0", electionAt(10, answered).Leader)
	require.Empty(t, electionAt(100, ask.Answer[member]{Failure: "timeout"}).Leader)
	require.Equal(t, 10.0, electionAt(101, answered).Since, "settling again would withdraw a requested handover")
	require.Empty(t, electionAt(200, ask.Answer[member]{Refused: "nothing listens"}).Leader)
	require.Equal(t, 201.0, electionAt(201, answered).Since)
}

func TestOnlyASynchronousStandbyCouldTakeOver(t *testing.T) {
	f := replay.Facts(t, "steady", func(a answers) { a["db-2"].Value.Tags.NoFailover = nil })
	require.Equal(t, []any{"db-1"}, ct.Raw(f, "candidates"))
	require.Equal(t, 2, f.Shards["data"].MinInSync)
	f = replay.Facts(t, "steady", func(a answers) {
		leader := a["db-0"].Value
		leader.Settings.Synchronous, leader.Senders[0].SyncState, leader.Senders[1].SyncState = "off", "async", "async"
	})
	require.Equal(t, []any{"db-1"}, ct.Raw(f, "candidates"), "db-2 has the tag nofailover")
	require.Equal(t, 1, f.Shards["data"].MinInSync, "strict means nothing then")
}

func TestAReplicaThatPatroniWouldNotPromoteIsNoCandidate(t *testing.T) {
	for tags, candidates := range map[tags]int{
		{FailoverPriority: 0.0}: 0, {FailoverPriority: "-1"}: 0, {NoFailover: "false"}: 0, {FailoverPriority: 2.0}: 1, {NoFailover: false, FailoverPriority: 0.0}: 1,
	} {
		require.Len(t, ct.Raw(replay.Facts(t, "steady", func(a answers) { a["db-1"].Value.Tags = tags }), "candidates"), candidates, "%+v", tags)
	}
	require.Empty(t, ct.Raw(replay.Facts(t, "steady", func(a answers) { a["db-1"].Value.WatchdogFailed = true }), "candidates"))
}

func TestCommitsMayWaitForAStandbyWithoutSynchronousMode(t *testing.T) {
	pair := []string{"db-0", "db-1"}
	for _, name := range []string{"own_standby", "nosync"} {
		require.Equal(t, &facts.Shard{Leader: "db-0", Replicas: pair, InSync: pair, MinInSync: 2}, replay.Facts(t, name, nil).Shards["commits"], name)
	}
	for names, least := range map[string]int{"ANY 1 (*)": 2, ` any 2("db-1", "db-2")`: 3, "": 3} {
		f := replay.Facts(t, "own_standby", func(a answers) {
			leader := a["db-0"].Value
			leader.Settings.PostgreSQL.Parameters.StandbyNames, leader.Senders[0].SyncState, leader.Senders[1].SyncState = names, "quorum", "quorum"
		})
		require.Len(t, f.Shards, 1, names)
		require.Equal(t, least, f.Shards["data"].MinInSync, names)
	}
}

func TestSynchronousSites(t *testing.T) {
	for mode, want := range map[string][]string{"remote_only": {"db-0", "db-2"}, "LOCAL_ONLY": {"db-0", "db-1"}, "prefer_remote": nil, "": nil} {
		f := replay.Facts(t, "steady", func(a answers) {
			a["db-0"].Value.Settings.CrossSite = mode
			for pod, site := range map[string]string{"db-0": "a", "db-1": "a", "db-2": "b"} {
				a[pod].Value.Site = site
			}
		})
		if want == nil {
			require.NotContains(t, f.Shards, "commits", mode)
		} else {
			require.Equal(t, &facts.Shard{Leader: "db-0", Replicas: want, InSync: want, MinInSync: 2}, f.Shards["commits"], mode)
		}
	}
}

func TestAStandbyClusterHasNoSynchronousMode(t *testing.T) {
	f := replay.Facts(t, "steady", func(a answers) {
		leader := a["db-0"].Value
		leader.Role, leader.Senders[0].SyncState, leader.Senders[1].SyncState = "standby_leader", "async", "async"
	})
	require.Equal(t, []any{"db-1"}, ct.Raw(f, "candidates"))
	require.Equal(t, 1, f.Shards["data"].MinInSync)
}

func TestAReplicaThatOnlyRestoresIsWellAndNoCopy(t *testing.T) {
	f := replay.Facts(t, "wrong_timeline", func(a answers) { a["db-2"].Value.Tags.NoStream = true })
	require.Equal(t, 3, ct.CaughtUp(f))
	require.Empty(t, ct.Raw(f, "detached"))
	require.Equal(t, []string{"db-0", "db-1"}, f.Shards["data"].Replicas)
}

func TestAMemberWithoutAPodCounts(t *testing.T) {
	require.Equal(t, []string{"db-0", "db-1", "db-2"}, replay.Facts(t, "steady", func(a answers) { delete(a, "db-2") }).Shards["data"].InSync)
	f := replay.Facts(t, "steady", func(a answers) {
		a["db-0"].Value.Registered = append(a["db-0"].Value.Registered, storedMember{Name: "stopped", State: "stopped"},
			storedMember{Name: "killed", State: streaming, Timeline: 1}, storedMember{Name: "far", State: running, Timeline: 1, Tags: tags{ReplicateFrom: "killed"}})
	})
	require.True(t, ct.IsNot(f.Members["stopped"].Healthy))
	require.True(t, ct.IsNot(f.Members["killed"].CaughtUp), "nobody sends to it")
	require.True(t, ct.Is(f.Members["far"].CaughtUp), "its sender cannot be asked")
}

func TestTheLagOfAMemberWithoutAPodIsTheStores(t *testing.T) {
	for lag, want := range map[string]*float64{"5000000": new(5e6), "0": new(0.0), `"unknown"`: nil} {
		f := replay.Facts(t, "steady", func(a answers) {
			delete(a, "db-2")
			require.NoError(t, json.Unmarshal([]byte(`{"name": "db-2", "state": "streaming", "timeline": 1, "lag": `+lag+`}`), &a["db-0"].Value.Registered[2]))
		})
		require.Equal(t, want, f.Members["db-2"].Lag, lag)
		_, told := ct.Raw(f, "members").(map[string]any)["db-2"].(map[string]any)["lag"]
		require.Equal(t, want != nil, told, "the bundle reads it there")
	}
}

func TestOfMembersOfTwoClustersNothingIsKnown(t *testing.T) {
	f := replay.Facts(t, "steady", func(a answers) { a["db-1"].Value.Patroni.Scope = "standby" })
	require.Nil(t, f.Election)
	require.Contains(t, f.Members["db-0"].Unknown["healthy"], "different clusters")
}

func TestAReplicaThatStreamsMayReplayNothing(t *testing.T) {
	m := replay.Facts(t, "replay_paused", nil).Members["db-2"]
	require.True(t, ct.IsNot(m.CaughtUp))
	require.Greater(t, *m.Lag, float64(1<<20))
}

func TestARunningReplicaOnAnotherTimelineIsNoCopy(t *testing.T) {
	f := replay.Facts(t, "wrong_timeline", func(a answers) { require.Equal(t, "running", a["db-2"].Value.State) })
	require.Equal(t, []any{"db-2"}, ct.Raw(f, "detached"))
	require.Equal(t, []string{"db-0", "db-1"}, f.Shards["data"].InSync)
	require.Nil(t, f.Members["db-2"].Lag)
	require.Equal(t, []any{"db-2"}, ct.Raw(replay.Facts(t, "wrong_timeline", func(a answers) { a["db-2"].Value.Timeline = 1 }), "detached"))
	require.Equal(t, []any{"db-2"}, ct.Raw(replay.Facts(t, "steady", func(a answers) { a["db-2"].Value.Timeline = 2 }), "detached"))
}

func TestARunningReplicaThatNobodySendsToIsNoCopy(t *testing.T) {
	require.Equal(t, 1, ct.CaughtUp(replay.Facts(t, "steady", func(a answers) { a["db-0"].Value.Senders = nil })))
	cascading := replay.Facts(t, "steady", func(a answers) {
		a["db-0"].Value.Senders, a["db-1"].Value.Senders = a["db-0"].Value.Senders[:1], a["db-0"].Value.Senders[1:]
	})
	require.Equal(t, 3, ct.CaughtUp(cascading))
}

func TestAPrimaryWithoutTheLockDoesNotLead(t *testing.T) {
	f := replay.Facts(t, "steady", func(a answers) { a["db-2"].Value.Role, a["db-2"].Value.Timeline = "primary", 2 })
	require.Equal(t, "db-0", ct.Leader(f))
	require.Equal(t, []any{"db-0", "db-2"}, ct.Raw(f, "primaries"))
	require.Empty(t, ct.Leader(replay.Facts(t, "steady", func(a answers) { a["db-0"].Value.State = "crashed" })), "nor does the lock alone")
}

func TestWithoutALeaderNobodyIsCaughtUp(t *testing.T) {
	f := replay.Facts(t, "leader_gone", nil)
	require.True(t, f.Election.InProgress)
	require.Zero(t, ct.CaughtUp(f))
	require.Nil(t, f.Shards)
}

func TestAMemberThatCopiesItsDataIsNotDown(t *testing.T) {
	for state, healthy := range map[string]*bool{"creating replica": nil, "starting": nil, "start failed": new(false), "stopped": new(false)} {
		m := replay.Facts(t, "steady", func(a answers) { a["db-2"].Value.State = state }).Members["db-2"]
		require.Equal(t, healthy, m.Healthy, state)
		require.True(t, ct.IsNot(m.CaughtUp), state)
	}
}

func TestTheStatusCodeTellsWhoHoldsTheLock(t *testing.T) {
	const status = `{"state": "running", "role": "master", "timeline": null, "xlog": {"location": 5}}`
	for _, c := range []struct {
		code      int
		body, err string
	}{{200, status, ""}, {503, status, ""}, {503, "<h1>proxy</h1>", "503"}, {200, "{}", "no state"}, {503, "{}", "no state"}} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/config" {
				fmt.Fprint(w, `{"synchronous_mode": "quorum", "synchronous_node_count": "2"}`)
				return
			}
			if r.URL.Path == "/cluster" {
				fmt.Fprint(w, `{"members": [{"name": "db-0", "state": "running"}]}`)
				return
			}
			w.WriteHeader(c.code)
			fmt.Fprint(w, c.body)
		}))
		m, err := queryMember(t.Context(), web.New(credentials.Folder{}, ""), strings.TrimPrefix(server.URL, "http://"))
		server.Close()
		if c.err != "" {
			require.ErrorContains(t, err, c.err)
			continue
		}
		require.NoError(t, err)
		require.Equal(t, c.code == 200, m.Settings != nil)
	}
}

func TestTwoLocks(t *testing.T) {
	with := func(first, second []storedMember) *facts.Facts {
		return replay.Facts(t, "steady", func(a answers) {
			standby := a["db-1"].Value
			a["db-0"].Value.Registered, standby.Registered, standby.Role, standby.Settings = first, second, "standby_leader", &settings{}
		})
	}
	both := []storedMember{{Name: "db-0"}, {Name: "db-1"}}
	t.Run("two stores", func(t *testing.T) {
		require.Contains(t, with(both[:1], both[1:]).Members["db-0"].Unknown["healthy"], "different clusters")
	})
	t.Run("a former leader whose entry has expired", func(t *testing.T) { require.Equal(t, "db-0", ct.Leader(with(both[:1], both))) })
}

func TestEachMemberHasAPosition(t *testing.T) {
	require.Positive(t, ct.Position(replay.Facts(t, "steady", nil)))
}
