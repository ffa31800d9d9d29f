package apps.redis_cluster_test

import data.acm
import data.acm.testing
import data.apps.redis_cluster as policy

# In the recorded facts 0, 1 and 2 were the first masters, followed by 4, 5 and 3.
name(i) := sprintf("redis-cluster-%d", [i])

judge(w) := d if {
	d := testing.decide(testing.outputs(policy.deny, policy.defer, {x | x := policy.approve})) with input as w.input with data.facts as w.facts
}

# What the policy says on facts of six real servers. `go test ./acm/internal/systems/redis -record` writes them, and
# cluster_test.go in that package describes the cases.
on(found, spec) := judge(world_of(found, spec))

world_of(found, spec) := testing.world(object.union_n([
	{"application": "redis-cluster"},
	testing.recorded(data.apps.redis_cluster_test.recorded[found]),
	spec,
]))

deploy(i) := {"operation": {"type": "deployment", "pod": name(i)}}

scale_in(i) := {"operation": {"type": "scale-in", "pod": name(i)}}

# Pods with an agent beside their server.
with_agent := {"pods": {name(i): {"groups": {"agent": "redis-cluster"}} | some i in numbers.range(0, 5)}}

needs(d) := {r.need | some r in d.reasons}

messages(d) := {r.message | some r in d.reasons}

down(i) := {"pods": {name(i): {"ready": false, "available": false}}, "members": {name(i): {"healthy": false, "caught_up": false}}}

# A seventh node, the second replica of the first shard.
seventh := {
	"pods": {name(6): {"groups": {"agent": "redis-cluster"}}},
	"members": {name(6): {"voter": false}},
	"shards": {"0-5460": {"leader": name(0), "replicas": [name(0), name(4), name(6)], "in_sync": [name(0), name(4), name(6)], "min_in_sync": 1}},
}

test_options if acm.option_errors(data.apps.redis_cluster.config) == set()

test_never_approves_blind if {
	worlds := testing.blind("redis_cluster")
	count(worlds) == 48
	every w in worlds { judge(w).verdict != "approve" }
}

# One step at a time, each master after its replicas

test_a_steady_cluster_may_be_changed if {
	every i in [3, 4, 5] { testing.expect(on("steady", deploy(i)), "approve", set()) }
	testing.expect(on("steady", {"operation": {"type": "disruption", "pod": name(4)}}), "approve", set())
	testing.expect(on("steady", {"operation": {"type": "swap", "stage": "remove", "pod": name(4)}}), "approve", set())
	testing.expect(on("steady", {"operation": {"type": "scale-out", "pod": name(6)}}), "approve", set())
}

test_the_second_step_waits if {
	other := on("steady", object.union(deploy(5), {"in_flight": {name(4): {"type": "deployment"}}}))
	testing.expect(other, "defer", {"budget.application"})
	same := on("steady", object.union(deploy(0), {"in_flight": {name(4): {"type": "deployment"}}}))
	testing.expect(same, "defer", {"budget.application", "budget.shard", "shards.last_copy", "shards.leader_last"})
}

test_trouble_elsewhere_holds_up_pods_that_are_up if {
	moving := {"raw": {"redis-cluster": {"moving": [name(0)]}}}
	testing.expect(on("steady", object.union(deploy(4), moving)), "defer", {"redis_cluster.slots_move"})
	down := {"pods": {name(4): {"ready": false, "available": false}}, "members": {name(4): {"healthy": false}}}
	not "redis_cluster.slots_move" in on("steady", object.union_n([deploy(4), moving, down])).codes
	testing.expect(on("steady", object.union(deploy(4), {"raw": {"redis-cluster": {"not_ok": [name(4)]}}})), "approve", set())
}

test_c_a_master_goes_after_its_own_replicas if {
	testing.expect(on("steady", object.union(deploy(0), {"waiting": [name(4)]})), "defer", {"shards.leader_last"})
	testing.expect(on("steady", object.union(deploy(0), {"waiting": [name(1), name(5)]})), "approve", set())
	testing.expect(on("steady", object.union(deploy(4), {"waiting": [name(0)]})), "approve", set())
}

test_a_master_hands_over_before_it_is_stopped if {
	every type in ["deployment", "disruption", "swap"] {
		op := {"type": type, "pod": name(0), "stage": "remove"}
		d := on("steady", object.union(with_agent, {"operation": op}))
		testing.expect(d, "defer", {"shards.transfer_first"})
		needs(d) == {{"action": "leader.transfer", "subject": name(0)}}
		testing.expect(on("steady", {"operation": op}), "approve", set())
	}
	testing.expect(on("steady", object.union(with_agent, deploy(4))), "approve", set())
}

