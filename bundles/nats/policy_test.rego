package apps.nats_test

import data.acm
import data.acm.testing
import data.apps.nats as policy
import data.apps.nats_test.collected

judge(w) := d if {
	d := testing.decide(testing.outputs(policy.deny, policy.defer, {x | x := policy.approve})) with input as w.input with data.facts as w.facts
}

# The recordings are answers of real servers, without the fields that no mapping reads.
step(recording, type, pod, changes) := judge(testing.world(object.union_n([recording, {"operation": {"type": type, "pod": pod}}, changes])))

codes(decision) := {r.code | some r in decision.reasons}

test_options if acm.option_errors(data.apps.nats.config) == set()

test_never_approves_blind if {
	every w in testing.blind("nats") { judge(w).verdict != "approve" }
}

test_denials_and_notes_of_the_library_are_passed_on if {
	r := {"code": "stop.part", "message": "a part"}
	policy.deny == {r} with acm.deny as {r}
	r in policy.warn with acm.warn as {r}
}

test_a_follower_goes if testing.expect(step(collected.steady, "deployment", "nats-1", {}), "approve", set())

test_the_meta_leader_goes_last if {
	testing.expect(step(collected.steady, "deployment", "nats-0", {"waiting": ["nats-1"]}), "defer", {"leader.last"})
	testing.expect(step(collected.steady, "deployment", "nats-0", {}), "approve", set())
}

test_an_offline_replica_holds_the_others if {
	collected.one_down.shards["$G/orders"].in_sync == ["nats-0", "nats-1"]
	"shards.min_in_sync" in codes(step(collected.one_down, "disruption", "nats-1", {}))
	testing.expect(step(collected.one_down, "disruption", "nats-2", {"pods": {"nats-2": {"stopped": true}}}), "approve", set())
}

# Kubernetes still calls the pod Ready, so the ACM may have the wrong port.
test_a_ready_server_that_refuses_is_unknown if {
	"caught_up.unknown" in codes(step(collected.one_refuses, "disruption", "nats-1", {}))
	testing.expect(step(collected.one_refuses, "disruption", "nats-2", {}), "defer", {"guard.data_unknown"})
	testing.expect(step(collected.one_refuses, "disruption", "nats-2", loss_accepted), "approve", set())
}

# The answers of nats-2 are written from the server's source (handleOutOfSpace in jetstream.go, and healthz in monitor.go).
test_a_server_without_space_has_a_disk_error if {
	collected.disk_full.members["nats-2"].disk_error
	not collected.no_jetstream.members["nats-2"].disk_error
	"caught_up.lagging" in codes(step(collected.disk_full, "deployment", "nats-1", {}))
}

# It lists no streams, although its disk may have the only replica of one.
test_a_server_without_space_keeps_its_volumes if {
	"shards.unknown" in codes(step(collected.disk_full, "swap", "nats-2", rebuild))
	not "shards.unknown" in codes(step(collected.disk_full, "deployment", "nats-2", {}))
}

# A server that is behind is first left alone for catching_up_grace_seconds.
waited := {"operation": {"waiting_since": 1}, "pods": {"nats-2": {"since": 1}}}

# Only a restart turns JetStream on again, once the volume has room.
test_a_server_without_space_restarts if {
	every type in ["deployment", "disruption"] {
		testing.expect(step(collected.disk_full, type, "nats-2", waited), "approve", set())
	}
}

test_a_server_without_space_stays_if_its_files_would_go if {
	"guard.disk_fails" in codes(step(collected.disk_full, "scale-in", "nats-2", {}))
	"guard.not_on_disk" in codes(step(collected.disk_full, "deployment", "nats-2", {"pods": {"nats-2": {"ephemeral": true}}}))
}

# A stream with three replicas has filled three disks. Then nats-2 and nats-1 were restarted.
next_restart := {"shut_down_all": "nats-2", "shut_down_two": "nats-1", "write_error_all": "nats-2", "write_error_two": "nats-1", "write_error_one": "nats-0"}

