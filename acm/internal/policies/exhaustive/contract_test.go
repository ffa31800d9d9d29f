package exhaustive

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/engine"
	"assent.dev/assent/acm/internal/policies/gate"
	"assent.dev/assent/acm/internal/policies/judge"
)

// holdsByNamespace has one kind of hold for each namespace, so that one compilation serves all. No rule holds the namespace "free".
var holdsByNamespace = bundle.Extension{
	Checks: []byte(`{"actions": {"remove_members": true}}`),
	Overrides: []byte(`[{"match": {"namespace": "freeze"},
		"checks": {"window": {"freeze": [{"from": "2025-01-01T00:00:00Z", "to": "2026-01-01T00:00:00Z", "reason": "sale"}]}}}]`),
	Rego: `
holds(namespace) if {
	input.application.namespace == namespace
	input.target.goes_down == true
}
needing(action) := {"code": "team.first", "message": "first", "need": {"action": action, "subject": input.operation.pod, "by_acm": true}}

defer contains {"code": "team.backup", "message": "a backup runs"} if holds("backup")
defer contains {"code": "team.is_up", "message": "a backup runs"} if { input.application.namespace == "is-up"; not input.target.down }
defer contains {"code": "leader.election", "message": "a shipped code"} if holds("shipped-code")
defer contains {"code": "malformed", "message": "no dot"} if holds("malformed")
deny contains needing("member.remove") if holds("denial")
defer contains needing("cache.flush") if holds("own-action")
`,
}

// preparer is who meets a bundle's needs.
type preparer string

const byACM, byAgent preparer = "the ACM", "an agent"

// judgeWith evaluates a step that has no deadline, for an application whose needs somebody meets.
func judgeWith(t *testing.T, loaded *gate.Loaded, s state, st step, namespace string, who preparer) decision.Judgement {
	return judgeAltered(t, loaded, s, st, namespace, who, func(map[string]*facts.Member) {})
}

// judgeAltered is judgeWith for members whose facts the function alters.
func judgeAltered(t *testing.T, loaded *gate.Loaded, s state, st step, namespace string, who preparer, alter func(map[string]*facts.Member)) decision.Judgement {
	return judgeOnNodes(t, loaded, s, st, namespace, who, alter, nil)
}

// systems has the system of each loaded bundle. To find it, a mapping's expressions are compiled, which takes longer than a judgement.
var systems sync.Map

func cachedSystemOf(loaded *gate.Loaded) system {
	sys, found := systems.Load(loaded)
	if !found {
		sys, _ = systems.LoadOrStore(loaded, systemOf(loaded.Bundle.Manifest, nil))
	}
	return sys.(system)
}

// judgeOnNodes is judgeAltered with facts about the nodes.
func judgeOnNodes(
	t *testing.T, loaded *gate.Loaded, s state, st step, namespace string, who preparer, alter func(map[string]*facts.Member), nodes map[string]*facts.Node,
) decision.Judgement {
	policy := loaded.Policy.(*engine.Policy)
	sys := cachedSystemOf(loaded)
	r := requestFor(s, st, decision.ApplicationRef{Namespace: namespace, Name: setName, Policy: loaded.Bundle.Manifest.Policy})
	r.RunsActions = who == byACM
	pods := sys.podsOf(s)
	if who == byAgent {
		for _, p := range pods {
			p.Groups["agent"] = "db"
		}
	}
	reported := sys.factsOf(s, pods)
	if raw := rawForActions(sys.collector, s); raw != nil {
		reported.Raw = raw
	}
	alter(reported.Members)
	snapshot := facts.NewStore(nil).Apply(facts.Changes{Pods: pods, Nodes: nodes, Expect: r.Expectations(), Reports: []facts.Report{
		{Collector: facts.Kubernetes, OK: true, AsOf: decision.Unix(now)},
		{Collector: sys.collector, OK: true, AsOf: decision.Unix(now), Facts: reported},
	}})
	asked := &r.Instances[len(r.Instances)-1]
	asked.Deadline = now.AddDate(1, 0, 0)
	batch := decision.Batch{
		Now: now, State: r, View: decision.NewView(snapshot, nil), Flight: decision.NewFlight(r, now, 0),
		History: (&decision.History{}).At(now), Options: policy.Options,
	}
	j, _ := judge.Answer(t.Context(), policy, batch.Derive(asked), snapshot, nil)
	return j
}

