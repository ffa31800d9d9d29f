package apps.galera_test

import data.acm
import data.acm.testing
import data.apps.galera as policy

names := ["db-0", "db-1", "db-2"]

history := "6b1c6f2e-db2a-11f0-9a2e-0f5d1f4c1a11"

base := seen("steady")

# Facts that the collector gives: acm/internal/systems/galera has a test that records them.
seen(name) := object.union({"application": "db", "policy": "galera"}, testing.recorded(data.apps.galera_test.recorded[name]))

judge(w) := d if {
	d := testing.decide(testing.outputs(policy.deny, policy.defer, {x | x := policy.approve})) with input as w.input with data.facts as w.facts
}

ask(spec) := judge(testing.world(object.union(base, spec)))

told(spec) := p if {
	w := testing.world(object.union(base, spec))
	p := policy.parameters with input as w.input with data.facts as w.facts
}

notes(spec) := codes if {
	w := testing.world(object.union(base, spec))
	said := policy.warn with input as w.input with data.facts as w.facts
	codes := {r.code | some r in said}
}

deploy(pod) := {"operation": {"type": "deployment", "pod": pod}}

test_options if acm.option_errors(data.apps.galera.config) == set()

test_never_approves_blind if {
	every w in testing.blind("galera") { judge(w).verdict != "approve" }
}

test_a_steady_cluster_may_be_changed_one_by_one if {
	every type in ["scale-in", "deployment", "disruption"] {
		testing.expect(ask({"operation": {"type": type, "pod": "db-2"}}), "approve", set())
	}
	testing.expect(ask({"operation": {"type": "scale-out", "pod": "db-3"}}), "approve", set())
	testing.expect(
		ask(object.union(deploy("db-1"), {"in_flight": {"db-2": {"type": "deployment"}}})),
		"defer", {"budget.application", "quorum.majority"},
	)
}

test_two_members_and_an_arbitrator_are_a_majority_without_one_of_them if {
	testing.expect(on(seen("arbitrator"), deploy("db-1")), "approve", set())
	alone := {"members": {"arbitrator-1": {"healthy": false, "caught_up": false}}}
	testing.expect(on(seen("arbitrator"), object.union(deploy("db-1"), alone)), "defer", {"caught_up.lagging", "quorum.majority"})
}

test_nothing_is_ordered_while_the_cluster_runs if {
	told(deploy("db-1")) == {}
	told({"operation": {"type": "scale-out", "pod": "db-3"}}) == {}
}

# A donor serves, and neither it nor the others may go

test_steps_wait_for_a_donor if {
	testing.expect(on(seen("donor"), deploy("db-1")), "defer", {"caught_up.lagging"})
	testing.expect(on(seen("donor"), deploy("db-2")), "defer", {"caught_up.catching_up"})
}

# With rsync a donor writes nothing meanwhile, and three that join would take three.
test_members_join_one_after_another if {
	more := {"operation": {"type": "scale-out", "pod": "db-4"}}
	testing.expect(ask(object.union(more, {"in_flight": {"db-3": {"type": "scale-out"}}})), "defer", {"galera.one_joins"})
	testing.expect(ask(object.union(more, {"in_flight": {"db-2": {"type": "deployment"}}})), "defer", {"quorum.join"})
	testing.expect(on(seen("donor"), more), "defer", {"galera.one_joins"})
	testing.expect(on(seen("donor"), {"operation": {"type": "scale-out", "cause": "restore", "pod": "db-3"}}), "approve", set())
	testing.expect(on(seen("donor"), {"operation": {"type": "swap", "stage": "add", "pod": "db-1-i1"}}), "approve", set())
	testing.expect(judge(testing.world(object.union(founding("db-1"), {"in_flight": {"db-0": {"type": "scale-out"}}}))), "approve", set())
}

# What may be the data of another cluster

test_nothing_goes_while_there_are_two_clusters if {
	d := on(seen("two_clusters"), deploy("db-1"))
	testing.expect(d, "deny", {"galera.two_clusters"})
	regex.match(`^there are several clusters; db-0 is at \w{8}:\d+, db-1 is at .*, db-2 is at .*\. Compare their rows$`, d.reasons[_].message)
	apart := {"members": {"db-2": {"condition": {"name": "own_cluster", "message": "m", "ends": "command"}}}}
	on(seen("two_clusters"), object.union(apart, deploy("db-1"))).reasons[_].details.members == ["db-2"]
	testing.expect(on(seen("two_clusters"), {"operation": {"type": "scale-out", "pod": "db-3"}}), "approve", set())
}

