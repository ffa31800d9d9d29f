package copies

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
)

// fixture is an application and its policy.
type fixture struct {
	contract.Policy
	manifest contract.Manifest
	checks   map[string]any
	pods     map[string]*facts.Pod
	members  map[string]*facts.Member
	shards   map[string]*facts.Shard
}

func (f *fixture) Manifest() contract.Manifest { return f.manifest }

func (f *fixture) Options(decision.OptionsKey) *decision.Options {
	return &decision.Options{Checks: f.checks}
}

// plain returns available pods under a policy without collectors. A name is SET-INDEX, or SET-INDEX-i1 for a replacement.
func plain(guard map[string]any, names ...string) *fixture {
	f := &fixture{checks: map[string]any{"guard": guard}, pods: map[string]*facts.Pod{}}
	for _, name := range names {
		parts := strings.Split(name, "-")
		index, _ := strconv.Atoi(parts[1]) //nolint:errcheck // the tests' own names
		f.pods[name] = &facts.Pod{Set: parts[0], Index: index, Incarnation: len(parts) - 2, Phase: "Running", Ready: true, Available: true}
	}
	return f
}

// replicated returns healthy members, of which the first leads.
func replicated(names ...string) *fixture {
	f := plain(map[string]any{"data": "on_disk"}, names...)
	f.manifest.ReadsProgress = true
	f.checks["leader"] = map[string]any{}
	f.members = map[string]*facts.Member{}
	for _, name := range names {
		f.members[name] = &facts.Member{Role: facts.RoleFollower, Healthy: new(true), CaughtUp: new(true), Unknown: map[string]string{}}
	}
	f.members[names[0]].Role = facts.RoleLeader
	return f
}

func (f *fixture) stop(name string) {
	f.pods[name].Ready = false
	f.pods[name].Available = false
	f.pods[name].Stopped = true
	if f.members != nil {
		f.members[name] = &facts.Member{Healthy: new(false), CaughtUp: new(false)}
	}
}

func (f *fixture) silence(name string) {
	f.members[name] = &facts.Member{Unknown: map[string]string{"healthy": "timeout", "caught_up": "timeout"}}
}

func (f *fixture) shard(id string, replicas ...string) *facts.Shard {
	if f.shards == nil {
		f.shards = map[string]*facts.Shard{}
	}
	f.shards[id] = &facts.Shard{Leader: replicas[0], Replicas: replicas, InSync: replicas, MinInSync: 1}
	return f.shards[id]
}

func (f *fixture) statements() map[string]*decision.Copies { return f.prover().OfAll() }

func (f *fixture) prover() *Prover {
	report := facts.Report{Collector: "db", OK: true, Facts: &facts.Facts{Replace: true, Members: f.members, Shards: f.shards}}
	snapshot := facts.NewStore(nil).Apply(facts.Changes{Pods: f.pods, Reports: []facts.Report{report}})
	return NewProver(decision.ApplicationRef{}, f, snapshot)
}

// summary has a line for each statement: the groups, "no data", or "unproven".
func (f *fixture) summary(t *testing.T) (lines []string) {
	for name, c := range f.statements() {
		require.Equal(t, c.Proven, c.Problem == "", name)
		text := strings.Trim(fmt.Sprint(c.Groups), "[]")
		switch {
		case !c.Proven:
			text = "unproven"
		case len(c.Groups) == 0:
			text = "no data"
		}
		lines = append(lines, name+": "+strings.ReplaceAll(text, "] [", " and "))
	}
	slices.Sort(lines)
	return lines
}