test_servers_that_a_failed_write_has_stopped_do_not_wait_for_each_other if {
	every name, pod in next_restart {
		every type in ["deployment", "disruption"] { testing.expect(step(collected[name], type, pod, {}), "approve", set()) }
	}
}

test_they_restart_one_at_a_time_and_only_on_a_pvc if {
	every name in ["shut_down_all", "write_error_all"] {
		"budget.application" in codes(step(collected[name], "deployment", "nats-2", {"in_flight": {"nats-0": {"type": "deployment"}}}))
		"caught_up.lagging" in codes(step(collected[name], "deployment", "nats-2", {"pods": {"nats-2": {"ephemeral": true}}}))
		"caught_up.lagging" in codes(step(collected[name], "deployment", "nats-2", {"members": {"nats-2": {"persists": false}}}))
		"caught_up.lagging" in codes(step(collected[name], "scale-in", "nats-2", {}))
	}
}

test_a_stream_that_still_works_keeps_its_majority if {
	behind := {"shards": {"$G/idle": {"in_sync": ["nats-1", "nats-2"]}}}
	testing.expect(step(collected.write_error_all, "deployment", "nats-2", behind), "defer", {"shards.min_in_sync"})
}

test_a_server_that_works_waits_for_those_that_have_stopped if {
	"caught_up.lagging" in codes(step(collected.write_error_one, "deployment", "nats-1", {}))
	"caught_up.lagging" in codes(step(collected.shut_down_two, "deployment", "nats-2", waited))
}

# Each server lists its streams, and none knows their leaders.
without_leaders(condition) := object.union(json.remove(collected.steady, ["members", "shards", "election"]), {
	"election": {"leader": "", "in_progress": true, "since": testing.now - 150},
	"members": {name: {"role": "follower", "healthy": true, "caught_up": false, "condition": condition} | some name, _ in collected.steady.pods},
	"shards": {name: {"replicas": shard.replicas, "in_sync": []} | some name, shard in collected.steady.shards},
})

test_a_release_goes_once_nothing_has_a_leader if {
	stuck := without_leaders({"name": "no_leaders", "message": "has no leader", "ends": "configuration", "serves": false})
	step(stuck, "deployment", "nats-2", {}).verdict == "approve"
	step(stuck, "disruption", "nats-2", {}).verdict == "defer"
	in_use := without_leaders({"name": "election_fails", "message": "has no meta leader", "ends": "command"})
	step(in_use, "deployment", "nats-2", {}).verdict == "defer"
}

test_conditions if {
	{name: member.condition.name | some name, member in collected.shut_down_two.members} == {"nats-0": "disk_full", "nats-1": "disk_full", "nats-2": "no_meta_leader"}
	collected.write_error_two.members["nats-2"].condition.name == "catching_up"
	collected.recovering.members["nats-2"].condition.name == "starting"
	every name in ["steady", "no_jetstream", "no_cluster"] {
		every member in collected[name].members { not member.condition }
	}
}

expired := {
	"unknown": {"healthy": "expired", "caught_up": "expired"},
	"condition": {"name": "certificate_expired", "message": "has expired", "ends": "restart", "serves": false},
}

with_expired(pods) := object.union(
	json.remove(collected.steady, [path | some pod in pods; some key in ["healthy", "caught_up"]; path := ["members", pod, key]]),
	{"members": {pod: expired | some pod in pods}},
)

test_a_cure_does_not_empty_streams_in_memory if {
	"guard.data_unknown" in codes(step(with_expired(["nats-0", "nats-1", "nats-2"]), "deployment", "nats-2", {}))
	"guard.data_unknown" in codes(step(with_expired(["nats-1", "nats-2"]), "deployment", "nats-2", {}))
	"guard.data_unknown" in codes(step(with_expired(["nats-2"]), "deployment", "nats-2", {}))
	not "guard.data_unknown" in codes(step(with_expired(["nats-1", "nats-2"]), "deployment", "nats-2", loss_accepted))
}