test_claims_stay_without_a_majority if {
	release := {"operation": {"type": "scale-in", "stage": "release", "pod": "db-3", "deletes_data": true}}
	testing.expect(ask(release), "approve", set())
	testing.expect(ask(object.union(release, {"members": {"db-1": {"healthy": false}}})), "approve", set())
	testing.expect(ask(object.union(release, {"members": {"db-1": {"healthy": false}, "db-2": {"healthy": false}}})), "defer", {"galera.claims_needed", "guard.wide_fault"})
}

test_notes_of_the_library_are_passed_on if notes(object.union(deploy("db-1"), {
	"in_flight": {"db-2": {"type": "deployment"}},
	"disabled": {"quorum": {}},
})) == {"quorum.majority"}

# All members were killed at 148, 138 and 132, and wait

at(seqno) := {"empty": false, "uuid": history, "seqno": seqno, "text": sprintf("%s:%d", [history, seqno])}

outage(positions) := {
	"application": "db", "policy": "galera",
	"pods": {name: {"ready": false, "since": testing.now - 30} | some name in names},
	"members": {name: {"unknown": {}, "voter": true, "healthy": false, "caught_up": false} | some name in names},
	"raw": {"galera": {"primary": [], "split": false, "positions": positions, "untold": [name | some name in names; not positions[name]]}},
}

killed := seen("all_killed")

evict(pod) := {"operation": {"type": "disruption", "cause": "eviction", "pod": pod}}

on(facts, spec) := judge(testing.world(object.union(facts, spec)))

order_on(facts, spec) := p if {
	w := testing.world(object.union(facts, spec))
	p := policy.parameters with input as w.input with data.facts as w.facts
}

test_the_most_advanced_member_begins if {
	testing.expect(on(killed, evict("db-1")), "approve", set())
	order_on(killed, evict("db-1")) == {"galera-bootstrap": sprintf("%s:148", [history])}
}

test_the_most_advanced_member_begins_on_a_cordoned_node_too if {
	node := {"ready": true, "schedulable": false, "maintenance": "none", "out_of_service": false}
	cordoned := object.union(killed, {"nodes": {"node-1": node}})
	testing.expect(on(cordoned, evict("db-1")), "approve", set())
}

test_the_others_join_it if {
	every pod in ["db-0", "db-2"] {
		d := on(killed, evict(pod))
		testing.expect(d, "defer", {"galera.not_most_advanced"})
		d.reasons[_].message == sprintf("db-1 bootstraps the cluster at %s:148, and %s joins it", [history, pod])
		order_on(killed, evict(pod)) == {}
	}
}

test_of_equal_ones_the_first_begins if {
	equal := outage({"db-0": at(7), "db-1": at(9), "db-2": at(9)})
	testing.expect(on(equal, evict("db-1")), "approve", set())
	testing.expect(on(equal, evict("db-2")), "defer", {"galera.not_most_advanced"})
}

test_nobody_begins_before_all_have_told if {
	d := on(seen("one_untold"), evict("db-1"))
	testing.expect(d, "defer", {"galera.position_unknown"})
	contains(d.reasons[_].message, "the position of db-2 is not known")
	order_on(seen("one_untold"), evict("db-1")) == {}
}

test_nobody_is_made_anew_while_nobody_answers if {
	silent := object.union(object.remove(killed, ["raw"]), {"raw": {"galera": {"positions": {}, "untold": ["db-0", "db-1", "db-2"]}}})
	testing.expect(on(silent, evict("db-1")), "defer", {"galera.unknown"})
	testing.expect(on(silent, deploy("db-1")), "approve", set())
	order_on(silent, deploy("db-1")) == {}
	up := {"pods": {"db-1": {"ready": true, "available": true}}}
	not "galera.unknown" in on(silent, object.union(evict("db-1"), up)).codes
}