func TestReuseIndexes(t *testing.T) {
	for name, c := range map[string]struct {
		change           func(pair *fixture) facts.Changes
		proven, isReused bool
	}{
		"no change": {func(*fixture) facts.Changes { return facts.Changes{} }, true, true},
		"the copy's pod is replaced by another": {func(*fixture) facts.Changes {
			next := replicated("db-0", "db-2")
			next.pods["db-1"] = nil
			return facts.Changes{Pods: next.pods, Reports: []facts.Report{{Collector: "db", OK: true, Facts: &facts.Facts{Replace: true, Members: next.members}}}}
		}, true, false},
		"the copy's pod stops": {func(pair *fixture) facts.Changes {
			pair.stop("db-1")
			return facts.Changes{Pods: pair.pods}
		}, false, true},
		"the copy falls behind": {func(pair *fixture) facts.Changes {
			pair.members["db-1"].CaughtUp = new(false)
			return facts.Changes{Reports: []facts.Report{{Collector: "db", OK: true, Facts: &facts.Facts{Replace: true, Members: pair.members}}}}
		}, false, true},
	} {
		t.Run(name, func(t *testing.T) {
			f := replicated("db-0", "db-1")
			store := facts.NewStore(nil)
			report := facts.Report{Collector: "db", OK: true, Facts: &facts.Facts{Replace: true, Members: f.members}}
			first := NewProver(decision.ApplicationRef{}, f, store.Apply(facts.Changes{Pods: f.pods, Reports: []facts.Report{report}}))
			require.True(t, first.Of("db-0").Proven)

			next := NewProver(decision.ApplicationRef{}, f, store.Apply(c.change(replicated("db-0", "db-1"))))
			next.ReuseIndexes(first)
			require.Equal(t, c.isReused, next.all != nil)
			require.Equal(t, c.proven, next.Of("db-0").Proven)
		})
	}
}

func TestDeclaration(t *testing.T) {
	declared := map[string]any{"data": "on_disk"}
	pair := []string{"db-0: db-1", "db-1: db-0"}
	for name, c := range map[string]struct {
		f      *fixture
		change func(*fixture)
		want   []string
	}{
		"none":            {f: plain(nil, "db-0", "db-1")},
		"unreplicated":    {f: plain(map[string]any{"data": "unreplicated", "rejoins_empty": "always"}, "db-0", "db-1")},
		"unless voter":    {f: plain(map[string]any{"rejoins_empty": "unless_voter"}, "db-0", "db-1")},
		"on disk":         {f: plain(declared, "db-0", "db-1"), want: pair},
		"in memory":       {f: plain(map[string]any{"data": "in_memory"}, "db-0", "db-1"), want: pair},
		"rejoins empty":   {f: plain(map[string]any{"rejoins_empty": "always"}, "db-0", "db-1"), want: pair},
		"other set":       {f: plain(declared, "audit-0", "orders-1"), want: []string{"audit-0: unproven", "orders-1: unproven"}},
		"own replacement": {f: plain(declared, "db-0", "db-0-i1"), want: []string{"db-0-i1: unproven", "db-0: unproven"}},
		"one is down":     {f: plain(declared, "db-0", "db-1"), change: func(f *fixture) { f.stop("db-1") }, want: []string{"db-0: unproven"}},
		"one has no PVC": {
			f: plain(declared, "db-0", "db-1"), change: func(f *fixture) { f.pods["db-1"].Ephemeral = true }, want: []string{"db-0: unproven", "db-1: db-0"},
		},
		"the next three": {f: plain(declared, "db-0", "db-1", "db-2", "db-9", "db-10"), want: []string{
			"db-0: db-1 db-2 db-9", "db-10: db-0 db-1 db-2", "db-1: db-2 db-9 db-10", "db-2: db-9 db-10 db-0", "db-9: db-10 db-0 db-1",
		}},
		"a failing collector leaves no declaration": {
			f: plain(declared, "db-0", "db-1"), change: func(f *fixture) { f.manifest.ReadsProgress = true },
		},
	} {
		t.Run(name, func(t *testing.T) {
			if c.change != nil {
				c.change(c.f)
			}
			require.Equal(t, c.want, c.f.summary(t))
		})
	}
}

