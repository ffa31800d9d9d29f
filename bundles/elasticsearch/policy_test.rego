package apps.elasticsearch_test

import data.acm
import data.acm.testing
import data.apps.elasticsearch as policy

judge(w) := d if {
	d := testing.decide(testing.outputs(policy.deny, policy.defer, {x | x := policy.approve})) with input as w.input with data.facts as w.facts
}

# What the policy says on facts of a fake server. `go test ./acm/internal/systems/elasticsearch -record` writes them.
#   yellow_recovering: es-3 receives a copy.
#   yellow_for_good: no node takes the copy.
#   red: es-2 had the only copy and is down.
#   moving_to_es3: es-3 is excluded, and a copy moves to it.
#   voter_gone: es-2 votes, is down and has no pod.
#   voting_exclusion: es-2 is excluded from voting, so es-0 alone votes.
#   two_clusters: es-3 is of another cluster.
#   no_master: es-1 and es-2 are down.
on(name, spec) := judge(world_of(name, spec))

world_of(name, spec) := testing.world(object.union_n([
	{"application": "es", "policy": "elasticsearch"},
	testing.recorded(recorded),
	{"election": {"since": recorded.now - 3600}},
	spec,
])) if {
	recorded := data.apps.elasticsearch_test.recorded[name]
}

deploy(pod) := {"operation": {"type": "deployment", "pod": pod}}

scale_in(pod) := {"operation": {"type": "scale-in", "pod": pod}}

notes(name, spec) := {r.code | some r in said} if {
	w := world_of(name, spec)
	said := policy.warn with input as w.input with data.facts as w.facts
}

test_options if acm.option_errors(data.apps.elasticsearch.config) == set()

test_never_approves_blind if {
	worlds := testing.blind("elasticsearch")
	count(worlds) == 48
	every w in worlds { judge(w).verdict != "approve" }
}

test_a_green_cluster_may_be_changed if {
	every pod in ["es-0", "es-1", "es-2", "es-3"] { testing.expect(on("green", deploy(pod)), "approve", set()) }
	testing.expect(on("green", {"operation": {"type": "scale-out", "pod": "es-4"}}), "approve", set())
	testing.expect(on("green", {"operation": {"type": "disruption", "pod": "es-1"}}), "approve", set())
}

# Yellow and red

test_yellow_waits_for_copies_that_are_made if {
	d := on("yellow_recovering", deploy("es-0"))
	testing.expect(d, "defer", {"elasticsearch.recovering"})
	{r.message | some r in d.reasons} == {"shard copies that are initializing, or whose allocation is delayed: 1"}
}

test_the_last_copy_never_goes if {
	testing.expect(on("yellow_recovering", deploy("es-2")), "defer", {"elasticsearch.recovering", "shards.last_copy"})
	testing.expect(on("yellow_for_good", deploy("es-2")), "defer", {"budget.shard", "shards.last_copy"})
}

test_yellow_for_good_does_not_stop_an_upgrade if testing.expect(on("yellow_for_good", deploy("es-1")), "approve", set())

test_red_lets_only_what_is_down_go if {
	"elasticsearch.red" in on("red", deploy("es-0")).codes
	testing.expect(on("red", deploy("es-2")), "approve", set())
}

test_unknown_health_is_red if testing.expect(on("green", object.union(deploy("es-0"), {"raw": {"elasticsearch": {"health": {"status": "unknown"}}}})), "defer", {"elasticsearch.red"})

lost(pod) := {"pods": {pod: {"ready": false, "available": false}}}

test_whoever_is_down_waits_for_no_copies if testing.expect(on("yellow_recovering", object.union(deploy("es-1"), lost("es-1"))), "approve", set())

# Rebuilds

rebuild(pod, stage) := {"operation": {"type": "swap", "stage": stage, "cause": "rebuild", "pod": pod}}

with_raw(spec, raw) := object.union(spec, {"raw": {"elasticsearch": raw}})

