package apps.redis_test

import data.acm
import data.acm.testing
import data.apps.redis as policy

names := ["redis-0", "redis-1", "redis-2"]

judge(w) := d if {
	d := testing.decide(testing.outputs(policy.deny, policy.defer, {x | x := policy.approve})) with input as w.input with data.facts as w.facts
}

# What the policy says on facts of three real Redis 7.0.15 servers with a Sentinel each, half a second after they were
# collected. The field persists was added later. redis-0 was the first master in all of them.
#   steady: nothing has happened for twelve seconds.
#   full_copy: redis-2 was killed, is back, and receives a full copy.
#   master_gone: redis-0 was killed a moment ago.
#   two_masters: a replica had taken over when redis-0 came back.
#   sentinels_lost: the Sentinels of redis-1 and redis-2 were killed.
on(recorded, spec) := judge(testing.world(object.union_n([{"application": "redis"}, testing.recorded(recorded), spec])))

well := data.apps.redis_test.recorded.steady

deploy(pod) := {"operation": {"type": "deployment", "pod": pod}}

# Pods with an agent beside their server.
with_agent := {"pods": {name: {"groups": {"agent": "redis"}} | some name in names}}

needs(d) := {r.need | some r in d.reasons}

messages(d) := {r.message | some r in d.reasons}

test_options if acm.option_errors(data.apps.redis.config) == set()

test_never_approves_blind if {
	worlds := testing.blind("redis")
	count(worlds) == 48
	every w in worlds { judge(w).verdict != "approve" }
}

# One step at a time, the master last

test_a_steady_group_may_be_changed if {
	testing.expect(on(well, deploy("redis-2")), "approve", set())
	testing.expect(on(well, {"operation": {"type": "disruption", "pod": "redis-1"}}), "approve", set())
	testing.expect(on(well, {"operation": {"type": "swap", "stage": "remove", "pod": "redis-1"}}), "approve", set())
	testing.expect(on(well, {"operation": {"type": "scale-out", "pod": "redis-3"}}), "approve", set())
}

test_the_second_step_waits if {
	d := on(well, object.union(deploy("redis-2"), {"in_flight": {"redis-1": {"type": "deployment"}}}))
	testing.expect(d, "defer", {"budget.application", "quorum.majority", "shards.min_in_sync"})
}

test_c_the_master_goes_last if {
	testing.expect(on(well, object.union(deploy("redis-0"), {"waiting": ["redis-1", "redis-2"]})), "defer", {"leader.last"})
	testing.expect(on(well, object.union(deploy("redis-1"), {"waiting": names})), "approve", set())
}

test_a_master_hands_over_before_it_is_stopped if {
	every type in ["deployment", "disruption", "swap"] {
		op := {"type": type, "pod": "redis-0", "stage": "remove"}
		d := on(well, object.union(with_agent, {"operation": op}))
		testing.expect(d, "defer", {"leader.transfer_first"})
		needs(d) == {{"action": "leader.transfer", "subject": "redis-0"}}
	}
	testing.expect(on(well, deploy("redis-0")), "approve", set())
	testing.expect(on(well, {"operation": {"type": "disruption", "pod": "redis-0"}}), "approve", set())
	testing.expect(on(well, object.union(with_agent, deploy("redis-1"))), "approve", set())
}

# It would be back, empty, before the Sentinels have missed it, and all replicas would copy that.
test_a_master_that_would_come_back_empty_hands_over_first if {
	volatile := {"raw": {"redis": {"volatile": ["redis-0"], "name": "mymaster"}}}
	d := on(well, object.union(deploy("redis-0"), volatile))
	testing.expect(d, "defer", {"leader.transfer_first"})
	messages(d) == {"redis-0 leads; leadership must move first; by hand: SENTINEL FAILOVER mymaster"}
	testing.expect(on(well, object.union(deploy("redis-1"), volatile)), "approve", set())
	testing.expect(on(well, {"operation": {"type": "swap", "stage": "remove", "pod": "redis-0"}}), "defer", {"leader.transfer_first"})
}

test_the_master_is_not_moved_for_a_step_that_must_wait_anyway if {
	d := on(well, object.union(with_agent, object.union(deploy("redis-0"), {"in_flight": {"redis-1": {"type": "disruption"}}})))
	needs(d) == set()
	d.verdict == "defer"
}

