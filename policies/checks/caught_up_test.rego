package acm.caught_up_test

import data.acm.checks.caught_up
import data.acm.testing

names := ["db-0", "db-1", "db-2"]

base := {
	"pods": {name: {} | some name in names},
	"members": testing.voters(names, "db-0"),
	"operation": {"type": "deployment", "pod": "db-1"},
	"options": {"operations": testing.every_type, "caught_up": {}},
}

ask(spec) := testing.library(object.union(base, spec))

message(d) := concat("|", sort({r.message | some r in d.reasons}))

behind := {"caught_up": false, "lag": 9000}

broken := {"healthy": false, "caught_up": false}

test_all_caught_up_is_well if testing.expect(ask({}), "approve", set())

test_a_ready_member_that_lags_stops_the_others if {
	d := ask({"members": {"db-2": behind}})
	testing.expect(d, "defer", {"caught_up.lagging"})
	message(d) == "not caught up: db-2"
}

test_an_unhealthy_member_stops_the_others if testing.expect(
	ask({"members": {"db-2": {"healthy": false}}}),
	"defer", {"caught_up.lagging"},
)

test_the_broken_member_goes_first if {
	both := {"members": {"db-1": broken, "db-2": behind}}
	testing.expect(ask(both), "approve", set())
	testing.expect(ask(object.union(both, {"operation": {"pod": "db-0"}})), "defer", {"caught_up.lagging"})
}

test_a_member_that_only_lags_waits_for_the_others if testing.expect(
	ask({"members": {"db-1": behind, "db-2": behind}}),
	"defer", {"caught_up.lagging"},
)

test_the_only_one_that_lags_goes_first if testing.expect(ask({"members": {"db-1": behind}}), "approve", set())

test_a_dead_pod_goes_whoever_lags if testing.expect(
	ask({"pods": {"db-1": {"ready": false}}, "members": {"db-1": broken, "db-2": behind}}),
	"approve", set(),
)

test_a_pod_that_is_no_member_waits_for_the_members if testing.expect(
	ask({"pods": {"db-3": {}}, "members": {"db-2": behind}, "operation": {"pod": "db-3"}}),
	"defer", {"caught_up.lagging"},
)

test_a_pod_that_joins_waits_for_nobody if testing.expect(
	ask({"members": {"db-2": behind}, "operation": {"type": "scale-out", "pod": "db-3"}}),
	"approve", set(),
)

test_an_unknown_member_is_not_caught_up if {
	d := ask({"members": {"db-2": {"unknown": {"caught_up": "time-out"}, "healthy": true}}})
	testing.expect(d, "defer", {"caught_up.unknown"})
	message(d) == "not known whether caught up: db-2"
}

test_no_member_facts_are_not_caught_up if testing.expect(
	testing.library(object.remove(base, {"members"})),
	"defer", {"caught_up.unknown"},
)

test_no_member_facts_do_not_stop_a_repair if testing.expect(
	testing.library(object.union(object.remove(base, {"members"}), {"pods": {"db-1": {"ready": false}}})),
	"approve", set(),
)

test_no_member_facts_do_not_stop_a_pod_that_joins if testing.expect(
	testing.library(object.union(object.remove(base, {"members"}), {"operation": {"type": "scale-out", "pod": "db-3"}})),
	"approve", set(),
)

test_unknown_others_do_not_stop_a_repair if testing.expect(
	ask({"pods": {"db-1": {"ready": false}}, "members": {"db-1": broken, "db-2": {"unknown": {"caught_up": "time-out"}}}}),
	"approve", set(),
)

test_both_numbers_must_be_known if {
	w := testing.world(base)
	every field in ["lagging", "unknown"] {
		others := object.remove(w.input.target.others, {field})
		target := object.union(object.remove(w.input.target, {"others"}), {"others": others})
		some r in caught_up.defer with input as object.union(object.remove(w.input, {"target"}), {"target": target})
		r.code == "caught_up.unknown"
	}
}

test_an_effect_that_is_not_said_is_unknown if {
	w := testing.world(base)
	some r in caught_up.defer with input as object.remove(w.input, {"target"})
	r.code == "caught_up.unknown"
}

# A pod that serves nothing may go, unless it is on its way back.
catching_up := {"pods": {"db-1": {"ready": false, "since": testing.now - 600}}, "members": {"db-1": behind}}