func TestPairWithFacts(t *testing.T) {
	both := []string{"db-0: db-1", "db-1: db-0"}
	neither := []string{"db-0: unproven", "db-1: unproven"}
	onlyFollower := []string{"db-0: unproven", "db-1: db-0"}
	keepsRecord := []string{"db-0: unproven"}
	histories := func(leader, follower []string) func(*fixture) {
		return func(f *fixture) {
			f.members["db-0"].History = leader
			f.members["db-1"].History = follower
		}
	}
	for name, c := range map[string]struct {
		change func(*fixture)
		want   []string
	}{
		"healthy":             {func(*fixture) {}, both},
		"after a failover":    {histories([]string{"b", "a"}, []string{"a"}), both},
		"another history":     {histories([]string{"b"}, []string{"a"}), neither},
		"two leaders":         {func(f *fixture) { f.members["db-1"].Role = facts.RoleLeader }, neither},
		"no leader":           {func(f *fixture) { f.members["db-0"].Role = facts.RoleFollower }, neither},
		"follower is ahead":   {func(f *fixture) { f.members["db-1"].Unshared = "has more" }, []string{"db-0: db-1", "db-1: unproven"}},
		"follower is delayed": {func(f *fixture) { f.members["db-1"].Role = facts.RoleObserver }, onlyFollower},
		"follower is arbiter": {func(f *fixture) { f.members["db-1"].Role = facts.RoleArbiter }, []string{"db-0: unproven", "db-1: no data"}},
		"follower lags": {func(f *fixture) {
			f.members["db-1"].CaughtUp = new(false)
			f.members["db-1"].Lag = new(1e9)
		}, onlyFollower},
		"follower is detached":    {func(f *fixture) { f.members["db-1"].CaughtUp = new(false) }, keepsRecord},
		"follower is unhealthy":   {func(f *fixture) { f.members["db-1"].Healthy = new(false) }, keepsRecord},
		"follower is silent":      {func(f *fixture) { f.silence("db-1") }, keepsRecord},
		"follower is down":        {func(f *fixture) { f.stop("db-1") }, keepsRecord},
		"follower is unavailable": {func(f *fixture) { f.pods["db-1"].Available = false }, onlyFollower},
		"follower's disk fails":   {func(f *fixture) { f.members["db-1"].DiskError = "full" }, onlyFollower},
		"follower has no PVC":     {func(f *fixture) { f.pods["db-1"].Ephemeral = true }, onlyFollower},
		"follower saves nothing":  {func(f *fixture) { f.members["db-1"].Persists = new(false) }, onlyFollower},
		"nobody saves": {func(f *fixture) {
			f.members["db-0"].Persists = new(false)
			f.members["db-1"].Persists = new(false)
		}, both},
		"leader is silent": {func(f *fixture) { f.silence("db-0") }, []string{"db-1: unproven"}},
		"leader's port is closed": {func(f *fixture) {
			f.members["db-0"] = &facts.Member{Role: facts.RoleLeader, Healthy: new(false), CaughtUp: new(false)}
		}, []string{"db-1: unproven"}},
		"leader answers that it is sick": {func(f *fixture) {
			histories([]string{"a"}, []string{"a"})(f)
			f.members["db-0"].Healthy = new(false)
		}, neither},
		"both are silent": {func(f *fixture) {
			f.silence("db-0")
			f.silence("db-1")
		}, nil},
		"leader is down": {func(f *fixture) { f.stop("db-0") }, neither},
		"leader is down, and replaced": {func(f *fixture) {
			f.stop("db-0")
			f.members["db-1"].Role = facts.RoleLeader
		}, []string{"db-1: unproven"}},
		"sick follower of an emptied leader": {func(f *fixture) {
			histories([]string{"b"}, []string{"a"})(f)
			f.members["db-1"].Healthy = new(false)
		}, neither},
		"peers without a leader": {func(f *fixture) {
			delete(f.checks, "leader")
			f.members["db-0"].Role = ""
			f.members["db-1"].Role = ""
		}, both},
		"shards are unknown": {func(f *fixture) { f.checks["shards"] = map[string]any{} }, neither},
	} {
		t.Run(name, func(t *testing.T) {
			f := replicated("db-0", "db-1")
			c.change(f)
			require.Equal(t, c.want, f.summary(t))
		})
	}
}