# The new server is well, and has joined no group yet.
swap_reasons(pod, changes) := {r | some r in decision.reasons; r.code == "guard.not_copied"} if {
	new := concat("", [pod, "-i1"])
	decision := step(collected.steady, "swap", pod, object.union(changes, {
		"operation": {"stage": "remove", "counterpart": new},
		"pods": {new: {}},
		"members": {new: {}},
	}))
}

names_command(reasons) := {contains(r.message, "nats stream cluster peer-remove STREAM nats-") | some r in reasons}

test_a_swap_waits_for_a_person_to_move_the_streams if {
	reasons := swap_reasons("nats-1", {})
	names_command(reasons) == {true}
	{r.ends | some r in reasons} == {"decision"}
}

test_the_only_peer_of_a_stream_is_not_removed if names_command(swap_reasons("nats-0", {})) == {false}

test_the_meta_group_needs_no_command if {
	moved := ["nats-0", "nats-1-i1", "nats-2"]
	names_command(swap_reasons("nats-1", {"shards": {"$G/orders": {"replicas": moved, "in_sync": moved}}})) == {false}
}

rebuild := {"operation": {"stage": "remove", "cause": "rebuild"}}

# In these recordings, the answers of nats-2 are written from the server's source (Jsz and healthz in monitor.go).
#   recovering: the monitoring port opens before JetStream has read its streams (Start in server.go).
#   turned_off: the configuration no longer has JetStream, so /healthz is ok. The meta group still has the server.
#   one_page: /jsz lists 1,024 accounts, and counts the streams of all.
partly_listed := ["recovering", "turned_off", "one_page"]

test_a_server_that_may_hold_more_than_it_lists_keeps_its_volumes if {
	every name in partly_listed {
		"shards.unknown" in codes(step(collected[name], "swap", "nats-2", rebuild))
		"shards.unknown" in codes(step(collected[name], "scale-in", "nats-2", {}))
	}
}

test_a_server_that_may_hold_more_than_it_lists_restarts if {
	every name in ["recovering", "turned_off"] {
		testing.expect(step(collected[name], "deployment", "nats-2", waited), "approve", set())
	}
}

test_one_page_of_streams_holds_every_server if {
	every pod in ["nats-1", "nats-2"] {
		"shards.unknown" in codes(step(collected.one_page, "disruption", pod, waited))
	}
}

test_a_server_that_lists_all_is_rebuilt if {
	testing.expect(step(collected.steady, "swap", "nats-2", rebuild), "approve", set())
	testing.expect(step(collected.no_jetstream, "swap", "nats-2", rebuild), "approve", set())
}

test_a_dead_server_of_the_meta_group_is_not_scaled_in if {
	"shards.unknown" in codes(step(collected.one_down, "scale-in", "nats-2", {}))
	never_joined := json.remove(collected.one_down, ["shards/meta", "shards/$G~1orders"])
	not "shards.unknown" in codes(step(never_joined, "scale-in", "nats-2", {}))
}

# Each server has a stream of the same name, and none is a copy of another.
test_streams_without_a_cluster_are_only_copies if {
	"shards.only_copy" in codes(step(collected.no_cluster, "swap", "nats-2", rebuild))
	"nats.only_replica" in codes(step(collected.no_cluster, "scale-in", "nats-2", {}))
	testing.expect(step(collected.no_cluster, "deployment", "nats-2", {}), "approve", set())
}

test_a_slow_server_without_jetstream_holds_nothing if {
	not collected.no_jetstream_one_slow.members["nats-2"].unknown.shards
}

# Followers call each other "not current", since only a leader hears from all.
test_only_the_leader_judges if collected.steady.shards["$G/orders"].in_sync == ["nats-0", "nats-1", "nats-2"]

# This recording is written after real answers. Five servers in the zones a, a, b, b and c have the stream, and the first three its consumer.
beside(pod) := {"at_once": true, "in_flight": {pod: {"type": "deployment"}}}

test_a_consumer_keeps_its_majority if {
	collected.consumers.shards["$G/orders/billing"].in_sync == ["nats-0", "nats-1", "nats-2"]
	testing.expect(step(collected.consumers, "deployment", "nats-1", beside("nats-0")), "defer", {"shards.min_in_sync"})
	testing.expect(step(collected.consumers, "deployment", "nats-3", beside("nats-2")), "approve", set())
}