// rawForActions returns the raw facts without which a bundle names no need, or nil.
func rawForActions(collector string, s state) map[string]any {
	switch collector {
	case "etcd":
		var registered []any
		for i := range s.members {
			registered = append(registered, map[string]any{"id": fmt.Sprint(i), "name": podName(i), "pod": podName(i), "started": true, "peer_urls": []any{}})
		}
		return map[string]any{"registered": registered}
	case "patroni":
		replicas := []any{}
		for i := range s.members[1:] {
			replicas = append(replicas, podName(i+1))
		}
		return map[string]any{"paused": false, "candidates": replicas, "synchronous": []any{}}
	case "mongodb":
		return map[string]any{"hosts": s.byPod(func(i int) any { return podName(i) + ":27017" })}
	case "elasticsearch":
		raw := rawOfElasticsearch(s)
		raw["nodes"] = map[string]any{}
		return raw
	}
	return nil
}

func wellLed(size int) state {
	return state{members: slices.Repeat([]member{{condition: healthy, ready: true}}, size), led: true, firstIsSpecial: true}
}

func actionsOf(j decision.Judgement) (actions []string) {
	for _, n := range j.Needs {
		actions = append(actions, n.Action)
	}
	return actions
}

const backupRule = `defer contains {"code": "team.backup", "message": "a backup runs"} if input.target.goes_down == true`

func TestTeamRule(t *testing.T) {
	for name, c := range map[string]struct {
		bundle, action string
		step           step
	}{
		"holds the removal of an etcd member": {"etcd", "member.remove", step{scaleIn, 4}},
		"holds the switchover of Patroni":     {"patroni", "leader.transfer", step{drain, 0}},
		"holds the step-down of MongoDB":      {"mongodb", "leader.transfer", step{drain, 0}},
	} {
		t.Run(name, func(t *testing.T) {
			policy := bundle.Extension{Checks: holdsByNamespace.Checks}
			free := judgeWith(t, compiled(t, c.bundle, policy), wellLed(5), c.step, "shop", byACM)
			require.Equal(t, []string{c.action}, actionsOf(free))

			policy.Rego = backupRule
			held := judgeWith(t, compiled(t, c.bundle, policy), wellLed(5), c.step, "shop", byACM)
			require.Equal(t, decision.Defer, held.Verdict)
			require.Empty(t, held.Needs)
			require.Equal(t, "team.backup", held.Reasons[0].Code, "people read the first reason")
		})
	}
	t.Run("holds a removal that it would let finish", func(t *testing.T) {
		loaded := compiled(t, "etcd", bundle.Extension{
			Checks: holdsByNamespace.Checks,
			Rego:   `defer contains {"code": "team.backup", "message": "m"} if not input.operation.needs["member.remove"].called_at`,
		})
		for _, who := range []preparer{byACM, byAgent} {
			require.Empty(t, judgeWith(t, loaded, wellLed(5), step{scaleIn, 4}, "shop", who).Needs, who)
		}
	})
	t.Run("gets a warning if it may wait for an action that it holds", func(t *testing.T) {
		const rules = `defer contains {"code": "team.drain", "message": "m", "need": {"action": "drain", "subject": "db-0"}} if not input.operation.needs.drain.called_at
idle if input.target.member.requests_per_second == 0
defer contains {"message": "m", %s} if not idle`
		for keys, warns := range map[string]bool{`"code": "team.busy"`: true, `"code": "team.drain"`: false, `"code": "team.busy", "retry_after": 5`: false} {
			warnings := fmt.Sprint(compiled(t, "etcd", bundle.Extension{Rego: fmt.Sprintf(rules, keys)}).Bundle.Warnings)
			require.Equal(t, warns, strings.Contains(warnings, "spec.rego:3: while"), warnings)
		}
	})
	t.Run("may hold every drain at the hour of the states", func(t *testing.T) {
		r := check(t, compiled(t, "default", bundle.Extension{Rego: `defer contains {"code": "team.day", "message": "m"} if time.clock(input.now * 1000000000)[0] < 22`}))
		require.Empty(t, r.Findings)
		require.Equal(t, []string{"team.day"}, r.SetAside)
	})
	t.Run("holds in a copy of a bundle", func(t *testing.T) {
		content := extended(t, "patroni", bundle.Extension{})
		content.Files["backup.rego"] = []byte("package apps.patroni\n" + backupRule)
		require.Empty(t, judgeWith(t, compileContent(t, content), wellLed(3), step{drain, 0}, "shop", byACM).Needs)
	})
	t.Run("gets the action that it waits for", func(t *testing.T) {
		loaded := compiled(t, "patroni", bundle.Extension{Rego: `
flush := input.operation.needs["cache.flush"]
settled if input.now >= flush.called_at + 60
defer contains {"code": "team.flush", "message": "flush", "need": {"action": "cache.flush", "subject": "db-0"}} if not flush.called_at
defer contains {"code": "team.settling", "message": "a minute after the flush"} if not settled
defer contains {"code": "team.backup", "message": "begin nothing"} if {
	input.application.namespace == "backup"
	not flush
}`})
		require.Equal(t, []string{"cache.flush"}, actionsOf(judgeWith(t, loaded, wellLed(3), step{drain, 0}, "shop", byACM)))
		require.Empty(t, judgeWith(t, loaded, wellLed(3), step{drain, 0}, "backup", byACM).Needs)
	})
}

