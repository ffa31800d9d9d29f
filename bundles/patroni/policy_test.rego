package apps.patroni_test

import data.acm
import data.acm.testing
import data.apps.patroni as policy

judge(w) := d if {
	d := testing.decide(testing.outputs(policy.deny, policy.defer, {x | x := policy.approve})) with input as w.input with data.facts as w.facts
}

# What the policy says on facts of real servers. `go test ./acm/internal/systems/patroni -record` writes them.
# In all of them db-0 has led for an hour, if anybody leads.
on(name, specs) := judge(world_of(name, specs))

world_of(name, specs) := testing.world(object.union_n(array.concat(
	[{"application": "db", "policy": "patroni"}, testing.recorded(recorded), {"election": {"since": recorded.now - 3600}}],
	specs,
))) if {
	recorded := data.apps.patroni_test.recorded[name]
}

deploy(pod) := {"operation": {"type": "deployment", "pod": pod}}

scale_in(pod) := {"operation": {"type": "scale-in", "pod": pod}}

down(pod) := {"pods": {pod: {"ready": false, "available": false}}}

raw(facts) := {"raw": {"patroni": facts}}

lags(pod, lag) := raw({"members": {pod: {"lag": lag}}})

agent := {"pods": {"db-0": {"groups": {"agent": "patroni"}}}}

busy := {"in_flight": {"db-1": {"type": "disruption"}}}

needs(d) := {r.need.action | some r in d.reasons}

test_options if acm.option_errors(data.apps.patroni.config) == set()

test_never_approves_blind if {
	worlds := testing.blind("patroni")
	count(worlds) == 48
	every w in worlds { judge(w).verdict != "approve" }
}

test_a_steady_cluster_may_be_changed if {
	testing.expect(on("steady", [deploy("db-1")]), "approve", set())
	testing.expect(on("steady", [{"operation": {"type": "disruption", "pod": "db-2"}}]), "approve", set())
	testing.expect(on("steady", [{"operation": {"type": "scale-out", "pod": "db-3"}}]), "approve", set())
}

test_the_leader_goes_last_and_moves_first if {
	testing.expect(on("steady", [deploy("db-0"), agent, {"waiting": ["db-1"]}]), "defer", {"leader.last"})
	moves := on("steady", [deploy("db-0"), agent])
	testing.expect(moves, "defer", {"leader.transfer_first"})
	needs(moves) == {"leader.transfer"}
	needs(on("steady", [deploy("db-0"), agent, busy])) == set()
	needs(on("steady", [deploy("db-0"), agent, lags("db-1", 1048576 + 1)])) == set()
}

test_without_an_agent_the_leader_is_simply_stopped if testing.expect(on("steady", [deploy("db-0")]), "approve", set())

test_nobody_else_goes_while_a_member_is_far_behind if {
	testing.expect(on("steady", [deploy("db-1"), lags("db-2", 1048576 + 1)]), "defer", {"patroni.lagging"})
	testing.expect(on("steady", [deploy("db-1"), lags("db-2", 1048576)]), "approve", set())
	testing.expect(on("steady", [deploy("db-2"), lags("db-2", 1048576 + 1)]), "approve", set())
	testing.expect(on("steady", [deploy("db-1"), down("db-1"), lags("db-2", 1048576 + 1)]), "approve", set())
}

test_a_member_that_keeps_up_with_heavy_writes_is_not_behind if {
	keeps_up := raw({"members": {"db-2": {"lag": 2000000, "keeps_up": true}}})
	testing.expect(on("steady", [deploy("db-1"), keeps_up]), "approve", set())
	testing.expect(on("steady", [deploy("db-1"), keeps_up, {"options": {"own": {"max_lag_bytes": 1000}}}]), "defer", {"patroni.lagging"})
}

test_notes_of_the_library_are_passed_on if {
	"budget.application" in notes(world_of("steady", [deploy("db-2"), busy, {"disabled": {"budget": {}}}]))
}

notes(w) := {r.code | some r in said} if said := policy.warn with input as w.input with data.facts as w.facts

test_what_the_library_denies_is_denied if {
	wiped := {"operation": {"deletes_data": true}, "sets": {"db": {"replicas": 0, "max_unavailable": 1}}}
	on("steady", [scale_in("db-2"), wiped]).verdict == "deny"
}

test_a_replica_that_does_not_replay_stops_the_others if "caught_up.lagging" in on("replay_paused", [deploy("db-1")]).codes

test_two_replicas_that_do_not_stream_do_not_wait_for_each_other if {
	shut_out := {"caught_up": false, "condition": {"name": "not_streaming", "message": "does not stream", "ends": "command", "copy_counts": false}}
	both := object.union(raw({"detached": ["db-1", "db-2"]}), {"members": {"db-1": shut_out, "db-2": shut_out}})
	on("wrong_timeline", [deploy("db-2"), both]).codes & {"patroni.wrong_timeline", "caught_up.lagging"} == set()
	"patroni.wrong_timeline" in on("wrong_timeline", [deploy("db-0"), both]).codes
}