test_a_node_that_returns_empty_keeps_its_old_volumes_while_copies_are_missing if {
	release := object.union(rebuild("es-3", "release"), {"operation": {"counterpart": "es-3"}})
	testing.expect(on("yellow_for_good", release), "defer", {"elasticsearch.recovering"})
	testing.expect(on("green", release), "approve", set())
	testing.expect(on("green", with_raw(release, {"missing_copies": {"es-1": 1}})), "approve", set())
	testing.expect(on("green", with_raw(deploy("es-1"), {"missing_copies": {"es-1": 1}})), "approve", set())
}

test_a_rebuilt_node_does_not_wait_for_copies_that_cannot_move if {
	pair := {"shards": {"pair[0]": {"leader": "es-1", "replicas": ["es-1", "es-3"], "in_sync": ["es-1", "es-3"], "min_in_sync": 1}}}
	step := object.union(rebuild("es-3", "remove"), pair)
	testing.expect(on("green", step), "defer", {"elasticsearch.not_excluded"})
	testing.expect(on("green", with_raw(step, {"excluded": ["es-3"]})), "approve", set())
	moving := with_raw(step, {"excluded": ["es-3"], "health": {"relocating_shards": 1}})
	testing.expect(on("green", moving), "defer", {"elasticsearch.recovering"})
	"drained.not_empty" in on("green", with_raw(object.union(scale_in("es-3"), pair), {"excluded": ["es-3"]})).codes
}

test_a_canceled_rebuild_waits_only_for_the_recoveries_of_other_nodes if {
	back := {"type": "disruption", "rollback": true}
	testing.expect(on("yellow_recovering", {"operation": object.union(back, {"pod": "es-3"})}), "approve", set())
	"elasticsearch.recovering" in on("yellow_recovering", {"operation": object.union(back, {"pod": "es-0"})}).codes
	"elasticsearch.recovering" in on("yellow_recovering", deploy("es-3")).codes
}

test_a_rebuilt_node_gives_its_only_copies_away if {
	single := {"shards": {"single[0]": {"leader": "es-3", "replicas": ["es-3"], "in_sync": ["es-3"], "min_in_sync": 1}}}
	step := with_raw(object.union(rebuild("es-3", "remove"), single), {"excluded": ["es-3"]})
	"shards.only_copy" in on("green", step).codes
}

# Which node goes first

test_the_master_goes_last if testing.expect(on("green", object.union(deploy("es-0"), {"waiting": ["es-1"]})), "defer", {"leader.last"})

test_without_a_master_only_the_dead_may_go if {
	patient := {"election": {"in_progress": false, "since": data.apps.elasticsearch_test.recorded.no_master.now - 61}}
	testing.expect(on("no_master", object.union(deploy("es-1"), patient)), "approve", set())
	on("no_master", object.union(deploy("es-0"), patient)).verdict == "defer"
	on("no_master", object.union(deploy("es-3"), patient)).verdict == "defer"
}

test_nodes_that_may_become_master_go_one_at_a_time if {
	wide := {
		"in_flight": {"es-2": {"type": "deployment"}},
		"options": object.union(
			testing.options_for("elasticsearch", {"application": "es", "namespace": "default", "set": "es", "type": "deployment", "stage": "remove", "pod": "es-1"}),
			{"budget": {"application": {"max_unavailable": 2}}, "quorum": {"spare": 0}},
		),
	}
	"elasticsearch.one_master" in on("green", object.union(deploy("es-1"), wide)).codes
	not "elasticsearch.one_master" in on("green", object.union(deploy("es-3"), wide)).codes
}

# Nine master-eligible nodes in three zones. es-1, es-4 and es-7 are in zone b.
waits_for_other_master(changes) if {
	names := {i: sprintf("es-%d", [i]) | some i in numbers.range(0, 8)}
	zones := ["a", "b", "c"]
	nine := {
		"at_once": true,
		"pods": {name: {"zone": zones[i % 3]} | some i, name in names},
		"members": {name: {"voter": true} | some name in names},
		"in_flight": {"es-4": {"type": "deployment"}, "es-7": {"type": "deployment"}},
	}
	"elasticsearch.one_master" in on("green", object.union_n([deploy("es-1"), nine, changes])).codes
}