# It would be back, empty, before the others have missed it, and its replica would copy that.
test_a_master_that_would_come_back_empty_hands_over_first if {
	volatile := {"raw": {"redis-cluster": {"volatile": [name(0)]}}}
	testing.expect(on("steady", object.union(deploy(0), volatile)), "defer", {"shards.transfer_first"})
	testing.expect(on("steady", object.union(deploy(4), volatile)), "approve", set())
}

test_no_master_is_moved_for_a_step_that_must_wait_anyway if {
	d := on("steady", object.union(with_agent, object.union(deploy(0), {"in_flight": {name(5): {"type": "deployment"}}})))
	testing.expect(d, "defer", {"budget.application"})
	needs(d) == set()
}

# Nothing while the cluster is not whole

test_a_nothing_goes_while_a_replica_takes_over if {
	every i in [0, 2, 3, 4] { "redis_cluster.failover" in on("master_gone", deploy(i)).codes }
	"shards.last_copy" in on("taken_over", deploy(5)).codes
	testing.expect(on("taken_over", deploy(1)), "approve", set())
}

test_slots_that_move_stop_everything if {
	d := on("slots_move", deploy(5))
	testing.expect(d, "defer", {"redis_cluster.slots_move"})
	some text in messages(d)
	startswith(text, "slots are migrating on redis-cluster-0, redis-cluster-1;")
	testing.expect(on("slots_move", {"operation": {"type": "scale-out", "pod": name(6)}}), "defer", {"redis_cluster.slots_move"})
}

test_a_replica_in_full_copy_stops_the_others if {
	testing.expect(on("full_copy", deploy(5)), "defer", {"caught_up.lagging"})
	testing.expect(on("full_copy", deploy(2)), "defer", {"caught_up.lagging", "shards.last_copy"})
	testing.expect(on("full_copy", deploy(3)), "defer", {"caught_up.catching_up", "shards.catching_up"})
}

test_an_old_master_that_does_not_know_stops_the_others if {
	testing.expect(on("old_master_back", deploy(5)), "defer", {"caught_up.lagging"})
	"shards.last_copy" in on("old_master_back", deploy(4)).codes
}

test_without_most_masters_only_what_is_down_is_mended if {
	every i in [0, 1, 2, 3] {
		{"redis_cluster.not_ok", "redis_cluster.failover"} - on("masters_lost", deploy(i)).codes == set()
	}
	testing.expect(on("masters_lost", object.union(deploy(5), {"pods": {name(5): {"stopped": true}}})), "approve", set())
}

test_a_node_that_is_not_ok_stops_all_but_itself if {
	testing.expect(on("one_removed", deploy(4)), "defer", {"budget.application", "redis_cluster.not_ok"})
	testing.expect(on("one_removed", {"operation": {"type": "scale-out", "pod": name(6)}}), "defer", {"redis_cluster.not_ok"})
	testing.expect(on("one_removed", {"operation": {"type": "scale-out", "pod": name(6), "cause": "restore"}}), "approve", set())
	testing.expect(on("one_removed", deploy(3)), "approve", set())
}

# The only copy

test_the_only_copy_stays if {
	alone := {"shards": {"0-5460": {"leader": name(0), "replicas": [name(0)], "in_sync": [name(0)]}}}
	d := on("steady", object.union(deploy(0), alone))
	testing.expect(d, "defer", {"redis_cluster.only_copy"})
	{r.setting | some r in d.reasons} == {{"own": {"copies": 1}}}
	testing.expect(on("steady", object.union_n([deploy(0), alone, with_agent])), "defer", {"redis_cluster.only_copy"})
	down := object.union(alone, {"pods": {name(0): {"ready": false, "available": false}}})
	not "redis_cluster.only_copy" in on("steady", object.union(deploy(0), down)).codes
	gone := {"operation": {"type": "swap", "stage": "remove", "pod": name(0)}}
	"redis_cluster.only_copy" in on("steady", object.union(gone, down)).codes
	w := world_of("steady", object.union(deploy(0), alone))
	unreplicated := object.union(w, {"input": {"options": {"own": {"copies": 1}}}})
	testing.expect(judge(unreplicated), "approve", set())
}

# Nodes that go for good

