package acm.leaders_test

import data.acm.checks.leaders
import data.acm.testing

led(n) := {sprintf("slots-%d", [i]): {"leader": sprintf("db-%d", [i]), "replicas": [sprintf("db-%d", [i]), sprintf("db-%d", [i + 3])]} |
	some i in numbers.range(0, n - 1)
}

base := {
	"pods": {sprintf("db-%d", [i]): {} | some i in numbers.range(0, 5)},
	"shards": led(3),
	"operation": {"type": "deployment", "pod": "db-1"},
	"options": {"operations": testing.every_type, "leaders": {}},
}

ask(spec) := testing.library(object.union(base, spec))

test_one_of_three_leaders_may_go if testing.expect(ask({}), "approve", set())

test_the_second_leader_waits_for_one_that_is_going_down if {
	d := ask({"in_flight": {"db-0": {"type": "disruption"}}})
	testing.expect(d, "defer", {"leaders.majority"})
	some r in d.reasons
	r.message == "1 of 3 shards would have a leader that is up, 2 needed"
	not r.need
}

test_the_second_leader_waits_for_one_that_is_down if testing.expect(ask({"pods": {"db-0": {"ready": false}}}), "defer", {"leaders.majority"})

two_down := {"pods": {"db-0": {"ready": false}, "db-2": {"ready": false}}}

test_a_replica_costs_no_leader if testing.expect(ask(object.union(two_down, {"operation": {"pod": "db-4"}})), "approve", set())

test_a_leader_that_is_down_costs_nothing if testing.expect(ask(object.union(two_down, {"operation": {"pod": "db-0"}})), "approve", set())

test_nor_does_a_pod_that_joins if testing.expect(
	ask(object.union(two_down, {"operation": {"type": "scale-out", "pod": "db-6"}})),
	"approve", set(),
)

test_with_two_shards_leadership_moves_first if {
	few := object.union(object.remove(base, {"shards"}), {"shards": led(2)})
	d := testing.library(few)
	testing.expect(d, "defer", {"leaders.majority"})
	some r in d.reasons
	r.need == {"action": "leader.transfer", "subject": "db-1"}
	testing.expect(testing.library(object.union(few, {"operation": {"pod": "db-4"}})), "approve", set())
}

test_unknown_leaders_wait if {
	blind := object.remove(base, {"shards"})
	testing.expect(testing.library(blind), "defer", {"leaders.unknown"})
	testing.expect(testing.library(object.union(blind, {"pods": {"db-1": {"ready": false}}})), "approve", set())
}

test_all_numbers_must_be_known if {
	w := testing.world(base)
	every field in ["up", "up_after", "needed"] {
		some r in leaders.defer with input as json.remove(w.input, [sprintf("target/leaders/%s", [field])])
		r.code == "leaders.unknown"
	}
}