# Nothing while a replica takes over, or while there are two masters

test_a_nothing_goes_while_a_replica_takes_over if {
	gone := data.apps.redis_test.recorded.master_gone
	d := on(gone, deploy("redis-1"))
	d.verdict == "defer"
	{"leader.election", "budget.application"} - d.codes == set()
	testing.expect(on(gone, object.union(deploy("redis-0"), {"pods": {"redis-0": {"stopped": true}}})), "defer", {"leader.election"})
}

test_two_masters_stop_everything if {
	two := data.apps.redis_test.recorded.two_masters
	every pod in names {
		d := on(two, deploy(pod))
		d.verdict == "defer"
		{"redis.two_masters", "leader.election"} - d.codes == set()
	}
	count(two.facts.raw.redis.masters) == 2
	some text in messages(on(two, deploy("redis-2")))
	startswith(text, sprintf("%s each report that they are the master", [concat(" and ", two.facts.raw.redis.masters)]))
}

test_who_leads_is_what_the_sentinels_say if {
	two := data.apps.redis_test.recorded.two_masters
	followed := object.union(deploy("redis-0"), {"election": {"in_progress": false, "leader": "redis-1"}, "waiting": ["redis-2"]})
	not "leader.last" in on(two, followed).codes
}

# The Sentinels' own quorum may be more than a majority

test_as_many_sentinels_stay_as_a_failover_needs if {
	three := {"raw": {"redis": {"quorum": 3}}}
	d := on(well, object.union(deploy("redis-2"), three))
	testing.expect(d, "defer", {"redis.quorum"})
	messages(d) == {"a failover needs 3 Sentinels, and 2 would be up; if that is too many, on each of them: SENTINEL SET redis quorum 2"}
	needs(on(well, object.union_n([deploy("redis-0"), three, with_agent]))) == set()
	testing.expect(on(well, object.union(deploy("redis-2"), {"raw": {"redis": {"quorum": 2}}})), "approve", set())
	down := {"pods": {"redis-2": {"ready": false, "available": false}}, "members": {"redis-2": {"healthy": false, "caught_up": false}}}
	not "redis.quorum" in on(well, object.union_n([deploy("redis-2"), three, down])).codes
}

# A replica that is Ready and not in sync

test_a_replica_in_full_copy_stops_the_others if {
	copying := data.apps.redis_test.recorded.full_copy
	behind := {name | some name in copying.facts.shards.redis.replicas} - {name | some name in copying.facts.shards.redis.in_sync}
	behind == {"redis-2"}
	copying.facts.pods["redis-2"].ready == true
	testing.expect(on(copying, deploy("redis-1")), "defer", {"caught_up.lagging", "shards.min_in_sync"})
	testing.expect(on(copying, deploy("redis-2")), "defer", {"caught_up.catching_up", "shards.catching_up"})
}

test_the_only_copy_stays if {
	copying := data.apps.redis_test.recorded.full_copy
	alone := object.union(deploy("redis-0"), {"pods": {"redis-1": {"ready": false, "available": false}}, "members": {"redis-1": {"healthy": false, "caught_up": false}}})
	"shards.last_copy" in on(copying, alone).codes
	down := object.union(alone, {"pods": {"redis-0": {"ready": false, "available": false}}})
	"shards.last_copy" in on(copying, down).codes
}

# A pod with two processes

test_a_pod_without_its_sentinel_is_repaired_first if {
	lost := {"members": {"redis-2": {"healthy": false}}}
	testing.expect(on(well, object.union(deploy("redis-1"), lost)), "defer", {"quorum.majority", "caught_up.lagging"})
	testing.expect(on(well, object.union(deploy("redis-2"), lost)), "approve", set())
}

# The Sentinels

test_without_a_majority_of_the_sentinels_nothing_goes if {
	lost := data.apps.redis_test.recorded.sentinels_lost
	d := on(lost, deploy("redis-0"))
	d.verdict == "defer"
	{"quorum.lost", "leader.none"} - d.codes == set()
}