test_master_eligible_nodes_of_one_zone_go_together if {
	not waits_for_other_master({})
	waits_for_other_master({"at_once": false})
}

test_a_node_without_a_vote_goes_with_its_zone if {
	not waits_for_other_master({"members": {"es-4": {"voter": false}}, "raw": {"elasticsearch": {"spares": ["es-4"]}}})
}

test_a_zone_waits_for_a_master_eligible_node_elsewhere if {
	waits_for_other_master({"pods": {"es-7": {"zone": "c"}}})
	waits_for_other_master({"members": {"es-2": {"healthy": false}, "es-4": {"voter": false, "role": "observer"}}})
}

test_a_zone_waits_for_its_own_failed_node if waits_for_other_master({"pods": {"es-5": {"zone": "b"}}, "members": {"es-5": {"healthy": false}}})

test_more_than_half_of_the_master_eligible_nodes_stay if {
	four := {"pods": {"es-5": {"zone": "b"}}, "in_flight": {"es-5": {"type": "deployment"}}}
	not waits_for_other_master(four)
	waits_for_other_master(object.union(four, {"members": {"es-8": {"voter": false, "role": "observer"}}}))
}

test_an_unhealthy_node_does_not_wait_for_itself if {
	sick := {"members": {"es-1": {"healthy": false}}}
	not "elasticsearch.one_master" in on("green", object.union(deploy("es-1"), sick)).codes
	"elasticsearch.one_master" in on("green", object.union(deploy("es-2"), sick)).codes
}

test_a_pod_that_is_down_waits_for_no_other_node_that_may_become_master if {
	busy := {"in_flight": {"es-2": {"type": "deployment"}}}
	not "elasticsearch.one_master" in on("green", object.union_n([deploy("es-1"), lost("es-1"), busy])).codes
}

test_two_nodes_of_one_shard_never_go_at_once if {
	d := on("green", object.union(deploy("es-0"), {"in_flight": {"es-1": {"type": "deployment"}}}))
	"budget.shard" in d.codes
	"shards.last_copy" in d.codes
}

roles(tiers) := {"raw": {"elasticsearch": {"nodes": {pod: {"name": pod, "roles": [role]} | some pod, role in tiers}}}}

test_colder_tiers_are_updated_first if {
	tiers := roles({"es-1": "data_hot", "es-3": "data_cold"})
	waits := on("green", object.union_n([deploy("es-1"), tiers, {"waiting": ["es-2", "es-3"]}]))
	testing.expect(waits, "defer", {"elasticsearch.colder_first"})
	testing.expect(on("green", object.union_n([deploy("es-3"), tiers, {"waiting": ["es-1"]}])), "approve", set())
	testing.expect(on("green", object.union(deploy("es-1"), {"waiting": ["es-2", "es-3"]})), "approve", set())
	down := object.union_n([deploy("es-1"), tiers, lost("es-1"), {"waiting": ["es-3"]}])
	testing.expect(on("green", down), "approve", set())
	both_hot := object.union_n([deploy("es-1"), roles({"es-1": "data_hot", "es-3": "data_hot"}), {"waiting": ["es-2", "es-3"]}])
	testing.expect(on("green", both_hot), "approve", set())
	node_goes := object.union_n([{"operation": {"type": "disruption", "pod": "es-1"}}, tiers, {"waiting": ["es-3"]}])
	testing.expect(on("green", node_goes), "approve", set())
}

test_a_colder_node_counts_behind_ten_hot_ones if {
	hot := {sprintf("es-%d", [i]): "data_hot" | some i in numbers.range(10, 19)}
	more := {"pods": {pod: {} | some pod, _ in hot}, "waiting": array.concat([pod | some pod, _ in hot], ["es-3"])}
	tiers := roles(object.union(hot, {"es-1": "data_hot", "es-3": "data_cold"}))
	"elasticsearch.colder_first" in on("green", object.union_n([deploy("es-1"), tiers, more])).codes
}