test_nobody_begins_beside_a_cluster_that_runs if {
	runs := object.union(outage({"db-0": at(148)}), {
		"pods": {"db-1": {"ready": true}, "db-2": {"ready": true}},
		"members": {"db-1": {"healthy": true, "caught_up": true}, "db-2": {"healthy": true, "caught_up": true}},
		"raw": {"galera": {"primary": ["db-1", "db-2"], "untold": []}},
	})
	testing.expect(on(runs, deploy("db-0")), "approve", set())
	order_on(runs, deploy("db-0")) == {}
}

test_a_member_without_data_never_begins if {
	one := outage({"db-0": {"empty": true}, "db-1": {"empty": true}, "db-2": at(3)})
	testing.expect(on(one, evict("db-0")), "defer", {"galera.not_most_advanced"})
	testing.expect(on(one, evict("db-2")), "approve", set())
	order_on(one, evict("db-2")) == {"galera-bootstrap": sprintf("%s:3", [history])}
}

test_when_all_data_are_gone_a_person_decides if {
	nothing := outage({name: {"empty": true} | some name in names})
	testing.expect(on(nothing, evict("db-0")), "deny", {"galera.no_data"})
	order_on(nothing, evict("db-0")) == {}
	testing.expect(on(nothing, deploy("db-0")), "approve", set())
}

test_data_are_not_gone_before_all_have_told if {
	silent := outage({"db-0": {"empty": true}, "db-1": {"empty": true}})
	testing.expect(on(silent, evict("db-0")), "defer", {"galera.position_unknown"})
}

test_data_of_two_clusters_are_not_compared if {
	other := outage({"db-0": at(132), "db-1": at(148), "db-2": object.union(at(900), {"uuid": "other"})})
	testing.expect(on(other, evict("db-2")), "deny", {"galera.two_histories"})
	order_on(other, evict("db-2")) == {}
	testing.expect(on(other, deploy("db-2")), "approve", set())
}

test_a_repair_is_let_through_and_ordered_to_begin_only_when_that_is_right if {
	testing.expect(on(killed, deploy("db-0")), "approve", set())
	order_on(killed, deploy("db-0")) == {}
	order_on(killed, deploy("db-1")) == {"galera-bootstrap": sprintf("%s:148", [history])}
	order_on(killed, {"operation": {"type": "scale-in", "pod": "db-1"}}) == {}
	testing.expect(on(outage({}), deploy("db-1")), "approve", set())
	order_on(outage({}), deploy("db-1")) == {}
}

# The others would begin without its rows, and once they are a majority its claims are deleted.
test_nobody_takes_rows_along_that_the_others_lack if {
	every type in ["scale-in", "swap"] {
		leave := {"operation": {"type": type, "stage": "remove", "pod": "db-1"}}
		testing.expect(on(killed, leave), "defer", {"galera.rows_needed", "guard.wide_fault"})
		testing.expect(on(object.union(object.remove(killed, ["raw"]), {"raw": {"galera": {"untold": names}}}), leave), "defer", {"galera.rows_needed", "guard.wide_fault"})
		testing.expect(on(killed, object.union(leave, {"bootstrapping": true})), "approve", set())
		down := {"pods": {"db-1": {"ready": false}}, "members": {"db-1": {"healthy": false}}}
		testing.expect(ask(object.union(leave, down)), "approve", set())
		testing.expect(on(object.union(killed, {"raw": {"galera": {"primary": ["db-0"]}}}), leave), "defer", {"guard.wide_fault"})
	}
	testing.expect(on(killed, {"operation": {"type": "swap", "stage": "remove", "pod": "db-1", "cause": "node-lost"}}), "approve", set())
}

# Its agent waits with the others and tells its position anew, which the pod that is gone had told.
test_a_pod_that_comes_back_is_not_ordered_to_begin if {
	back := {"operation": {"type": "scale-out", "cause": "restore", "pod": "db-1"}, "pods": {"db-1": {"phase": "Missing"}}}
	testing.expect(on(killed, back), "approve", set())
	order_on(killed, back) == {}
}

# The first pods

founding(pod) := {
	"application": "db", "policy": "galera", "bootstrapping": true,
	"sets": {"db": {"replicas": 3, "max_unavailable": 1}},
	"operation": {"type": "scale-out", "pod": pod}, "waiting": names,
}

first_order(spec) := p if {
	w := testing.world(spec)
	p := policy.parameters with input as w.input with data.facts as w.facts
}