test_a_pod_whose_sentinel_votes_is_not_scaled_in if {
	d := on(well, {"operation": {"type": "scale-in", "pod": "redis-2"}})
	testing.expect(d, "defer", {"quorum.majority"})
	messages(d) == {"2 of 3 voters would be up, 3 needed; all voters are up, but one that leaves still counts until it is removed, and checks.quorum.spare wants more"}
	fourth := {"pods": {"redis-3": {}}, "members": {"redis-3": {"voter": false}}}
	testing.expect(on(well, object.union(fourth, {"operation": {"type": "scale-in", "pod": "redis-3"}})), "approve", set())
}

test_a_lost_pod_is_replaced_though_its_sentinel_is_missed if {
	lost := {name: m | some name, m in well.facts.members; name != "redis-2"}
	testing.expect(
		judge(testing.world({
			"application": "redis",
			"now": well.now,
			"pods": {"redis-0": {}, "redis-1": {}},
			"members": object.union(lost, {"sentinel-1f": {"role": "arbiter", "voter": true, "healthy": false, "caught_up": false}}),
			"shards": {"redis": {"leader": "redis-0", "replicas": ["redis-0", "redis-1"], "min_in_sync": 2}},
			"operation": {"type": "swap", "stage": "add", "pod": "redis-2-i1"},
		})),
		"approve", set(),
	)
}

# What a server had may be all that is left

test_claims_stay_while_there_is_no_master if {
	release := {"operation": {"type": "scale-in", "stage": "release", "pod": "redis-3", "deletes_data": true}}
	testing.expect(on(well, release), "approve", set())
	"drained.leaderless" in on(data.apps.redis_test.recorded.master_gone, release).codes
	down := {"application": "redis", "pods": {"redis-0": {"ready": false}}, "operation": {"type": "scale-in", "stage": "release", "pod": "redis-1"}}
	testing.expect(judge(testing.world(down)), "defer", {"drained.unknown", "guard.wide_fault"})
}

# The first pods

test_the_first_pods_are_told_that_the_application_begins if {
	first := {"application": "redis", "bootstrapping": true, "operation": {"type": "scale-out", "pod": "redis-1"}, "waiting": names}
	w := testing.world(first)
	testing.expect(judge(w), "approve", set())
	told := policy.parameters with input as w.input with data.facts as w.facts
	told == {"redis-begins": "true"}
	later := testing.world(object.union(first, {"bootstrapping": false}))
	nothing := policy.parameters with input as later.input with data.facts as later.facts
	nothing == {}
}

test_notes_of_the_library_are_passed_on if {
	w := testing.world({
		"application": "redis", "pods": {name: {} | some name in names}, "members": testing.voters(names, "redis-0"),
		"operation": {"type": "deployment", "pod": "redis-1"}, "in_flight": {"redis-2": {"type": "deployment"}}, "disabled": {"quorum": {}},
	})
	said := policy.warn with input as w.input with data.facts as w.facts
	{r.code | some r in said} == {"quorum.majority"}
}

test_two_servers_that_must_both_be_in_sync_are_one_too_few if {
	two := {"redis": {"leader": "redis-0", "replicas": ["redis-0", "redis-1"], "in_sync": ["redis-0", "redis-1"], "min_in_sync": 2}}
	d := judge(testing.world({
		"application": "redis", "pods": {"redis-0": {}, "redis-1": {}}, "members": testing.voters(["redis-0", "redis-1"], "redis-0"), "shards": two,
		"operation": {"type": "deployment", "pod": "redis-1", "waiting_since": testing.now - 601},
	}))
	testing.expect(d, "deny", {"shards.unsatisfiable"})
}

test_a_server_that_is_down_does_not_wait_for_two_masters if {
	two := {"raw": {"redis": {"masters": ["redis-0", "redis-1"]}}}
	"redis.two_masters" in on(well, object.union(deploy("redis-2"), two)).codes
	down := {"pods": {"redis-2": {"ready": false, "available": false}}, "members": {"redis-2": {"healthy": false}}}
	not "redis.two_masters" in on(well, object.union_n([deploy("redis-2"), two, down])).codes
}