test_a_replica_on_the_wrong_timeline_stops_the_others_and_may_go_itself if {
	"patroni.wrong_timeline" in on("wrong_timeline", [deploy("db-1")]).codes
	testing.expect(on("wrong_timeline", [deploy("db-2"), {"operation": {"waiting_since": 1764540000}}]), "approve", set())
	testing.expect(on("wrong_timeline", [deploy("db-1"), down("db-1"), {"members": {"db-1": {"healthy": false}}}]), "approve", set())
	testing.expect(on("wrong_timeline", [deploy("db-1"), down("db-1")]), "defer", {"shards.min_in_sync"}) # it still acknowledges writes
}

test_nothing_goes_while_there_are_two_primaries if {
	two := raw({"primaries": ["db-0", "db-2"]})
	testing.expect(on("steady", [deploy("db-1"), two]), "defer", {"patroni.two_primaries"})
	testing.expect(on("steady", [deploy("db-1"), down("db-1"), two]), "approve", set())
}

test_nothing_goes_while_patroni_is_paused if {
	testing.expect(on("paused", [deploy("db-0"), agent]), "defer", {"patroni.paused"})
	testing.expect(on("paused", [deploy("db-1"), down("db-1")]), "approve", set())
}

test_a_pause_points_to_the_command_that_ends_it if {
	paused := data.apps.patroni_test.recorded.paused.facts
	data.apps.patroni.about_leader({}) == {"subject": "db-0"} with data.facts as paused
	steady := data.apps.patroni_test.recorded.steady.facts
	data.apps.patroni.about_leader({}) == {} with data.facts as steady
}

test_nothing_that_runs_goes_without_a_leader if "leader.election" in on("leader_gone", [deploy("db-1")]).codes

test_the_leader_waits_for_a_synchronous_standby if {
	none := raw({"candidates": []})
	testing.expect(on("steady", [deploy("db-0"), none]), "defer", {"patroni.no_candidate"})
	testing.expect(on("steady", [deploy("db-1"), none]), "approve", set())
	testing.expect(on("steady", [deploy("db-0"), down("db-0"), none]), "approve", set())
	"patroni.no_candidate" in judge(few(["db-0", "db-1"], "db-0", 1, none)).codes
	testing.expect(judge(few(["db-0"], "db-0", 1, none)), "approve", set())
}

# A smaller cluster that db-0 leads, and an update of one of its pods.
few(pods, pod, min_in_sync, spec) := testing.world(object.union_n([
	{"application": "db", "policy": "patroni", "pods": {name: {} | some name in pods}, "members": testing.voters(pods, "db-0")},
	{"shards": {"data": {"leader": "db-0", "replicas": pods, "min_in_sync": min_in_sync}}},
	deploy(pod),
	spec,
]))

test_the_last_synchronous_standby_waits_for_a_consent if {
	synchronous := raw({"synchronous": ["db-1"]})
	pair := few(["db-0", "db-1"], "db-1", 1, synchronous)
	testing.expect(judge(pair), "defer", {"patroni.unprotected"})
	accepted := few(["db-0", "db-1"], "db-1", 1, object.union(synchronous, {"options": object.union(data.apps.patroni.config.checks, {"restart": {"outage": "unavoidable"}})}))
	testing.expect(judge(accepted), "approve", set())
	testing.expect(judge(few(["db-0", "db-1"], "db-1", 1, {})), "approve", set())
	notes(few(["db-0", "db-1"], "db-1", 1, object.union(synchronous, {"operation": {"type": "scale-in"}}))) == {"patroni.unprotected"}
	testing.expect(judge(few(["db-0", "db-1"], "db-1", 2, synchronous)), "defer", {"shards.unsatisfiable"})
	notes(few(["db-0", "db-1", "db-2"], "db-1", 2, synchronous)) == set()
	notes(few(["db-0", "db-1"], "db-1", 1, {})) == set()
	notes(few(["db-0", "db-1"], "db-1", 1, object.union(synchronous, down("db-1")))) == set()
}

test_a_standby_that_nobody_can_replace_only_restarts if {
	every name in ["nosync", "own_standby"] {
		testing.expect(on(name, [deploy("db-1")]), "approve", set())
		testing.expect(on(name, [{"operation": {"type": "scale-in", "pod": "db-1"}}]), "defer", {"shards.unsatisfiable"})
		testing.expect(on(name, [deploy("db-2")]), "approve", set())
	}
}

test_a_delayed_replica_holds_up_nobody if {
	data.apps.patroni_test.recorded.delayed.facts.raw.patroni.members["db-2"].lag > 1048576
	every pod in ["db-0", "db-1", "db-2"] { testing.expect(on("delayed", [deploy(pod)]), "approve", set()) }
}

test_nothing_goes_in_failsafe_mode if {
	testing.expect(on("failsafe", [deploy("db-2")]), "defer", {"patroni.failsafe"})
	testing.expect(on("failsafe", [deploy("db-2"), down("db-2")]), "approve", set())
}

test_nothing_goes_while_a_member_without_a_pod_is_down if {
	testing.expect(on("steady", [deploy("db-1"), {"members": {"far": {"healthy": false, "caught_up": false}}}]), "defer", {"caught_up.lagging"})
}