func TestTeamNames(t *testing.T) {
	t.Run("a helper does not join the bundle's", func(t *testing.T) {
		loaded := compiled(t, "mongodb", bundle.Extension{Rego: "is_removed_from_replica_set if input.operation.leaves"})
		j := judgeWith(t, loaded, wellLed(3), step{scaleIn, 2}, "shop", byACM)
		require.Equal(t, decision.Defer, j.Verdict)
		require.Equal(t, "mongodb.still_member", j.Reasons[0].Code)
		require.Contains(t, fmt.Sprint(loaded.Bundle.Warnings), "spec.rego:1: nothing reads is_removed_from_replica_set")
	})
	const holdIf = `defer contains {"code": "team.held", "message": "held"} if `
	for name, c := range map[string]struct{ bundle, rego string }{
		"a function has the name of a later helper": {"vault", `may_vote(pod) if pod == "db-1"` + "\n" + holdIf + "may_vote(input.operation.pod)"},
		"a variable has the name of a later helper": {"vault", holdIf + `{ remaining_voters = input.operation.pod; remaining_voters == "db-1" }`},
		"a rule reads the bundle's helpers":         {"etcd", holdIf + `{ member_list_is_known; index_of(member_entries[0].name) == 1 }`},
		"a rule names a helper in full":             {"etcd", "package apps.etcd\n" + holdIf + `data.apps.etcd.index_of(input.operation.pod) == 1`},
		"a variable has a later helper's old name":  {"vault", holdIf + `{ other_votes = input.operation.pod; other_votes == "db-1" }`},
		"a rule reads helpers by their old names":   {"etcd", holdIf + `{ list_known; index_of(registrations[0].name) == 1 }`},
		"a helper's old name is a key":              {"elasticsearch", holdIf + `{ {"db-1": true}[name]; name != "" }`},
		"a helper is a key":                         {"elasticsearch", holdIf + `{ {true: "db-1", false: "db-2"}[holds_data] == input.operation.pod; is_boolean(holds_data) }`},
	} {
		t.Run(name, func(t *testing.T) {
			loaded := compiled(t, c.bundle, bundle.Extension{Rego: c.rego})
			require.Equal(t, "team.held", judgeWith(t, loaded, wellLed(3), step{drain, 1}, "shop", byACM).Reasons[0].Code)
			require.Equal(t, decision.Approve, judgeWith(t, loaded, wellLed(3), step{drain, 2}, "shop", byACM).Verdict)
		})
	}
	t.Run("approve gets a warning", func(t *testing.T) {
		loaded := compiled(t, "default", bundle.Extension{Rego: "hour := time.clock(input.now * 1000000000)[0]\napprove if { acm.clear; hour < 4 }"})
		require.Contains(t, fmt.Sprint(loaded.Bundle.Warnings), "spec.rego:2: approve cannot hold a step")
	})
	t.Run("a code may begin like those that the bundle ignores", func(t *testing.T) {
		const holdAs = `defer contains {"code": %q, "message": "held"} if input.target.goes_down == true`
		verdict := func(e bundle.Extension, name, code string, s state, st step) decision.Verdict {
			e.Rego = fmt.Sprintf(holdAs, code)
			return judgeWith(t, compiled(t, name, e), s, st, "shop", byACM).Verdict
		}
		require.Equal(t, decision.Defer, verdict(bundle.Extension{}, "etcd", "etcd.keep", wellLed(3), step{stop, 2}))
		require.Equal(t, decision.Defer, verdict(bundle.Extension{}, "etcd", "leader.backup", wellLed(1), step{drain, 0}))
		require.Equal(t, decision.Defer, verdict(bundle.Extension{}, "rabbitmq", "rabbitmq.backup", wellLed(1), step{drain, 0}))
		listsOwn := bundle.Extension{Checks: []byte(`{"stop": {"ignores": ["budget", "team"]}}`)}
		require.Equal(t, decision.Approve, verdict(listsOwn, "default", "team.backup", wellLed(3), step{stop, 2}))
	})
	t.Run("approve passes no check that the bundle hides", func(t *testing.T) {
		content := extended(t, "default", bundle.Extension{Rego: "approve if input.operation.takes_down"})
		content.Files["default/policy.rego"] = []byte("package apps.default\ndeny := set()\ndefer := set()\napprove if data.acm.clear")
		oneDown := wellLed(3)
		oneDown.members[2].ready = false
		require.Equal(t, decision.Defer, judgeWith(t, compileContent(t, content), oneDown, step{drain, 1}, "shop", byACM).Verdict)
	})
	t.Run("a bundle's own packages find its rules", func(t *testing.T) {
		content := extended(t, "default", bundle.Extension{Rego: "busy := false\nlate := false"})
		content.Files["default/busy.rego"] = []byte("package apps.default\nbusy := true\nlate := true\n" + holdIf + "data.apps.default.util.both")
		content.Files["default/util.rego"] = []byte("package apps.default.util\nimport data.apps.default as main\nimport data.apps.default.late\nboth if { main.busy; late; main.config }")
		require.Equal(t, decision.Defer, judgeWith(t, compileContent(t, content), wellLed(3), step{drain, 1}, "shop", byACM).Verdict)
	})
}