func TestApprovalOfASilentLeader(t *testing.T) {
	f := replicated("db-0", "db-1")
	f.silence("db-0")
	require.Contains(t, f.prover().Of("db-0").Problem, "may have the newest writes", "it is Ready, so clients reach it")
	f.pods["db-0"].Ready = false
	require.Nil(t, f.prover().Of("db-0"))
}

func TestPoll(t *testing.T) {
	_, err := plain(nil, "db-0", "db-1").prover().Poll()
	require.NoError(t, err, "a policy without facts")

	f := replicated("db-0", "db-1")
	f.checks["guard"] = map[string]any{"data": "unreplicated"}
	_, err = f.prover().Poll()
	require.NoError(t, err, "a policy that proves no copies")

	f = replicated("db-0", "db-1")
	f.silence("db-1")
	_, err = f.prover().Poll()
	require.NoError(t, err, "a follower takes no writes")
	f.silence("db-0")
	_, err = f.prover().Poll()
	require.ErrorIs(t, err, ErrNoFacts)

	f = replicated("db-0", "db-1")
	f.silence("db-0")
	_, err = f.prover().Poll()
	require.ErrorIs(t, err, ErrNoFacts, "the leader may take writes that the follower lacks")
	f.stop("db-0")
	_, err = f.prover().Poll()
	require.NoError(t, err)
}

// brokers returns one controller, and n members that have only shards.
func brokers(n int) *fixture {
	names := []string{"ctl-0"}
	for i := range n {
		names = append(names, fmt.Sprint("db-", i))
	}
	f := replicated(names...)
	f.shards = map[string]*facts.Shard{}
	for _, name := range names[1:] {
		f.members[name].Role = facts.RoleObserver
	}
	return f
}

func TestShards(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*fixture)
		want   []string
	}{
		"each part needs a group": {func(f *fixture) {
			f.shard("a", "db-0", "db-1")
			f.shard("b", "db-0", "db-2")
		}, []string{"db-0: db-1 and db-2", "db-1: db-0", "db-2: db-0"}},
		"a superset is dropped": {func(f *fixture) {
			f.shard("a", "db-0", "db-1", "db-2")
			f.shard("b", "db-0", "db-1")
		}, []string{"db-0: db-1", "db-1: db-0", "db-2: db-0 db-1"}},
		"an unreplicated shard": {func(f *fixture) {
			f.shard("a", "db-0", "db-1")
			f.shard("b", "db-0")
		}, []string{"db-0: unproven", "db-1: db-0", "db-2: no data"}},
		"a copy is behind": {func(f *fixture) {
			f.shard("a", "db-0", "db-1").InSync = []string{"db-0"}
		}, []string{"db-0: unproven", "db-1: db-0", "db-2: no data"}},
		"the last copy in sync is down": {func(f *fixture) {
			f.shard("a", "db-0", "db-1").InSync = []string{"db-0"}
			f.stop("db-0")
			f.stop("db-1")
		}, []string{"db-0: unproven", "db-1: unproven", "db-2: no data"}},
		"a stopped member keeps its record beside a current copy": {func(f *fixture) {
			f.shard("a", "db-0", "db-1").InSync = []string{"db-1"}
			f.stop("db-0")
		}, []string{"db-1: unproven", "db-2: no data"}},
		"a member's shards are unknown": {func(f *fixture) {
			f.members["db-0"].Unknown["shards"] = "hidden"
		}, []string{"db-0: unproven", "db-1: no data", "db-2: no data"}},
		"a member outside the cluster is not empty": {func(f *fixture) {
			f.members["db-0"].CaughtUp = new(false)
		}, []string{"db-1: no data", "db-2: no data"}},
	} {
		t.Run(name, func(t *testing.T) {
			f := brokers(3)
			c.change(f)
			onlyController := []string{"ctl-0: unproven"}
			require.Equal(t, append(onlyController, c.want...), f.summary(t))
		})
	}
}