# The other two nodes have their majority, and the new node takes over the vote. Elasticsearch does not count on a node
# that has been gone for a while.
test_a_node_that_is_lost_for_good_is_replaced if {
	gone := object.union(lost("es-2"), {"members": {"es-2": {"healthy": false, "caught_up": false}}})
	swap := {"operation": {"type": "swap", "stage": "add", "pod": "es-2-i1", "counterpart": "es-2", "cause": "node-lost"}}
	testing.expect(on("green", object.union(swap, gone)), "approve", set())
	testing.expect(on("green", object.union({"operation": {"type": "scale-out", "pod": "es-4"}}, gone)), "approve", set())
	"leader.none" in on("no_master", object.union(swap, {"election": {"in_progress": false}})).codes
}

# The master waits for all other nodes, so no node waits for the master.
test_a_colder_master_and_hotter_nodes_do_not_wait_for_each_other if {
	data.apps.elasticsearch_test.recorded.green.facts.election.leader == "es-0"
	tiers := roles({"es-0": "data_cold", "es-1": "data_hot", "es-3": "data_cold"})
	testing.expect(on("green", object.union_n([deploy("es-0"), tiers, {"waiting": ["es-1"]}])), "defer", {"leader.last"})
	testing.expect(on("green", object.union_n([deploy("es-1"), tiers, {"waiting": ["es-0"]}])), "approve", set())
	testing.expect(on("green", object.union_n([deploy("es-1"), tiers, {"waiting": ["es-0", "es-3"]}])), "defer", {"elasticsearch.colder_first"})
}

# es-0 leads and is updated already; es-3 has data and cannot become master.
test_the_last_old_node_that_may_become_master_waits_for_those_that_may_not if {
	waiting := {"waiting": ["es-3"]}
	testing.expect(on("green", object.union(deploy("es-1"), waiting)), "defer", {"elasticsearch.last_master"})
	testing.expect(on("green", object.union(deploy("es-1"), {"waiting": ["es-2", "es-3"]})), "approve", set())
	testing.expect(on("green", object.union(deploy("es-3"), {"waiting": ["es-1"]})), "approve", set())
	testing.expect(on("green", deploy("es-1")), "approve", set())
	testing.expect(on("green", object.union_n([deploy("es-1"), lost("es-1"), waiting])), "approve", set())
	testing.expect(on("green", object.union({"operation": {"type": "disruption", "pod": "es-1"}}, waiting)), "approve", set())
}

test_nodes_that_may_not_become_master_do_not_wait_for_each_other if {
	fourth := {"pods": {"es-4": {}}, "members": {"es-4": {"role": "observer", "voter": false, "healthy": true, "caught_up": true}}}
	testing.expect(on("green", object.union_n([deploy("es-3"), fourth, {"waiting": ["es-4"]}])), "approve", set())
}

test_it_does_not_wait_for_a_hotter_node_that_waits_for_it if {
	tiers := roles({"es-1": "data_cold", "es-3": "data_hot"})
	testing.expect(on("green", object.union_n([deploy("es-1"), tiers, {"waiting": ["es-3"]}])), "approve", set())
	testing.expect(on("green", object.union_n([deploy("es-3"), tiers, {"waiting": ["es-1"]}])), "defer", {"elasticsearch.colder_first"})
	same := roles({"es-1": "data_hot", "es-3": "data_hot"})
	testing.expect(on("green", object.union_n([deploy("es-1"), same, {"waiting": ["es-3"]}])), "defer", {"elasticsearch.last_master"})
}

# Who votes

test_the_only_voter_of_three_nodes_stays_and_the_exclusion_is_named if {
	testing.expect(on("voting_exclusion", deploy("es-0")), "deny", {"elasticsearch.voting_exclusion", "quorum.single"})
	testing.expect(on("voting_exclusion", deploy("es-1")), "approve", set())
	none := {"raw": {"elasticsearch": {"voting_exclusions": []}}}
	testing.expect(on("voting_exclusion", object.union(deploy("es-0"), none)), "deny", {"quorum.single"})
}

