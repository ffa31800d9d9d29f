package apps.mongodb_test

import data.acm
import data.acm.testing
import data.apps.mongodb as policy

judge(w) := d if {
	d := testing.decide(testing.outputs(policy.deny, policy.defer, {x | x := policy.approve})) with input as w.input with data.facts as w.facts
}

# What the policy says on facts of real servers. `go test ./acm/internal/systems/mongodb -record` writes them.
# In all of them db-0 has led for an hour, if anybody leads.
on(name, specs) := judge(world_of(name, specs))

world_of(name, specs) := testing.world(object.union_n(array.concat(
	[{"application": "db", "policy": "mongodb"}, testing.recorded(recorded), {"election": {"since": recorded.now - 3600}}],
	specs,
))) if {
	recorded := data.apps.mongodb_test.recorded[name]
}

deploy(pod) := {"operation": {"type": "deployment", "pod": pod}}

scale_in(pod) := {"operation": {"type": "scale-in", "pod": pod}}

down(pod) := {"pods": {pod: {"ready": false, "available": false}}}

raw(facts) := {"raw": {"mongodb": facts}}

lags(pod, lag) := raw({"members": {pod: {"lag": lag}}})

agent := {"pods": {"db-0": {"groups": {"agent": "mongodb"}}}}

busy := {"in_flight": {"db-1": {"type": "disruption"}}}

needs(d) := {r.need.action | some r in d.reasons}

test_options if acm.option_errors(data.apps.mongodb.config) == set()

test_never_approves_blind if {
	worlds := testing.blind("mongodb")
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
	needs(on("steady", [deploy("db-0"), agent, lags("db-1", 10 + 1)])) == set()
}

test_without_an_agent_the_leader_is_simply_stopped if testing.expect(on("steady", [deploy("db-0")]), "approve", set())

test_nobody_else_goes_while_a_member_is_far_behind if {
	testing.expect(on("steady", [deploy("db-1"), lags("db-2", 10 + 1)]), "defer", {"mongodb.lagging"})
	testing.expect(on("steady", [deploy("db-1"), lags("db-2", 10)]), "approve", set())
	testing.expect(on("steady", [deploy("db-2"), lags("db-2", 10 + 1)]), "approve", set())
	testing.expect(on("steady", [deploy("db-1"), down("db-1"), lags("db-2", 10 + 1)]), "approve", set())
}

test_notes_of_the_library_are_passed_on if {
	"budget.application" in notes(world_of("steady", [deploy("db-2"), busy, {"disabled": {"budget": {}}}]))
}

notes(w) := {r.code | some r in said} if said := policy.warn with input as w.input with data.facts as w.facts

test_what_the_library_denies_is_denied if {
	wiped := {"operation": {"deletes_data": true}, "sets": {"db": {"replicas": 0, "max_unavailable": 1}}}
	on("steady", [scale_in("db-2"), wiped]).verdict == "deny"
}

test_a_backup_is_not_cut_off_and_not_waited_for_for_ever if {
	every pod in ["db-1", "db-2"] { testing.expect(on("backups", [deploy(pod)]), "defer", {"mongodb.backup"}) }
	now := data.apps.mongodb_test.recorded.backups.now
	testing.expect(on("backups", [deploy("db-1"), {"operation": {"waiting_since": now - 21599}}]), "defer", {"mongodb.backup"})
	testing.expect(on("backups", [deploy("db-1"), {"operation": {"waiting_since": now - 21600}}]), "approve", set())
	testing.expect(on("backups", [deploy("db-1"), down("db-1")]), "approve", set())
	needs(on("steady", [deploy("db-0"), agent, raw({"backups": {"db-0": "fsyncLock"}})])) == set()
}

test_a_backup_gives_way_when_the_node_is_about_to_go if {
	now := data.apps.mongodb_test.recorded.backups.now
	testing.expect(on("backups", [deploy("db-1"), {"operation": {"deadline": now + 601}}]), "defer", {"mongodb.backup"})
	testing.expect(on("backups", [deploy("db-1"), {"operation": {"deadline": now + 600}}]), "approve", set())
}

test_an_initial_sync_is_left_alone_and_waited_for if {
	"mongodb.initial_sync" in on("initial_sync", [deploy("db-1")]).codes
	testing.expect(on("initial_sync", [deploy("db-3")]), "defer", {"caught_up.catching_up", "shards.catching_up"})
	not "mongodb.initial_sync" in on("initial_sync", [deploy("db-1"), down("db-1")]).codes
	needs(on("initial_sync", [scale_in("db-2"), {"pods": {"db-3": {"ready": true, "available": true}}}])) == set()
}

test_a_member_that_is_called_off_in_its_initial_sync_is_removed if needs(on("initial_sync", [scale_in("db-3")])) == {"member.remove"}

test_a_primary_without_a_majority_does_not_go if "quorum.lost" in on("primary_alone", [deploy("db-0")]).codes

