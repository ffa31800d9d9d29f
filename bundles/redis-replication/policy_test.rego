package apps.redis_replication_test

import data.acm
import data.acm.testing
import data.apps.redis_replication as policy

judge(w) := d if {
	d := testing.decide(testing.outputs(policy.deny, policy.defer, {x | x := policy.approve})) with input as w.input with data.facts as w.facts
}

# What the policy says on facts of real servers. `go test ./acm/internal/systems/redis -record` writes them.
# In all of them db-0 has led for an hour, if anybody leads.
on(name, specs) := judge(world_of(name, specs))

world_of(name, specs) := testing.world(object.union_n(array.concat(
	[{"application": "db", "policy": "redis_replication"}, testing.recorded(recorded), {"election": {"since": recorded.now - 3600}}],
	specs,
))) if {
	recorded := data.apps.redis_replication_test.recorded[name]
}

notes(name, specs) := {r.code | some r in said} if {
	w := world_of(name, specs)
	said := policy.warn with input as w.input with data.facts as w.facts
}

step(type, pod) := {"operation": {"type": type, "pod": pod}}

test_options if acm.option_errors(data.apps.redis_replication.config) == set()

test_never_approves_blind if {
	worlds := testing.blind("redis_replication")
	count(worlds) == 48
	every w in worlds { judge(w).verdict != "approve" }
}

test_replicas_go_one_at_a_time if {
	every type in ["deployment", "disruption", "scale-in"] { testing.expect(on("steady", [step(type, "db-2")]), "approve", set()) }
	testing.expect(on("steady", [step("deployment", "db-2"), {"in_flight": {"db-1": {"type": "disruption"}}}]), "defer", {"budget.application"})
}

test_the_primary_goes_last_and_writes_pause if {
	testing.expect(on("steady", [step("deployment", "db-0"), {"waiting": ["db-1"]}]), "defer", {"leader.last"})
	testing.expect(on("steady", [step("deployment", "db-0")]), "approve", set())
	notes("steady", [step("deployment", "db-0")]) == {"primary.writes_pause"}
}

test_a_single_instance_is_drained_with_a_warning if {
	testing.expect(on("single", [step("disruption", "db-0")]), "approve", set())
	notes("single", [step("disruption", "db-0")]) == {"primary.writes_pause", "primary.no_copy", "restart.outage"}
}

test_the_primary_does_not_leave if {
	testing.expect(on("steady", [step("scale-in", "db-0")]), "deny", {"primary.stays"})
	every name in ["single", "steady", "primary_down"] { testing.expect(on(name, [step("swap", "db-0-i1"), {"operation": {"counterpart": "db-0"}}]), "deny", {"primary.stays"}) }
}

test_a_replica_on_its_way_stops_the_others if {
	every pod in ["db-0", "db-1"] { testing.expect(on("on_its_way", [step("disruption", pod)]), "defer", {"caught_up.lagging"}) }
}

test_while_the_primary_is_down_only_it_is_repaired if {
	testing.expect(on("primary_down", [step("deployment", "db-0"), {"pods": {"db-0": {"stopped": true}}}]), "approve", set())
	testing.expect(on("primary_down", [step("deployment", "db-0")]), "defer", {"guard.data_unknown"})
	testing.expect(on("primary_down", [step("scale-out", "db-3")]), "approve", set())
	"leader.none" in on("primary_down", [step("disruption", "db-1")]).codes
	"primary.absent" in on("primary_down", [step("scale-in", "db-2")]).codes
}

test_nothing_goes_beside_a_second_cluster if {
	every pod in ["db-0", "db-1", "db-3"] { "primary.several" in on("two_clusters", [step("disruption", pod)]).codes }
}

test_writes_keep_the_replica_that_they_need if {
	testing.expect(on("synchronous", [step("scale-in", "db-2")]), "approve", set())
	only := {"raw": {"redis-replication": {"acknowledging": ["db-2"]}}}
	testing.expect(on("synchronous", [step("scale-in", "db-2"), only]), "deny", {"primary.needs_replica"})
}

test_nothing_goes_while_a_replica_without_a_pod_is_down if {
	testing.expect(on("steady", [step("disruption", "db-1"), {"members": {"far": {"healthy": false, "caught_up": false}}}]), "defer", {"caught_up.lagging"})
}

volatile := {"raw": {"redis-replication": {"volatile": true}}}

dead := {"pods": {"db-0": {"ready": false, "available": false}}, "members": {"db-0": {"healthy": false}}}

not_on_disk := {"redis_replication.not_on_disk"}