test_an_old_server_comes_back_only_where_an_agent_asks_whom_to_follow if {
	back := {"operation": {"type": "scale-out", "pod": "redis-3", "old_claims": [{"name": "data-redis-3", "age_seconds": 864000}]}}
	testing.expect(on(well, back), "deny", {"old_claims.outdated"})
	testing.expect(on(well, object.union(back, with_agent)), "approve", set())
}

test_a_voter_that_is_down_is_scaled_in_once_it_is_removed if {
	down := {
		"operation": {"type": "scale-in", "pod": "redis-2"},
		"pods": {"redis-2": {"ready": false, "available": false}},
		"members": {"redis-2": {"healthy": false, "caught_up": false}},
	}
	testing.expect(on(well, down), "defer", {"redis.absent_voter"})
	testing.expect(on(well, object.union(down, {"members": {"redis-2": {"voter": false}}})), "approve", set())
}

test_the_master_waits_for_a_replica_that_could_take_over if {
	barred := {"raw": {"redis": {"irreplaceable": ["redis-0"]}}}
	testing.expect(on(well, object.union_n([deploy("redis-0"), with_agent, barred])), "defer", {"redis.no_candidate"})
	testing.expect(on(well, object.union(deploy("redis-1"), barred)), "approve", set())
	not "redis.no_candidate" in on(well, object.union_n([deploy("redis-0"), barred, {"pods": {"redis-0": {"ready": false, "available": false}}}])).codes
}

# A master whose data is at risk

test_a_master_with_a_full_disk_hands_over_first if {
	full := {"members": {"redis-0": {"disk_error": "its last snapshot has failed"}}}
	d := on(well, object.union(deploy("redis-0"), full))
	testing.expect(d, "defer", {"guard.disk_fails", "leader.transfer_first"})
	needs(d) == {{"action": "leader.transfer", "subject": "redis-0"}}
	testing.expect(on(well, object.union(deploy("redis-1"), full)), "approve", set())
}

# The collector calls the master irreplaceable then.
test_a_master_waits_while_a_replica_with_a_full_disk_could_take_over if {
	full := {"members": {"redis-1": {"disk_error": "no space"}}, "raw": {"redis": {"irreplaceable": ["redis-0"]}}}
	d := on(well, object.union_n([deploy("redis-0"), with_agent, full]))
	testing.expect(d, "defer", {"redis.no_candidate"})
	needs(d) == set()
	messages(d) == {"the disk of redis-1 is full or fails (no space), so it must not take over; free or enlarge its volume, or give only replicas with a working disk a replica-priority above 0"}
	testing.expect(on(well, object.union(deploy("redis-1"), full)), "approve", set())
}

test_a_master_without_a_pvc_hands_over_first if {
	ephemeral := {"pods": {name: {"ephemeral": true} | some name in names}}
	testing.expect(on(well, object.union(deploy("redis-0"), ephemeral)), "defer", {"leader.transfer_first"})
	testing.expect(on(well, object.union(deploy("redis-1"), ephemeral)), "approve", set())
}

test_the_reason_stays_where_no_handover_ends_it if {
	ephemeral := {"pods": {name: {"ephemeral": true} | some name in names}}
	unready := {"pods": {"redis-0": {"ready": false, "available": false}}}
	"guard.not_on_disk" in on(well, object.union_n([deploy("redis-0"), ephemeral, unready])).codes
	"guard.not_on_disk" in on(data.apps.redis_test.recorded.master_gone, object.union(deploy("redis-1"), ephemeral)).codes
}

test_a_master_still_hands_over_when_the_sentinels_quorum_is_overridden if {
	overridden := {"raw": {"redis": {"quorum": 3}}, "disabled": {"redis.quorum": {}}}
	testing.expect(on(well, object.union_n([deploy("redis-0"), with_agent, overridden])), "defer", {"leader.transfer_first"})
}

test_a_scale_in_names_the_sentinel_that_stays if {
	every type, wanted in {"scale-in": true, "deployment": false} {
		w := testing.world(object.union_n([{"application": "redis"}, testing.recorded(well), {"operation": {"type": type, "pod": "redis-2"}}]))
		said := policy.warn with input as w.input with data.facts as w.facts
		("redis.absent_voter" in {r.code | some r in said}) == wanted
	}
}