# With an arbiter, two members have the data, and w: majority needs both.
test_a_secondary_that_writes_need_goes_only_while_all_are_healthy if {
	pair := {"shards": {"data": {"replicas": ["db-0", "db-1"], "in_sync": ["db-0", "db-1"]}}}
	testing.expect(on("steady", [deploy("db-1"), pair]), "approve", set())
	"shards.unsatisfiable" in on("steady", [deploy("db-1"), pair, {"pods": {"db-2": {"ready": false, "available": false}}}]).codes
}

test_a_member_is_removed_before_its_pod_goes if {
	d := on("steady", [scale_in("db-2")])
	testing.expect(d, "defer", {"mongodb.still_member"})
	{r.need | some r in d.reasons} == {{
		"action": "member.remove", "subject": "db-2",
		"parameters": {"host": data.apps.mongodb_test.recorded.steady.facts.raw.mongodb.hosts["db-2"]},
	}}
	testing.expect(on("removed", [scale_in("db-3")]), "approve", set())
	needs(on("steady", [scale_in("db-2"), busy])) == set()
	needs(on("steady", [scale_in("db-0"), agent])) == {"leader.transfer"}
}

test_a_pod_that_is_no_member_holds_nothing_and_goes_at_once if {
	testing.expect(on("removed", [deploy("db-1")]), "approve", set())
	just_started := {"pods": {"db-3": {"since": data.apps.mongodb_test.recorded.removed.now - 1}}}
	testing.expect(on("removed", [scale_in("db-3"), just_started]), "approve", set())
}

test_an_unknown_configuration_lists_everybody if {
	testing.expect(judge(json.remove(world_of("removed", [scale_in("db-3")]), ["facts/raw/mongodb/hosts"])), "defer", {"mongodb.still_member"})
}

told(w) := parameters if parameters := policy.parameters with input as w.input with data.facts as w.facts

test_only_the_first_pod_of_all_begins if {
	first := {"application": "db", "policy": "mongodb", "bootstrapping": true, "operation": {"type": "scale-out", "pod": "db-0"}}
	told(testing.world(first)) == {"mongodb-begins": "true"}
	every other in [{"bootstrapping": false}, {"operation": {"pod": "db-1"}}] { told(testing.world(object.union(first, other))) == {} }
}

test_the_primary_waits_for_a_secondary_that_could_lead if {
	none := raw({"sets": {"data": {"candidates": []}}})
	testing.expect(on("steady", [deploy("db-0"), agent, none]), "defer", {"mongodb.no_candidate"})
	testing.expect(on("steady", [deploy("db-1"), none]), "approve", set())
	testing.expect(on("steady", [deploy("db-0"), down("db-0"), none]), "approve", set())
	testing.expect(on("steady", [deploy("db-0"), raw({"sets": {"data": {"voters": ["db-0"], "candidates": []}}})]), "approve", set())
}

# In two_sets db-0 leads db-1, and db-2 leads db-3, which has priority 0. The election names db-0.
two(specs) := on("two_sets", array.concat([{"election": {"leader": "db-0"}}], specs))

test_a_member_of_the_other_replica_set_is_not_taken_for_removed if {
	every pod in ["db-1", "db-3"] {
		d := two([scale_in(pod)])
		testing.expect(d, "defer", {"mongodb.still_member"})
		needs(d) == {"member.remove"}
	}
	other := {"election": {"leader": "db-2"}}
	needs(two([scale_in("db-0"), other])) == set()
	needs(two([scale_in("db-0"), other, agent])) == {"leader.transfer"}
	"mongodb.no_candidate" in two([scale_in("db-2")]).codes
}

test_each_replica_set_keeps_its_majority if {
	every pod in ["db-1", "db-3"] { "mongodb.majority" in two([deploy(pod)]).codes }
	not "mongodb.majority" in two([deploy("db-3"), down("db-3")]).codes
	not "mongodb.majority" in on("steady", [deploy("db-1"), raw({"sets": {"other": {"voters": [], "candidates": []}}})]).codes
}

test_an_unhealthy_member_is_no_part_of_its_replica_sets_majority if {
	some name, replica_set in data.apps.mongodb_test.recorded.two_sets.facts.raw.mongodb.sets
	"db-3" in replica_set.voters
	third := {"pods": {"db-4": {}}, "members": {"db-4": {"role": "follower"}}}
	three := object.union(third, raw({"sets": {name: {"voters": ["db-2", "db-3", "db-4"]}}}))
	not "mongodb.majority" in two([deploy("db-3"), three]).codes
	"mongodb.majority" in two([deploy("db-3"), three, {"members": {"db-4": {"healthy": false}}}]).codes
	not "mongodb.majority" in two([deploy("db-3"), {"members": {"db-3": {"healthy": false}}}]).codes
}

test_each_primary_goes_after_its_own_secondaries if {
	"shards.leader_last" in two([deploy("db-2"), {"waiting": ["db-3"]}]).codes
	not "shards.leader_last" in two([deploy("db-2"), {"waiting": ["db-0", "db-1"]}]).codes
}

test_the_primary_that_the_election_names_is_told_only_once_to_go_last if {
	d := two([deploy("db-0"), {"waiting": ["db-1"]}])
	d.codes & {"leader.last", "shards.leader_last"} == {"leader.last"}
}