test_a_member_that_catches_up_is_left_alone if {
	d := ask(catching_up)
	testing.expect(d, "defer", {"caught_up.catching_up"})
	message(d) == "db-1 is catching up and is left alone for 3600 seconds after it was last started or lost"
}

test_a_canceled_rebuild_does_not_wait_for_it if {
	testing.expect(ask(object.union(catching_up, {"operation": {"type": "disruption", "rollback": true}})), "approve", set())
	testing.expect(ask(object.union(catching_up, {"operation": {"type": "disruption"}})), "defer", {"caught_up.catching_up"})
}

test_a_rollback_or_a_fix_does_not_wait_for_it if {
	testing.expect(ask(object.union(catching_up, {"operation": {"rollback": true}})), "approve", set())
	testing.expect(ask(object.union(catching_up, {"operation": {"replaces_update": true}})), "approve", set())
}

test_two_updated_members_that_lag_do_not_wait_for_each_other if {
	going_back := {"operation": {"replaces_update": true}}
	testing.expect(ask(object.union(going_back, {"members": {"db-1": behind, "db-2": behind}})), "approve", set())
	testing.expect(ask(object.union(going_back, {"members": {"db-2": behind}})), "defer", {"caught_up.lagging"})
}

test_a_rebuild_does_not_wait_for_it if testing.expect(
	ask(object.union(catching_up, {"operation": {"type": "swap", "stage": "remove", "cause": "rebuild"}, "options": {"guard": {"rejoins_empty": "always"}}})),
	"approve", set(),
)

test_also_when_its_health_is_unknown if testing.expect(
	ask(object.union(catching_up, {"members": {"db-1": {"unknown": {"healthy": "time-out"}}}})),
	"defer", {"caught_up.catching_up"},
)

test_also_when_its_pod_is_ready if testing.expect(
	ask(object.union(catching_up, {"pods": {"db-1": {"ready": true}}})),
	"defer", {"caught_up.catching_up"},
)

test_a_member_that_crashes_is_not_catching_up if testing.expect(
	ask(object.union(catching_up, {"members": {"db-1": broken}})),
	"approve", set(),
)

test_a_member_that_has_caught_up_may_go if testing.expect(
	ask(object.union(catching_up, {"members": {"db-1": {"caught_up": true}}})),
	"approve", set(),
)

test_catching_up_does_not_last_for_ever if testing.expect(
	ask(object.union(catching_up, {"pods": {"db-1": {"since": testing.now - 3600}}})),
	"approve", set(),
)

test_the_grace_is_an_option if testing.expect(
	ask(object.union(catching_up, {"options": {"caught_up": {"catching_up_grace_seconds": 600}}})),
	"approve", set(),
)

test_claims_of_a_lagging_member_are_no_concern_of_this_check if testing.expect(
	ask(object.union(catching_up, {"operation": {"type": "scale-in", "stage": "release"}})),
	"approve", set(),
)

test_the_subject_is_the_only_member_that_lags if {
	{r.subject | some r in ask({"members": {"db-2": behind}}).reasons} == {"db-2"}
	{r.subject | some r in ask({"members": {"db-0": behind, "db-2": behind}}).reasons} == {""}
	{r.subject | some r in ask({"members": {"db-1": behind}, "pods": {"db-1": {"since": testing.now}}}).reasons} == {"db-1"}
}

unready_primary := {
	"operation": {"pod": "db-0"},
	"pods": {"db-0": {"ready": false}},
	"members": {"db-1": behind, "db-2": behind},
	"options": {"guard": {"data": "on_disk", "failover": "may_lose_writes"}},
}

test_an_unready_primary_waits_for_a_replica_that_has_its_writes if {
	every member in [{}, {"unknown": {"healthy": "time-out"}}] {
		"guard.data_unknown" in ask(object.union(unready_primary, {"members": {"db-0": member}})).codes
		"guard.data_unknown" in ask(object.union(unready_primary, {"members": {"db-0": member}, "bootstrapping": true})).codes
	}
	every change in [
		{"members": {"db-1": {"caught_up": true}}},
		{"members": {"db-0": {"role": "follower"}}},
		{"members": {"db-0": {"unknown": {"healthy": "refused"}}}, "pods": {"db-0": {"stopped": true}}},
		{"options": {"guard": {"accept_data_loss": true}}},
		{"options": {"guard": {"failover": "keeps_writes"}}},
	] {
		not "guard.data_unknown" in ask(object.union(unready_primary, change)).codes
	}
}