test_a_node_goes_for_good_where_there_are_copies_to_spare if {
	d := on("steady", scale_in(5))
	testing.expect(d, "defer", {"redis_cluster.still_needed"})
	needs(d) == {{"action": "shards.drain", "subject": name(5)}}
	spare := on("steady", object.union(seventh, scale_in(6)))
	testing.expect(spare, "defer", {"redis_cluster.still_member"})
	needs(spare) == {{"action": "member.remove", "subject": name(6)}}
	later := on("steady", object.union_n([seventh, scale_in(6), {"in_flight": {name(5): {"type": "deployment"}}}]))
	testing.expect(later, "defer", {"budget.application"})
}

test_nor_does_a_node_that_is_down_go_where_its_copy_is_needed if {
	testing.expect(on("steady", object.union(down(5), scale_in(5))), "defer", {"redis_cluster.still_needed"})
	testing.expect(on("steady", object.union(down(5), deploy(5))), "approve", set())
	testing.expect(on("steady", object.union_n([seventh, down(6), scale_in(6)])), "approve", set())
}

# Three masters, of which the first has the emptied master 3 as its only replica.
shrinking(operation) := {
	"application": "redis-cluster",
	"operation": operation,
	"pods": {name(i): {} | some i in numbers.range(0, 3)},
	"members": {name(i): {"healthy": true, "caught_up": true, "persists": true} | some i in numbers.range(0, 3)},
	"shards": {
		"0-5460": {"leader": name(0), "replicas": [name(0), name(3)], "in_sync": [name(0), name(3)], "min_in_sync": 1},
		"5461-10922": {"leader": name(1), "replicas": [name(1)], "in_sync": [name(1)], "min_in_sync": 1},
		"10923-16383": {"leader": name(2), "replicas": [name(2)], "in_sync": [name(2)], "min_in_sync": 1},
	},
	"raw": {"redis-cluster": {"not_ok": [], "moving": []}},
}

wanting(replicas, spec) := judge(object.union(testing.world(spec), {"input": {"application": {"sets": {"redis-cluster": {"replicas": replicas}}}}}))

test_an_emptied_master_leaves_a_cluster_without_replicas if {
	leaves := shrinking(scale_in(3).operation)
	testing.expect(wanting(3, leaves), "defer", {"redis_cluster.still_member"})
	testing.expect(wanting(4, leaves), "defer", {"redis_cluster.still_needed"})
	testing.expect(wanting(3, object.union(leaves, {"options": {"own": {"copies": 2}}})), "defer", {"redis_cluster.still_needed"})
	testing.expect(wanting(3, object.union_n([testing.recorded(data.apps.redis_cluster_test.recorded.steady), {"application": "redis-cluster"}, scale_in(5)])), "defer", {"redis_cluster.still_needed"})
	drain := shrinking({"type": "disruption", "pod": name(1)})
	wanting(3, drain).verdict == "approve"
	testing.expect(wanting(4, drain), "defer", {"redis_cluster.only_copy"})
}

test_a_master_that_is_scaled_in_is_only_told_to_move_its_slots if {
	testing.expect(judge(three_masters(scale_in(2))), "defer", {"redis_cluster.still_needed"})
}

test_a_master_becomes_a_replica_before_it_goes_for_good if {
	led := object.union(seventh, {"shards": {"0-5460": {"leader": name(6)}}})
	d := on("steady", object.union(led, scale_in(6)))
	testing.expect(d, "defer", {"shards.transfer_first"})
	needs(d) == {{"action": "leader.transfer", "subject": name(6)}}
}

test_a_node_that_all_have_forgotten_may_go if {
	testing.expect(on("one_removed", scale_in(3)), "approve", set())
	testing.expect(on("one_removed", {"operation": {"type": "scale-in", "stage": "release", "pod": name(3)}}), "approve", set())
	still := on("steady", {"operation": {"type": "scale-in", "stage": "release", "pod": name(3)}})
	testing.expect(still, "defer", {"drained.not_empty"})
	testing.expect(on("steady", object.union(scale_in(6), {"pods": {name(6): {}}})), "approve", set())
}