test_a_primary_that_writes_nothing_to_disk_stays if {
	testing.expect(on("volatile", [step("disruption", "db-0")]), "deny", not_on_disk)
	testing.expect(on("volatile", [step("disruption", "db-1")]), "approve", set())
	testing.expect(on("single", [step("disruption", "db-0"), volatile]), "approve", set()) # no copy would be wiped
	testing.expect(on("volatile", [step("scale-out", "db-0")]), "approve", set())
}

test_it_does_not_return_empty_to_its_replicas if {
	testing.expect(on("volatile", [step("deployment", "db-0"), dead]), "deny", not_on_disk)
	testing.expect(on("single", [step("deployment", "db-0"), volatile, dead]), "approve", set())
}

test_a_stop_that_would_cost_the_data_does_not_begin if {
	testing.expect(on("volatile", [step("scale-in", "db-1"), {"sets": {"db": {"replicas": 0, "max_unavailable": 1}}}]), "deny", not_on_disk)
}

test_a_cache_may_lose_its_data if {
	options := object.union(data.apps.redis_replication.config.checks, {"own": {"cache": true}})
	testing.expect(on("volatile", [step("disruption", "db-0"), {"options": options}]), "approve", set())
}

full_disk := {"members": {"db-0": {"disk_error": "its last snapshot has failed"}}}

unready := {"pods": {"db-0": {"ready": false, "available": false}}}

# Its replicas have all keys, and would copy its old snapshot.
test_a_primary_with_a_full_disk_keeps_running if {
	every type in ["deployment", "disruption"] {
		testing.expect(on("steady", [step(type, "db-0"), full_disk]), "defer", {"guard.disk_fails"})
		testing.expect(on("steady", [step(type, "db-0"), full_disk, unready]), "defer", {"guard.disk_fails"})
		testing.expect(on("single", [step(type, "db-0"), full_disk]), "defer", {"guard.disk_fails"})
	}
}

test_a_replica_with_a_full_disk_copies_the_primary_again if {
	testing.expect(on("steady", [step("deployment", "db-1"), {"members": {"db-1": {"disk_error": "full"}}}]), "approve", set())
}

without_pvcs := {"pods": {pod: {"ephemeral": true} | some pod in ["db-0", "db-1", "db-2"]}}

test_an_append_only_file_in_an_empty_dir_is_not_on_disk if {
	testing.expect(on("steady", [step("deployment", "db-0"), without_pvcs]), "deny", not_on_disk)
	testing.expect(on("steady", [step("deployment", "db-1"), without_pvcs]), "approve", set())
	never_started := {"pods": {"db-0": {"phase": "Pending"}}}
	testing.expect(on("primary_down", [step("deployment", "db-0"), without_pvcs, never_started]), "approve", set())
}

test_the_team_may_accept_the_loss if {
	options := object.union(data.apps.redis_replication.config.checks, {"guard": {"accept_data_loss": true}})
	every risk in [full_disk, without_pvcs] { testing.expect(on("steady", [step("deployment", "db-0"), risk, {"options": options}]), "approve", set()) }
}

test_an_unready_single_cache_that_kubernetes_leaves_running_is_told_why if {
	unprompted := {"operation": {"kubernetes_would_wait": true}, "members": {"db-0": {"persists": false}}}
	testing.expect(on("single", [step("deployment", "db-0"), volatile, unready, unprompted]), "deny", {"guard.not_on_disk"})
}

of_operator := {"pods": {"db-0": {"groups": {"operator_role": "dragonfly/master"}}}}

behind := {"members": {"db-1": {"caught_up": false}, "db-2": {"caught_up": false}}}

test_dragonflys_primary_is_drained_once_its_replicas_have_caught_up if {
	drain := [step("disruption", "db-0"), without_pvcs, of_operator]
	testing.expect(on("steady", drain), "approve", set())
	notes("steady", drain) == set()
	testing.expect(on("steady", array.concat(drain, [{"members": {"db-2": {"caught_up": false}}}])), "defer", {"caught_up.lagging"})
	"redis_replication.not_on_disk" in on("steady", array.concat(drain, [behind])).codes
}

test_dragonflys_primary_needs_no_successor_for_data_that_stays_or_may_go if {
	options := object.union(data.apps.redis_replication.config.checks, {"guard": {"accept_data_loss": true}})
	not "redis_replication.not_on_disk" in on("steady", [step("disruption", "db-0"), without_pvcs, of_operator, behind, {"options": options}]).codes
	not "redis_replication.not_on_disk" in on("steady", [step("disruption", "db-0"), of_operator, behind]).codes
}

