package acm.pace_test

import data.acm.checks.pace
import data.acm.testing

ask(limits, spec) := testing.library(object.union(
	{
		"pods": {"db-0": {}, "db-1": {}, "db-2": {}},
		"operation": {"type": "deployment", "pod": "db-1", "revision_from": "r1", "revision_to": "r2"},
		"options": {"operations": testing.every_type, "pace": limits},
	},
	spec,
))

message(d) := concat("|", sort({r.message | some r in d.reasons}))

later(d, code, wait) if {
	testing.expect(d, "defer", {code})
	d.retry_after == wait
}

changed(seconds) := {"last_change": testing.now - seconds}

soak := {"soak_seconds": 300}

test_a_change_soaks if {
	d := ask(soak, changed(299.5))
	later(d, "pace.soak", 0.5)
	testing.expect(ask(soak, changed(300)), "approve", set())
	later(ask({"soak_seconds": 100000}, changed(0)), "pace.soak", 86400)
}

test_the_pause_names_its_end if {
	every later_by in [0, 200] {
		d := ask(soak, object.union(changed(0.5), {"now": testing.now + later_by}))
		message(d) == "a pause of 300 seconds follows the last change; it ends at 2025-12-01 00:05:00 UTC at the earliest"
	}
	endswith(message(ask({"soak_seconds": 100000000000}, changed(0))), "ends at 2255-03-14 16:00:00 UTC at the earliest")
}

test_a_change_under_way_has_not_soaked if {
	every step in [{"type": "deployment"}, {"type": "scale-out"}] {
		d := ask(soak, {"in_flight": {"db-2": step}})
		later(d, "pace.soak", 5)
		message(d) == "steps in flight: 1; the next pod goes 300 seconds after the last of them"
	}
	testing.expect(ask({"soak_seconds": 0}, {"in_flight": {"db-2": {"type": "deployment"}}}), "approve", set())
	testing.expect(ask({"max_per_hour": 9}, {"in_flight": {"db-2": {"type": "deployment"}}}), "approve", set())
}

approved(ages) := {"history": {"approved": [at | some age in ages; at := testing.now - age]}}

test_so_many_an_hour if {
	two := {"max_per_hour": 2}
	d := ask(two, approved([10, 3599, 3600]))
	later(d, "pace.rate", 1)
	message(d) == "2 pods were approved within the last hour, which is the limit of checks.pace.max_per_hour"
	testing.expect(ask(two, approved([10, 3600, 3601])), "approve", set())
	testing.expect(ask(two, approved([10])), "approve", set())
	later(ask(two, approved([10, 20, 30])), "pace.rate", 3580)
}

short(age) := object.union(approved([10]), {"history": {"since": testing.now - age}})

test_a_short_memory_is_unknown if {
	d := ask({"max_per_hour": 2}, short(600))
	later(d, "pace.unknown", 3000)
	message(d) == "approvals are known for the last 600 seconds only, and checks.pace.max_per_hour needs a full hour"
	testing.expect(ask({"max_per_hour": 2}, short(3600)), "approve", set())
	later(ask({"max_per_hour": 1}, short(600)), "pace.rate", 3590)
	testing.expect(ask(soak, short(600)), "approve", set())
}

bake := {"canary_bake_seconds": 1800}

available(seconds) := {"operation": {"canaries_done_at": testing.now - seconds}}

test_canaries_bake if {
	d := ask(bake, available(1790))
	later(d, "pace.canary", 10)
	message(d) == "the canaries have been available for 1790 of 1800 seconds"
	testing.expect(ask(bake, available(1800)), "approve", set())
	later(ask({"canary_bake_seconds": 100000}, available(0)), "pace.canary", 86400)
}

test_canaries_that_are_not_all_available_have_not_begun if {
	d := ask(bake, {})
	later(d, "pace.canary", 5)
	message(d) == "canaries must have been available for 1800 seconds; some are not available, or the set has none"
}

test_a_canary_does_not_wait_for_itself if testing.expect(ask(bake, {"operation": {"canary": true}}), "approve", set())

test_only_new_revisions_have_canaries if {
	testing.expect(ask(bake, {"operation": {"revision_to": "r1"}}), "approve", set())
	testing.expect(ask(bake, {"operation": {"type": "disruption"}}), "approve", set())
	testing.expect(ask(soak, {}), "approve", set())
}

all_limits := object.union_n([soak, bake, {"max_per_hour": 1}])

hurried := object.union_n([changed(1), approved([1]), {"in_flight": {"db-2": {"type": "deployment"}}}])

forgetful := object.union(all_limits, {"max_per_hour": 2})

test_each_limit_speaks_for_itself if {
	testing.expect(ask(all_limits, hurried), "defer", {"pace.soak", "pace.rate", "pace.canary"})
	testing.expect(ask(forgetful, object.union(hurried, short(600))), "defer", {"pace.soak", "pace.unknown", "pace.canary"})
}

test_what_is_down_does_not_wait if {
	down := object.union(hurried, {"pods": {"db-1": {"ready": false}}})
	testing.expect(ask(all_limits, down), "approve", set())
	testing.expect(ask(forgetful, object.union(down, short(600))), "approve", set())
}

test_a_pod_that_is_out_of_service_does_not_wait if testing.expect(
	ask(all_limits, object.union(hurried, {"pods": {"db-1": {"ready": false}}, "operation": {"out_of_service": true}})),
	"approve", set(),
)

test_a_pod_that_joins_does_not_wait if testing.expect(
	ask(all_limits, object.union(hurried, {"operation": {"type": "scale-out", "pod": "db-3"}})),
	"approve", set(),
)

test_unknown_times_wait if {
	w := testing.world({
		"pods": {"db-1": {}},
		"operation": {"type": "deployment", "pod": "db-1"},
		"options": {"pace": soak},
	})
	pace.defer == set() with input as w.input
	every blind in ["now", "totals/last_change", "in_flight", "history/since", "history/approved", "operation/canary", "options/pace/soak_seconds"] {
		some r in pace.defer with input as json.remove(w.input, [blind])
		r.code == "pace.unknown"
	}
	down := object.union(w.input, {"target": {"down": true, "goes_down": false}})
	pace.defer == set() with input as json.remove(down, ["now"])
}