test_claims_stay_while_some_slots_have_too_few_copies if {
	release := {"operation": {"type": "swap", "stage": "release", "pod": "redis-cluster-4-i0", "counterpart": name(4)}}
	testing.expect(on("steady", release), "approve", set())
	alone := {"raw": {"redis-cluster": {"copies": {"0-5460": 1}}}}
	testing.expect(on("steady", object.union(release, alone)), "defer", {"redis_cluster.copies_missing"})
	testing.expect(on("steady", object.union(alone, {"operation": {"type": "swap", "stage": "remove", "pod": name(4)}})), "approve", set())
	w := world_of("steady", object.union(release, alone))
	testing.expect(judge(object.union(w, {"input": {"options": {"own": {"copies": 1}}}})), "approve", set())
}

# The first pods

test_the_first_nodes_are_told_that_the_application_begins if {
	first := {"application": "redis-cluster", "bootstrapping": true, "operation": {"type": "scale-out", "pod": name(1)}, "waiting": [name(0)]}
	w := testing.world(first)
	testing.expect(judge(w), "approve", set())
	told := policy.parameters with input as w.input with data.facts as w.facts
	told == {"redis-cluster-begins": "true"}
	later := testing.world(object.union(first, {"bootstrapping": false}))
	nothing := policy.parameters with input as later.input with data.facts as later.facts
	nothing == {}
}

test_the_first_nodes_do_not_wait_until_the_others_take_requests if testing.expect(
	judge(testing.world({
		"application": "redis-cluster", "bootstrapping": true,
		"operation": {"type": "scale-out", "pod": name(1)}, "in_flight": {name(0): {"type": "scale-out"}},
		"raw": {"redis-cluster": {"not_ok": [name(0)], "moving": []}},
	})),
	"approve", set(),
)

test_notes_of_the_library_are_passed_on if {
	w := world_of("steady", object.union(deploy(5), {"in_flight": {name(4): {"type": "deployment"}}, "disabled": {"budget": {}}}))
	said := policy.warn with input as w.input with data.facts as w.facts
	{r.code | some r in said} == {"budget.application"}
}

test_an_old_node_comes_back_only_where_agents_reset_who_leaves if {
	back := {"operation": {"type": "scale-out", "pod": name(6), "old_claims": [{"name": "data-6", "age_seconds": 864000}]}}
	testing.expect(on("steady", back), "deny", {"old_claims.outdated"})
	testing.expect(on("steady", object.union(back, with_agent)), "approve", set())
}

test_a_master_waits_if_no_replica_would_take_over if {
	barred := {"raw": {"redis-cluster": {"irreplaceable": [name(0)]}}}
	testing.expect(on("steady", object.union(deploy(0), barred)), "defer", {"redis_cluster.no_candidate"})
	testing.expect(on("steady", object.union_n([deploy(0), barred, with_agent])), "defer", {"shards.transfer_first"})
	testing.expect(on("steady", object.union(deploy(1), barred)), "approve", set())
	not "redis_cluster.no_candidate" in on("steady", object.union_n([deploy(0), barred, down(0)])).codes
}

test_a_stopped_node_of_a_second_cluster_is_not_scaled_in if {
	stranger := object.union(down(6), {"pods": {name(6): {"stopped": true}}, "members": {name(6): {"unknown": {"shards": "it was last seen in another cluster"}}}})
	testing.expect(on("steady", object.union(down(6), scale_in(6))), "approve", set())
	testing.expect(on("steady", object.union(stranger, scale_in(6))), "defer", {"shards.unknown"})
	testing.expect(on("steady", object.union(stranger, deploy(6))), "approve", set())
}

test_a_master_with_a_full_disk_hands_over_first if {
	full := {"members": {name(0): {"disk_error": "its last snapshot has failed"}}}
	testing.expect(on("steady", object.union(deploy(0), full)), "defer", {"guard.disk_fails", "shards.transfer_first"})
}

full_replica := {"members": {name(4): {"disk_error": "no space"}}}

test_a_master_waits_while_its_only_replica_has_a_full_disk if {
	d := on("steady", object.union_n([deploy(0), with_agent, full_replica]))
	testing.expect(d, "defer", {"redis_cluster.no_candidate"})
	needs(d) == set()
	messages(d) == {"the disk of redis-cluster-4 is full or fails (no space), so it must not take over; free or enlarge its volume"}
	testing.expect(on("steady", object.union(deploy(4), full_replica)), "approve", set())
	not "redis_cluster.no_candidate" in {r.code | some r in on("steady", object.union(deploy(1), full_replica)).reasons}
}

test_a_master_hands_over_to_the_replica_whose_disk_works if {
	d := on("steady", object.union_n([deploy(0), with_agent, seventh, full_replica]))
	testing.expect(d, "defer", {"shards.transfer_first"})
}

