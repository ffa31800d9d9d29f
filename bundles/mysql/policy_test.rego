package apps.mysql_test

import data.acm
import data.acm.testing
import data.apps.mysql as policy

judge(w) := d if {
	d := testing.decide(testing.outputs(policy.deny, policy.defer, {x | x := policy.approve})) with input as w.input with data.facts as w.facts
}

# What the policy says on facts of real servers. `go test ./acm/internal/systems/mysql -record` writes them.
# In all of them db-0 has led for an hour, if anybody leads.
on(name, specs) := judge(world_of(name, specs))

world_of(name, specs) := testing.world(object.union_n(array.concat(
	[{"application": "db", "policy": "mysql"}, testing.recorded(recorded), {"election": {"since": recorded.now - 3600}}],
	specs,
))) if {
	recorded := data.apps.mysql_test.recorded[name]
}

deploy(pod) := {"operation": {"type": "deployment", "pod": pod}}

scale_in(pod) := {"operation": {"type": "scale-in", "pod": pod}}

down(pod) := {"pods": {pod: {"ready": false, "available": false}}}

raw(facts) := {"raw": {"mysql": facts}}

lags(pod, lag) := raw({"members": {pod: {"lag": lag}}})

agent := {"pods": {"db-0": {"groups": {"agent": "mysql"}}}}

busy := {"in_flight": {"db-1": {"type": "disruption"}}}

needs(d) := {r.need.action | some r in d.reasons}

test_options if acm.option_errors(data.apps.mysql.config) == set()

test_never_approves_blind if {
	worlds := testing.blind("mysql")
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
	needs(on("steady", [deploy("db-0"), agent, lags("db-1", 1000 + 1)])) == set()
}

test_without_an_agent_the_leader_is_simply_stopped if testing.expect(on("steady", [deploy("db-0")]), "approve", set())

test_nobody_else_goes_while_a_member_is_far_behind if {
	testing.expect(on("steady", [deploy("db-1"), lags("db-2", 1000 + 1)]), "defer", {"mysql.lagging"})
	testing.expect(on("steady", [deploy("db-1"), lags("db-2", 1000)]), "approve", set())
	testing.expect(on("steady", [deploy("db-2"), lags("db-2", 1000 + 1)]), "approve", set())
	testing.expect(on("steady", [deploy("db-1"), down("db-1"), lags("db-2", 1000 + 1)]), "approve", set())
}

test_notes_of_the_library_are_passed_on if {
	"budget.application" in notes(world_of("steady", [deploy("db-2"), busy, {"disabled": {"budget": {}}}]))
}

notes(w) := {r.code | some r in said} if said := policy.warn with input as w.input with data.facts as w.facts

test_what_the_library_denies_is_denied if {
	wiped := {"operation": {"deletes_data": true}, "sets": {"db": {"replicas": 0, "max_unavailable": 1}}}
	on("steady", [scale_in("db-2"), wiped]).verdict == "deny"
}

test_a_recovering_member_is_left_alone_and_waited_for if {
	testing.expect(on("recovering", [deploy("db-2")]), "defer", {"caught_up.catching_up"})
	"caught_up.lagging" in on("recovering", [deploy("db-1")]).codes
}

test_a_primary_without_a_majority_does_not_go_while_it_is_ready if {
	"quorum.lost" in on("no_majority", [deploy("db-0"), {"pods": {"db-0": {"ready": true, "available": true}}}]).codes
}

test_two_groups_need_a_person if {
	testing.expect(on("steady", [deploy("db-1"), raw({"split": true})]), "deny", {"mysql.two_groups"})
	testing.expect(on("steady", [{"operation": {"type": "scale-out", "pod": "db-3"}}, raw({"split": true})]), "approve", set())
}

test_several_primaries_are_refused_and_may_be_repaired if {
	testing.expect(on("steady", [deploy("db-1"), raw({"single_primary": false})]), "deny", {"mysql.multi_primary"})
	testing.expect(on("steady", [deploy("db-1"), down("db-1"), raw({"single_primary": false})]), "approve", set())
}

# A full outage. db-2 was lost first and lacks transactions; db-0 and db-1 have the same.

asks(pod) := {"operation": {"type": "disruption", "cause": "eviction", "pod": pod}}

told(w) := parameters if parameters := policy.parameters with input as w.input with data.facts as w.facts

test_the_most_advanced_member_begins if {
	testing.expect(on("outage", [asks("db-0")]), "approve", set())
	told(world_of("outage", [asks("db-0")])) == {"mysql-bootstrap": data.apps.mysql_test.recorded.outage.facts.raw.mysql.positions["db-0"]}
	testing.expect(on("outage", [asks("db-2")]), "defer", {"mysql.not_most_advanced"})
	told(world_of("outage", [asks("db-2")])) == {}
}

test_nobody_begins_before_all_have_told if {
	testing.expect(on("one_untold", [asks("db-0")]), "defer", {"mysql.position_unknown"})
	told(world_of("one_untold", [asks("db-0")])) == {}
	testing.expect(on("one_untold", [asks("db-0"), empty]), "defer", {"mysql.position_unknown"})
}

test_a_repair_during_an_outage_begins_nothing if {
	testing.expect(on("outage", [deploy("db-2")]), "approve", set())
	testing.expect(on("one_untold", [deploy("db-0"), empty]), "approve", set())
	testing.expect(on("outage", [deploy("db-0"), empty]), "approve", set())
	told(world_of("outage", [deploy("db-0")])) == {}
}

test_an_eviction_from_a_running_group_begins_nothing if {
	testing.expect(on("steady", [asks("db-1")]), "approve", set())
	told(world_of("steady", [asks("db-0")])) == {}
}

test_nobody_leaves_with_rows_during_an_outage if {
	on("outage", [scale_in("db-0")]).verdict == "defer"
	on("outage", [{"operation": {"type": "swap", "stage": "remove", "pod": "db-0"}}]).verdict == "defer"
}

test_members_that_have_diverged_need_a_person if {
	w := world_of("outage", [asks("db-0")])
	testing.expect(judge(json.remove(w, ["facts/raw/mysql/first"])), "deny", {"mysql.diverged"})
}

empty := raw({"positions": {"db-0": "new", "db-1": "new", "db-2": "new"}})

test_an_empty_group_does_not_hide_a_loss if {
	testing.expect(on("outage", [asks("db-0"), empty]), "deny", {"mysql.no_data"})
	testing.expect(on("outage", [asks("db-0"), empty, {"bootstrapping": true}]), "approve", set())
}

test_only_the_first_pod_of_all_begins_unasked if {
	first := {"application": "db", "policy": "mysql", "bootstrapping": true, "operation": {"type": "scale-out", "pod": "db-0"}}
	one := {"replicas": 3, "max_unavailable": 1}
	told(testing.world(first)) == {"mysql-bootstrap": "new"}
	every other in [{"bootstrapping": false}, {"operation": {"pod": "db-1"}}, deploy("db-0"), {"sets": {"db": one, "more": one}}] {
		told(testing.world(object.union(first, other))) == {}
	}
}

test_nobody_else_goes_while_a_member_without_a_pod_is_down if {
	up := {"voter": true, "healthy": true, "caught_up": true, "unknown": {}}
	gone := object.union(up, {"healthy": false, "caught_up": false})
	testing.expect(on("steady", [deploy("db-1"), {"members": {"member-a": up, "member-b": up}}]), "approve", set())
	testing.expect(on("steady", [deploy("db-1"), {"members": {"member-a": gone, "member-b": gone}}]), "defer", {"caught_up.lagging", "quorum.majority"})
}