func TestManyGroupsBecomeSinglePods(t *testing.T) {
	f := brokers(12)
	for i := 1; i < 12; i++ {
		for j := 1; j < i; j++ {
			f.shard(fmt.Sprint(i, "/", j), "db-0", fmt.Sprint("db-", i), fmt.Sprint("db-", j))
		}
	}
	c := f.statements()["db-0"]
	require.True(t, c.Proven)
	require.Len(t, c.Groups, 10)
	for id, shard := range f.shards {
		require.True(t, slices.ContainsFunc(c.Groups, func(g []string) bool { return len(g) == 1 && slices.Contains(shard.Replicas[1:], g[0]) }), id)
	}
}

func TestHistoryIsTheDirectorysIfThereIsOne(t *testing.T) {
	f := replicated("db-0", "db-1")
	f.members["db-0"].History = []string{"b", "a"}
	f.members["db-1"].History = []string{"b"}
	f.members["db-1"].DirectoryID = "own"
	require.Equal(t, []string{"b", "a"}, f.statements()["db-0"].History)
	require.Equal(t, []string{"own"}, f.statements()["db-1"].History)
}

func TestHistoryIsStatedOnceAMemberHasCaughtUp(t *testing.T) {
	f := replicated("db-0", "db-1", "db-2")
	for name, m := range f.members {
		m.DirectoryID = name
	}
	f.shard("a", "db-0", "db-1", "db-2").InSync = []string{"db-0", "db-2"}
	f.members["db-2"].CaughtUp = new(false)
	f.members["db-2"].Lag = new(5.0)
	all := f.statements()
	require.Equal(t, []string{"db-0"}, all["db-0"].History)
	require.Empty(t, all["db-1"].History, "it lacks a shard")
	require.Empty(t, all["db-2"].History, "it lacks the log")
}

func TestOfStep(t *testing.T) {
	release := decision.Step{Type: decision.ScaleIn, Stage: decision.StageRelease, Set: "db", Pod: "db-1"}
	require.Nil(t, plain(nil, "db-0").prover().OfStep(release), "whenScaled: Delete is the consent")
	require.Nil(t, plain(map[string]any{"data": "unreplicated"}, "db-0").prover().OfStep(release))
	require.False(t, plain(map[string]any{"data": "on_disk"}, "db-0").prover().OfStep(release).Proven)
	require.False(t, replicated("db-0").prover().OfStep(release).Proven)
	release.Type = decision.Swap
	require.Nil(t, replicated("db-0").prover().OfStep(release), "a swap always needs the recorded proof")
}

func TestTermOfALeaderThatIsAhead(t *testing.T) {
	f := replicated("db-0", "db-1")
	f.members["db-0"].Term = 7
	require.EqualValues(t, 7, f.statements()["db-0"].Term, "also without an ID of its history")
}

func TestPositionIsStatedOnceAMemberHasCaughtUp(t *testing.T) {
	f := replicated("db-0", "db-1", "db-2")
	for name, m := range f.members {
		m.DirectoryID = name
		m.Position = 9
	}
	f.members["db-2"].CaughtUp = new(false)
	f.members["db-2"].Lag = new(5.0)
	all := f.statements()
	require.Equal(t, []int64{9, 9, 0}, []int64{all["db-0"].Position, all["db-1"].Position, all["db-2"].Position})
}

func TestAhead(t *testing.T) {
	pair := replicated("db-0", "db-1")
	require.True(t, pair.statements()["db-0"].Ahead)
	require.False(t, pair.statements()["db-1"].Ahead, "a follower")
	require.False(t, pair.prover().Of("db-0").Ahead, "an approved stop")
	pair.checks["guard"] = map[string]any{"data": "on_disk", "failover": "keeps_writes"}
	require.False(t, pair.statements()["db-0"].Ahead)
}