test_a_master_without_a_handover_waits_for_every_replica_with_a_full_disk if {
	d := on("steady", object.union_n([deploy(0), seventh, full_replica]))
	testing.expect(d, "defer", {"redis_cluster.no_candidate"})
}

test_a_rebuilt_node_that_has_not_rejoined_keeps_its_old_volumes if {
	release := {"operation": {"type": "swap", "cause": "rebuild", "stage": "release", "pod": name(3)}}
	wanted := "redis-cluster-3 has not rejoined as a replica, so its old volumes stay; run CLUSTER MEET and CLUSTER REPLICATE on it"
	wanted in messages(on("one_removed", release))
	not wanted in messages(on("steady", release))
}

without_pvcs := {"pods": {name(i): {"ephemeral": true} | some i in numbers.range(0, 5)}}

test_a_master_without_a_pvc_hands_over_first if {
	testing.expect(on("steady", object.union(deploy(0), without_pvcs)), "defer", {"shards.transfer_first"})
	testing.expect(on("steady", object.union(deploy(4), without_pvcs)), "approve", set())
}

test_the_reason_stays_where_no_handover_ends_it if {
	"guard.not_on_disk" in on("steady", object.union_n([deploy(0), without_pvcs, down(0)])).codes
	"guard.not_on_disk" in on("steady", object.union_n([deploy(4), without_pvcs, down(0)])).codes
	alone := {"shards": {"0-5460": {"replicas": [name(0)], "in_sync": [name(0)]}}}
	"guard.not_on_disk" in on("steady", object.union_n([deploy(0), without_pvcs, alone])).codes
}

test_old_claims_are_released_while_slots_move if {
	release := {"operation": {"type": "swap", "stage": "release", "pod": "redis-cluster-4-i0", "counterpart": name(4)}}
	testing.expect(on("slots_move", release), "approve", set())
}

# Three masters without replicas

three_masters(more) := testing.world(object.union_n([
	{
		"application": "redis-cluster",
		"pods": {name(i): {} | some i in [0, 1, 2]},
		"members": {name(i): {"role": "leader", "voter": true, "healthy": true, "caught_up": true, "persists": true} | some i in [0, 1, 2]},
		"shards": {sprintf("%d", [i]): {"leader": name(i), "replicas": [name(i)], "in_sync": [name(i)], "min_in_sync": 1} | some i in [0, 1, 2]},
		"raw": {"redis-cluster": {"not_ok": [], "moving": [], "volatile": []}},
	},
	deploy(0),
	more,
]))

set_to(w, options) := object.union(w, {"input": {"options": options}})

test_masters_without_replicas_restart_one_at_a_time if {
	every more in [{}, {"pods": {name(0): {"groups": {"agent": "redis-cluster"}}}}, {"operation": {"type": "disruption"}}] {
		testing.expect(judge(three_masters(more)), "approve", set())
		testing.expect(judge(set_to(three_masters(more), {"own": {"copies": 1}})), "approve", set())
	}
	w := three_masters({})
	said := policy.warn with input as w.input with data.facts as w.facts
	{r.code | some r in said} == {"redis_cluster.only_copy"}
	every more in [down(1), {"in_flight": {name(1): {"type": "deployment"}}}, {"pods": {name(0): {"ephemeral": true}}}, {"operation": {"type": "swap", "stage": "remove"}}] {
		"redis_cluster.only_copy" in judge(three_masters(more)).codes
	}
	testing.expect(judge(three_masters({"members": {name(0): {"disk_error": "no space"}}})), "defer", {"guard.disk_fails"})
}

test_a_team_keeps_its_hold_of_masters_without_replicas if {
	every options in [{"restart": {"outage": "never"}}, {"restart": {"outage": "only_pod"}}, {"own": {"copies": 2}}, {"own": {"copies": 3}}] {
		testing.expect(judge(set_to(three_masters({}), options)), "defer", {"redis_cluster.only_copy"})
	}
}

test_a_cache_without_replicas_restarts_once_its_loss_is_accepted if {
	cache := three_masters({"members": {name(0): {"persists": false}}, "raw": {"redis-cluster": {"volatile": [name(0)]}}})
	d := judge(cache)
	testing.expect(d, "defer", {"guard.not_on_disk"})
	every r in d.reasons {
		r.ends == "decision"
		contains(r.message, "turn its persistence on")
	}
	testing.expect(judge(set_to(cache, {"guard": {"accept_data_loss": true}})), "approve", set())
}