test_a_node_without_a_vote_may_still_become_master if {
	"elasticsearch.one_master" in on("voting_exclusion", object.union(deploy("es-1"), {"in_flight": {"es-2": {"type": "deployment"}}})).codes
	testing.expect(on("voting_exclusion", object.union(deploy("es-1"), {"waiting": ["es-3"]})), "defer", {"elasticsearch.last_master"})
}

test_an_unhealthy_node_without_a_vote_is_waited_for if {
	sick := {"members": {"es-2": {"healthy": false}}}
	"elasticsearch.one_master" in on("voting_exclusion", object.union(deploy("es-1"), sick)).codes
}

test_an_exclusion_is_not_blamed_for_another_denial if {
	back := {"operation": {"type": "scale-out", "pod": "es-4", "old_claims": [{"name": "data-es-4", "age_seconds": 864000}]}}
	testing.expect(on("voting_exclusion", back), "deny", {"old_claims.outdated"})
}

test_a_voter_without_a_pod_is_waited_for if {
	waits := {"caught_up.lagging", "elasticsearch.absent_voter"}
	testing.expect(on("voter_gone", deploy("es-1")), "defer", waits | {"elasticsearch.one_master", "quorum.majority"})
	testing.expect(on("voter_gone", deploy("es-3")), "defer", waits)
	testing.expect(on("voter_gone", {"operation": {"type": "scale-out", "pod": "es-4"}}), "approve", set())
	not "elasticsearch.absent_voter" in on("red", deploy("es-0")).codes
}

test_a_voter_without_a_pod_is_not_blamed_for_another_wait if {
	just_elected := {"election": {"since": data.apps.elasticsearch_test.recorded.voter_gone.now}}
	spec := object.union_n([deploy("es-3"), just_elected, {"disabled": {"caught_up": {}}}])
	testing.expect(on("voter_gone", spec), "defer", {"leader.settling"})
}

test_the_master_goes_only_if_another_node_can_take_over if {
	nobody := {"raw": {"elasticsearch": {"successors": []}}}
	testing.expect(on("green", object.union(deploy("es-0"), nobody)), "defer", {"elasticsearch.no_successor"})
	testing.expect(on("green", object.union(deploy("es-1"), nobody)), "approve", set())
	testing.expect(on("green", object.union_n([deploy("es-0"), nobody, lost("es-0")])), "approve", set())
	going_down := {"raw": {"elasticsearch": {"successors": ["es-2"]}}, "in_flight": {"es-2": {"type": "deployment"}}}
	"elasticsearch.no_successor" in on("green", object.union(deploy("es-0"), going_down)).codes
	options := testing.options_for("elasticsearch", {"application": "es", "namespace": "default", "set": "es", "type": "deployment", "stage": "remove", "pod": "es-0"})
	outage := {"options": object.union(options, {"quorum": {"single_member": "allow"}})}
	testing.expect(on("green", object.union_n([deploy("es-0"), nobody, outage])), "approve", set())
}

test_a_master_needs_a_successor_unless_it_is_the_only_voter if {
	spec := object.union(deploy("es-0"), {"raw": {"elasticsearch": {"successors": []}}, "disabled": {"quorum": {}}})
	testing.expect(on("voting_exclusion", spec), "approve", set())
	two_voters := {"members": {"es-1": {"voter": true}}, "raw": {"elasticsearch": {"spares": ["es-2"]}}}
	testing.expect(on("voting_exclusion", object.union(spec, two_voters)), "defer", {"elasticsearch.no_successor"})
}

test_no_node_of_two_clusters_goes if {
	every pod in ["es-0", "es-1", "es-3"] {
		on("two_clusters", deploy(pod)).verdict != "approve"
		on("two_clusters", scale_in(pod)).verdict != "approve"
	}
}

# Leaving for good

test_a_node_that_a_copy_moves_to_is_not_empty if "drained.not_empty" in on("moving_to_es3", scale_in("es-3")).codes