# Every watcher of a key-value store is such a consumer.
test_an_ephemeral_consumer_holds_nothing if testing.expect(step(collected.consumers, "scale-in", "nats-3", {}), "approve", set())

test_the_only_replica_of_a_durable_consumer_stays if {
	"nats.only_replica" in codes(step(collected.consumers, "scale-in", "nats-1", {}))
	testing.expect(step(collected.consumers, "deployment", "nats-1", {}), "approve", set())
}

test_the_only_replica_of_a_stream_stays if {
	"nats.only_replica" in codes(step(collected.steady, "scale-in", "nats-0", {}))
	testing.expect(step(collected.steady, "scale-in", "nats-2", {}), "approve", set())
}

test_servers_without_jetstream_go_too if {
	every pod in ["nats-0", "nats-2"] { testing.expect(step(collected.no_jetstream, "deployment", pod, {}), "approve", set()) }
}

test_a_silent_one_of_two_servers_stays if {
	two := json.remove(collected.one_refuses, ["pods/nats-1", "members/nats-1", "raw/http/nats-1"])
	testing.expect(step(two, "deployment", "nats-2", loss_accepted), "defer", {"quorum.unknown"})
	not "quorum.unknown" in codes(step(two, "deployment", "nats-0", {}))
	not "quorum.unknown" in codes(step(two, "deployment", "nats-2", {"pods": {"nats-2": {"ready": false}}}))
	testing.expect(step(two, "deployment", "nats-2", {"raw": {"http": {"nats-0": {"jetstream": false, "disabled": true}}}}), "approve", set())
}

loss_accepted := {"options": object.union(data.apps.nats.config.checks, {"guard": {"accept_data_loss": true}})}

in_memory(replicas, in_sync) := {
	"shards": {"$G/jobs": {"leader": "nats-1", "replicas": replicas, "in_sync": in_sync, "min_in_sync": 1}},
	"raw": {"http": {"nats-1": {"in_memory": true}, "memory_streams": {"nats-1": {"0": ["$G/jobs"]}}}},
}

test_a_stream_in_memory_with_one_replica_waits_for_a_consent if {
	alone := in_memory(["nats-1"], ["nats-1"])
	every type in ["deployment", "disruption"] {
		testing.expect(step(collected.steady, type, "nats-1", alone), "deny", {"guard.not_on_disk"})
		testing.expect(step(collected.steady, type, "nats-2", alone), "approve", set())
		testing.expect(step(collected.steady, type, "nats-1", object.union(alone, loss_accepted)), "approve", set())
	}
}

test_a_stream_in_memory_needs_a_current_replica_that_stays if {
	all := ["nats-0", "nats-1", "nats-2"]
	testing.expect(step(collected.steady, "deployment", "nats-1", in_memory(all, all)), "approve", set())
	"guard.not_on_disk" in codes(step(collected.steady, "deployment", "nats-1", in_memory(all, ["nats-1"])))
	stop := object.union(in_memory(all, all), {"sets": {"nats": {"replicas": 0, "max_unavailable": 1}}})
	testing.expect(step(collected.steady, "scale-in", "nats-1", stop), "deny", {"guard.not_on_disk"})
}

test_a_server_that_uses_memory_has_to_list_those_streams if {
	testing.expect(step(collected.steady, "deployment", "nats-1", {"raw": {"http": {"nats-1": {"in_memory": true}}}}), "defer", {"guard.data_unknown"})
}

warnings(type) := {r.code | some r in said} if {
	w := testing.world(object.union(collected.steady, {"operation": {"type": type, "pod": "nats-2"}}))
	said := policy.warn with input as w.input with data.facts as w.facts
}

test_a_scale_in_says_that_it_leaves_a_peer_behind if {
	"nats.stays_peer" in warnings("scale-in")
	not "nats.stays_peer" in warnings("deployment")
}