test_the_first_pod_begins_once if {
	every pod in names { testing.expect(judge(testing.world(founding(pod))), "approve", set()) }
	first_order(founding("db-0")) == {"galera-bootstrap": "new"}
	first_order(founding("db-1")) == {}
	first_order(object.union(founding("db-0"), {"bootstrapping": false})) == {}
}

# Nobody answers, so another may have begun.
test_a_first_pod_that_is_made_again_does_not_begin_at_once if {
	again := object.union(founding("db-0"), {"operation": {"type": "deployment"}, "pods": {"db-0": {"ready": false}}})
	testing.expect(judge(testing.world(again)), "approve", set())
	first_order(again) == {}
}

test_an_index_is_a_number if {
	first_order(object.union(founding("db-10"), {"waiting": ["db-9"]})) == {}
	first_order(object.union(founding("db-9"), {"waiting": ["db-10"]})) == {"galera-bootstrap": "new"}
}

test_a_first_start_that_failed_is_tried_again if {
	nothing := object.union(outage({name: {"empty": true} | some name in names}), {"bootstrapping": true})
	testing.expect(on(nothing, evict("db-0")), "approve", set())
	order_on(nothing, evict("db-0")) == {"galera-bootstrap": "new"}
	testing.expect(on(nothing, evict("db-1")), "defer", {"galera.not_most_advanced"})
}

test_data_of_a_set_before_are_kept if {
	kept := object.union(killed, {"bootstrapping": true})
	order_on(kept, evict("db-1")) == {"galera-bootstrap": sprintf("%s:148", [history])}
	order_on(kept, evict("db-0")) == {}
}

test_a_member_comes_back_with_the_data_that_it_has if testing.expect(
	ask({"operation": {"type": "scale-out", "pod": "db-3", "old_claims": [{"name": "data-db-3", "age_seconds": 864000}]}}),
	"approve", set(),
)

test_a_member_that_has_just_become_synced_is_waited_for if {
	testing.expect(on(seen("just_synced"), deploy("db-1")), "defer", {"galera.settling"})
	testing.expect(on(seen("just_synced"), deploy("db-2")), "approve", set())
	every spec in [{"pods": {"db-1": {"ready": false, "available": false}}}, {"members": {"db-1": {"healthy": false}}}] {
		testing.expect(on(seen("just_synced"), object.union(deploy("db-1"), spec)), "approve", set())
	}
}

synced_for(seconds) := {"raw": {"galera": {"synced_since": {"db-2": data.apps.galera_test.recorded.steady.now - seconds}}}}

test_five_seconds_are_enough if {
	testing.expect(ask(object.union(deploy("db-1"), synced_for(4))), "defer", {"galera.settling"})
	testing.expect(ask(object.union(deploy("db-1"), synced_for(5))), "approve", set())
}

test_the_only_member_with_weight_stays if {
	weighted := seen("one_has_all_weight")
	testing.expect(on(weighted, deploy("db-0")), "defer", {"galera.no_weight"})
	testing.expect(on(weighted, deploy("db-1")), "approve", set())
	every spec in [
		{"pods": {"db-0": {"ready": false, "available": false}}},
		{"raw": {"galera": {"members": {"db-0": {"size": 1}}}}},
		{"raw": {"galera": {"members": {"db-0": {"status": "non-Primary"}}}}},
	] {
		testing.expect(on(weighted, object.union(deploy("db-0"), spec)), "approve", set())
	}
	every going in [{"in_flight": {"db-0": {"type": "deployment"}}}, {"pods": {"db-0": {"terminating": true}}}] {
		"galera.no_weight" in on(weighted, object.union(deploy("db-1"), going)).codes
	}
}

test_the_one_of_two_members_that_has_the_weight_stays if {
	third := [sprintf("%s/db-2", [part]) | some part in ["pods", "members", "raw/galera/members"]]
	pair := object.union(json.remove(seen("one_has_all_weight"), third), {"raw": {"galera": {
		"members": {"db-0": {"size": 2}, "db-1": {"size": 2}},
		"primary": ["db-0", "db-1"],
	}}})
	"galera.no_weight" in on(pair, deploy("db-0")).codes
}

test_a_stop_waits_neither_for_weight_nor_for_settling if {
	every name in ["one_has_all_weight", "just_synced"] {
		every w in testing.stops(seen(name)) { testing.expect(judge(w), "approve", set()) }
	}
}