sick_primary := object.union(unready_primary, {"members": {"db-0": {"healthy": false, "role": "leader"}}})

test_an_unhealthy_primary_waits_for_a_replica_that_has_its_writes if {
	unseen := {"unknown": {"caught_up": "no answer"}, "caught_up": true}
	every ready in [true, false] {
		spec := object.union(sick_primary, {"pods": {"db-0": {"ready": ready}}})
		"guard.data_unknown" in ask(spec).codes
		"guard.data_unknown" in ask(json.remove(spec, ["options/guard/failover"])).codes
		"guard.data_unknown" in ask(object.union(spec, {"members": {"db-1": unseen, "db-2": unseen}})).codes
		every change in [
			{"members": {"db-1": {"caught_up": true}}},
			{"members": {"db-0": {"role": "follower"}, "db-1": {"role": "leader"}}},
			{"pods": {"db-0": {"stopped": true, "ready": false}}},
			{"options": {"guard": {"accept_data_loss": true}}},
			{"options": {"guard": {"failover": "keeps_writes"}}},
			{"bootstrapping": true},
		] {
			not "guard.data_unknown" in ask(object.union(spec, change)).codes
		}
	}
}

test_an_unhealthy_member_without_a_role_waits_only_beside_lag if {
	with_peers := {"operation": {"type": "deployment", "pod": "db-0"}, "pods": {"db-0": {}, "db-1": {}}, "options": unready_primary.options}
	sick := {"healthy": false, "unknown": {"role": "there is no leader"}}
	every row in [[{"healthy": true, "caught_up": false}, true], [{"healthy": true, "caught_up": true}, false], [broken, false]] {
		d := testing.library(object.union(with_peers, {"members": {"db-0": sick, "db-1": row[0]}}))
		row[1] == ("guard.data_unknown" in d.codes)
	}
}

outsider := {"caught_up": false, "voter": false, "condition": {"name": "not_a_member", "message": "is no member", "ends": "command", "copy_counts": false}}

beside_outsider(seconds) := {"pods": {"db-3": {"since": testing.now - seconds}}, "members": {"db-3": object.union({"healthy": true}, outsider)}}

test_a_pod_that_is_no_member_holds_nothing if testing.expect(ask(beside_outsider(120)), "approve", set())

test_a_pod_that_is_no_member_hides_no_member_that_lags if {
	d := ask(object.union(beside_outsider(120), {"members": {"db-2": behind}}))
	message(d) == "not caught up: db-2"
}

test_a_pod_that_may_be_about_to_join_is_awaited if {
	testing.expect(ask(beside_outsider(119)), "defer", {"caught_up.lagging"})
	joins := {"in_flight": {"db-3": {"type": "scale-out"}}}
	testing.expect(ask(object.union(beside_outsider(120), joins)), "defer", {"caught_up.lagging"})
}

stuck(ends) := {"caught_up": false, "condition": {"name": "paused", "message": "has paused", "ends": ends, "copy_counts": false}}

test_members_that_are_stuck_do_not_wait_for_each_other if {
	both := {"members": {"db-1": stuck("configuration"), "db-2": stuck("configuration")}}
	testing.expect(ask(both), "approve", set())
	testing.expect(ask(object.union(both, {"operation": {"pod": "db-0"}})), "defer", {"caught_up.lagging"})
	"caught_up.lagging" in ask(object.union(both, {"operation": {"type": "scale-in"}})).codes
	"caught_up.lagging" in ask({"members": {"db-1": stuck("itself"), "db-2": behind}}).codes
	"caught_up.lagging" in ask({"members": {"db-0": stuck("command"), "db-2": behind}, "operation": {"pod": "db-0"}}).codes
}

test_a_member_that_is_scaled_in_need_not_catch_up if {
	just_started := {"members": {"db-2": behind}, "pods": {"db-2": {"since": testing.now - 1}}}
	"caught_up.catching_up" in ask(object.union(just_started, {"operation": {"pod": "db-2"}})).codes
	testing.expect(ask(object.union(just_started, {"operation": {"type": "scale-in", "pod": "db-2"}})), "approve", set())
}