test_only_dragonflys_operator_fails_over_and_only_in_a_drain if {
	other := {"pods": {"db-0": {"groups": {"operator_role": "shop/master"}}}}
	testing.expect(on("steady", [step("disruption", "db-0"), without_pvcs, other]), "deny", not_on_disk)
	testing.expect(on("steady", [step("deployment", "db-0"), without_pvcs, of_operator]), "deny", not_on_disk)
	"primary.writes_pause" in notes("single", [step("disruption", "db-0"), of_operator])
}

test_a_primary_without_persistence_is_also_told_that_it_cannot_leave if {
	testing.expect(on("volatile", [step("scale-in", "db-0")]), "deny", not_on_disk | {"primary.stays"})
}

scaled_to_zero := {"sets": {"db": {"replicas": 0, "max_unavailable": 1}}}

test_a_replica_without_a_pvc_is_not_stopped_while_its_primary_is_down if {
	testing.expect(on("primary_down", [step("scale-in", "db-2"), scaled_to_zero, {"pods": {"db-2": {"ephemeral": true}}}]), "deny", {"guard.not_on_disk"})
}

# The second pod has not been created yet, so the first one does not count as the only pod.
first_of_two := {"sets": {"db": {"replicas": 2, "max_unavailable": 1}}, "members": {"db-0": {"persists": false}}}

test_a_primary_without_replicas_goes_once_it_has_lost_its_data if {
	crashed := {"pods": {"db-0": {"stopped": true}}}
	testing.expect(on("single", [step("deployment", "db-0"), volatile, first_of_two]), "deny", not_on_disk)
	testing.expect(on("single", [step("deployment", "db-0"), volatile, first_of_two, dead, crashed]), "approve", set())
}

test_a_primary_that_hangs_may_still_have_its_data if {
	testing.expect(on("single", [step("deployment", "db-0"), volatile, first_of_two, dead]), "deny", {"guard.not_on_disk"})
}

test_an_override_of_the_bundles_own_codes_does_not_give_up_the_data if {
	overridden := {"disabled": {"redis_replication": {}}}
	testing.expect(on("steady", [step("disruption", "db-0"), without_pvcs, overridden]), "deny", {"guard.not_on_disk"})
}

test_one_replica_is_enough_for_dragonflys_operator if {
	replica := {
		"pods": {pod: {"ephemeral": true} | some pod in ["db-0", "db-1"]},
		"members": {"db-1": {"voter": false}},
		"shards": {"data": {"replicas": ["db-0", "db-1"], "in_sync": ["db-0", "db-1"]}},
	}
	testing.expect(on("single", [step("disruption", "db-0"), replica, of_operator]), "approve", set())
}

test_a_replica_is_not_told_to_wait_for_a_successor if {
	codes := on("primary_down", [step("disruption", "db-1"), without_pvcs]).codes
	"guard.not_on_disk" in codes
	not "redis_replication.not_on_disk" in codes
}

test_dragonflys_primary_with_a_full_disk_is_not_said_to_lack_a_pvc if {
	testing.expect(on("steady", [step("disruption", "db-0"), of_operator, full_disk, behind]), "defer", {"caught_up.lagging", "guard.disk_fails"})
}

dragonfly_drain(spec) := world_of("steady", [step("disruption", "db-0"), without_pvcs, of_operator, spec])

test_dragonflys_primary_is_not_drained_on_an_incomplete_question if {
	every path in ["input/options/operations", "input/operation/leaves"] {
		testing.expect(judge(json.remove(dragonfly_drain({}), [path])), "defer", {"policy.no_approval"})
	}
}

test_dragonflys_primary_has_no_approval_while_a_check_defers if {
	lagging := dragonfly_drain({"members": {"db-2": {"caught_up": false}}})
	not policy.approve with input as lagging.input with data.facts as lagging.facts
}

test_a_primary_that_no_operator_replaces_has_no_approval if {
	drain := world_of("steady", [step("disruption", "db-0"), without_pvcs])
	not policy.approve with input as drain.input with data.facts as drain.facts
}

test_dragonflys_primary_keeps_the_other_notes if {
	overridden := {"members": {"db-2": {"caught_up": false}}, "disabled": {"caught_up": {}}}
	notes("steady", [step("disruption", "db-0"), without_pvcs, of_operator, overridden]) == {"caught_up.lagging"}
}

# Replicas with another password count as observers that have caught up.
test_a_locked_out_replica_is_no_successor_for_dragonflys_primary if {
	locked_out := {"members": {pod: {"role": "observer"} | some pod in ["db-1", "db-2"]}}
	testing.expect(judge(dragonfly_drain(locked_out)), "defer", not_on_disk)
}