// compiled loads a Policy that extends a shipped bundle, and runs no tests.
func compiled(t *testing.T, name string, e bundle.Extension) *gate.Loaded {
	return compileContent(t, extended(t, name, e))
}

func compileContent(t *testing.T, content *bundle.Content) *gate.Loaded {
	gate := gateOf(t)
	gate.Untested = true
	loaded, _, err := gate.Load(t.Context(), content)
	require.NoError(t, err)
	return loaded
}

func TestAPodThatLeavesGoesDownForATeamsRule(t *testing.T) {
	loaded := compiled(t, "default", holdsByNamespace)
	s := state{members: []member{{healthy, true, onPVC}, {healthy, true, onPVC}, {gone, false, onPVC}}}
	require.Equal(t, decision.Approve, judgeWith(t, loaded, s, step{scaleIn, 2}, "free", byACM).Verdict)
	require.Equal(t, decision.Approve, judgeWith(t, loaded, s, step{update, 2}, "backup", byACM).Verdict, "a repair goes on")
	for namespace, want := range map[string]decision.Verdict{"backup": decision.Defer, "is-up": decision.Defer, "shipped-code": decision.Defer, "denial": decision.Deny} {
		require.Equal(t, want, judgeWith(t, loaded, s, step{scaleIn, 2}, namespace, byACM).Verdict, namespace)
	}
}
