package acm.zones_test

import data.acm.checks.zones
import data.acm.testing

# Two pods in each of the zones a, b and c, in turn.
base := {
	"pods": {sprintf("db-%d", [i]): {"zone": ["a", "b", "c"][i % 3]} | some i in numbers.range(0, 5)},
	"operation": {"type": "scale-in", "pod": "db-5"},
	"options": {"operations": testing.every_type, "zones": {"min_left": 3}},
}

ask(spec) := testing.library(object.union(base, spec))

# The set is to keep n pods.
keep(n) := {"pods": {sprintf("db-%d", [i]): {"wanted": false} | some i in numbers.range(n, 5)}}

test_enough_zones_are_left if {
	testing.expect(ask({}), "approve", set())
	testing.expect(ask(keep(3)), "approve", set())
}

test_too_few_are_seen_before_the_first_pod_goes if {
	d := ask(keep(2))
	testing.expect(d, "deny", {"zones.left"})
	some r in d.reasons
	r.message == "scaling in removes the last pod of db in zone c; 2 zones would be left, 3 needed; keep more replicas, or remove other indices"
}

test_a_step_that_is_in_flight_counts if testing.expect(
	ask({"in_flight": {"db-2": {"type": "scale-in"}}}),
	"deny", {"zones.left"},
)

test_what_is_denied_is_not_unknown if {
	w := testing.world(object.union(base, keep(2)))
	zones.defer == set() with input as w.input
}

test_one_zone_less_may_be_enough_whatever_is_unknown if {
	enough := object.union(keep(2), {"options": {"zones": {"min_left": 2}}})
	testing.expect(ask(enough), "approve", set())
	testing.expect(ask(object.union(enough, {"pods": {"db-6": {"node": ""}}})), "approve", set())
}

test_a_pod_whose_zone_keeps_others_may_go if testing.expect(
	ask(object.union(keep(2), {"operation": {"pod": "db-4"}})),
	"approve", set(),
)

test_it_is_said_before_the_pod_is_out_of_service if testing.expect(
	ask(object.union(keep(2), {"operation": {"stage": "drain"}})),
	"deny", {"zones.left"},
)

test_the_zone_of_a_pod_that_is_down_counts if testing.expect(
	ask(object.union(keep(2), {"pods": {"db-5": {"ready": false}}})),
	"deny", {"zones.left"},
)

test_other_operations_keep_the_pod if {
	every type in ["deployment", "disruption", "swap"] {
		testing.expect(ask(object.union(keep(2), {"operation": {"type": type}})), "approve", set())
		testing.expect(ask(object.union(keep(2), {"operation": {"type": type}, "pods": {"db-1": {"zone": ""}}})), "approve", set())
	}
}

test_other_sets_do_not_count if testing.expect(
	ask(object.union(keep(2), {"pods": {"proxy-0": {"zone": "c"}, "proxy-1": {"zone": ""}}})),
	"deny", {"zones.left"},
)

test_claims_are_in_no_zone if testing.expect(
	ask(object.union(keep(2), {"operation": {"stage": "release", "pod": "db-6"}})),
	"approve", set(),
)

test_a_pod_without_a_zone_may_be_in_another_one if {
	testing.expect(ask(object.union(keep(2), {"pods": {"db-1": {"zone": ""}}})), "defer", {"zones.unknown"})
	testing.expect(ask({"pods": {"db-1": {"zone": ""}}}), "approve", set())
}

test_a_pod_whose_zone_keeps_others_goes_whatever_is_unknown if testing.expect(
	ask(object.union(keep(2), {"operation": {"pod": "db-3"}, "pods": {"db-1": {"zone": ""}}})),
	"approve", set(),
)

test_the_pod_itself_has_no_known_zone if testing.expect(
	ask(object.union(keep(2), {"pods": {"db-5": {"zone": ""}}})),
	"defer", {"zones.unknown"},
)

test_unknown_zones_wait if {
	w := testing.world(object.union(base, keep(2)))
	every field in ["target/zones", "target/zones/left", "target/zones/unplaced", "target/zones/last", "options/zones/min_left"] {
		some r in zones.defer with input as json.remove(w.input, [field])
		r.code == "zones.unknown"
	}
}