test_a_node_is_excluded_and_empty_before_it_leaves if {
	d := on("green", scale_in("es-3"))
	testing.expect(d, "defer", {"drained.not_empty", "elasticsearch.not_excluded"})
	{r.need.action | some r in d.reasons} == {"shards.drain", "allocation.exclude"}
	testing.expect(on("es3_drained", scale_in("es-3")), "approve", set())
	empty := {"raw": {"elasticsearch": {"excluded": []}}}
	testing.expect(on("es3_drained", object.union(scale_in("es-3"), empty)), "defer", {"elasticsearch.not_excluded"})
}

test_an_agent_keeps_the_exclusion_while_the_step_waits if {
	agent := {"pods": {"es-3": {"groups": {"agent": "elasticsearch"}}}}
	busy := {"in_flight": {"es-1": {"type": "deployment"}}}
	"elasticsearch.stays_excluded" in on("es3_drained", object.union_n([scale_in("es-3"), agent, busy])).codes
	testing.expect(on("es3_drained", object.union(scale_in("es-3"), agent)), "approve", set())
	every other in [
		on("es3_drained", object.union(scale_in("es-3"), busy)),
		on("es3_drained", object.union_n([deploy("es-3"), agent, busy])),
		on("green", object.union_n([scale_in("es-3"), agent, busy])),
	] {
		not "elasticsearch.stays_excluded" in other.codes
	}
}

test_a_node_that_is_down_gets_no_shards_anyway if {
	empty := {"raw": {"elasticsearch": {"excluded": []}}}
	testing.expect(on("es3_drained", object.union_n([scale_in("es-3"), empty, lost("es-3")])), "approve", set())
}

test_a_node_without_data_need_not_be_excluded if {
	master := {"raw": {"elasticsearch": {"excluded": [], "nodes": {"es-3": {"name": "es-3", "roles": ["ingest"]}}}}}
	testing.expect(on("es3_drained", object.union(scale_in("es-3"), master)), "approve", set())
}

test_a_node_that_is_down_may_have_what_is_missing if {
	gone := {"operation": {"type": "scale-in", "pod": "es-2"}}
	"drained.leaderless" in on("red", gone).codes
}

test_a_scale_in_names_the_vote_that_stays if {
	"elasticsearch.absent_voter" in notes("green", scale_in("es-2"))
	not "elasticsearch.absent_voter" in notes("green", object.union(scale_in("es-2"), {"members": {"es-3": {"role": "follower"}}}))
	not "elasticsearch.absent_voter" in notes("green", deploy("es-2"))
}

test_a_node_that_stays_is_told_to_be_excluded if {
	notes("es3_drained", deploy("es-3")) == {"elasticsearch.excluded"}
	notes("es3_drained", scale_in("es-3")) == set()
	notes("es3_drained", deploy("es-1")) == set()
	notes("es3_drained", object.union(deploy("es-2"), {"in_flight": {"es-1": {"type": "deployment"}}, "disabled": {"budget": {}}})) == {"budget.application", "budget.shard"}
}

# Beginning

told(spec) := parameters if parameters := policy.parameters with input as testing.world(spec).input

test_only_the_first_nodes_begin_a_cluster if {
	first := {"application": "es", "policy": "elasticsearch", "bootstrapping": true, "operation": {"type": "scale-out", "pod": "es-0"}}
	many := {"sets": {"es": {"replicas": 5, "max_unavailable": 1}}}
	told(object.union(first, many)) == {"initial-master-nodes": "es-0,es-1,es-2"}
	told(object.union(first, {"sets": {"es": {"replicas": 1, "max_unavailable": 1}}})) == {"initial-master-nodes": "es-0"}
	told(object.union_n([first, many, {"bootstrapping": false}])) == {}
	testing.expect(judge(testing.world(object.union(first, many))), "approve", set())
}

test_an_old_node_that_may_become_master_does_not_come_back_with_its_old_votes if {
	back := {"operation": {"type": "scale-out", "pod": "es-4", "old_claims": [{"name": "data-es-4", "age_seconds": 864000}]}}
	testing.expect(on("green", back), "deny", {"old_claims.outdated"})
	data_only := {"members": {pod: {"voter": false} | some pod in ["es-0", "es-1", "es-2", "es-3"]}}
	testing.expect(on("green", object.union(back, data_only)), "approve", set())
}
