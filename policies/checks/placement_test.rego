package acm.placement_test

import data.acm.testing

# db-1 is moved to another node; its shard has a second copy on db-0.
base := {
	"pods": {
		"db-0": {"node": "n-a", "zone": "a"}, "db-1": {"node": "n-b", "zone": "b"},
		"db-1-i1": {"node": "n-c", "zone": "a"}, "db-2": {"node": "n-d", "zone": "d"},
	},
	"shards": {"orders": {"leader": "db-0", "replicas": ["db-0", "db-1"]}, "logs": {"leader": "db-2", "replicas": ["db-2"]}},
	"operation": {"type": "swap", "stage": "remove", "pod": "db-1", "counterpart": "db-1-i1"},
	"options": {"operations": testing.every_type, "placement": {}},
}

ask(spec) := testing.library(object.union(base, spec))

beside := {"pods": {"db-1-i1": {"node": "n-a"}}}

test_a_pod_may_move_to_a_node_without_copies if {
	testing.expect(ask({}), "approve", set())
	testing.expect(ask({"pods": {"db-1-i1": {"node": "n-d"}}}), "approve", set())
}

test_a_pod_stays_while_its_successor_is_beside_another_copy if {
	every stage in ["drain", "remove"] {
		d := ask(object.union(beside, {"operation": {"stage": stage}}))
		testing.expect(d, "defer", {"placement.together"})
		some r in d.reasons
		contains(r.message, "db-1-i1 shares node n-a with other copies (shard orders with db-0)")
	}
}

test_a_shard_that_the_input_does_not_list_counts_too if {
	first := {sprintf("a%d", [i]): {"replicas": ["db-1", "db-2"]} | some i in numbers.range(10, 29)}
	testing.expect(ask({"shards": first}), "approve", set())
	testing.expect(ask(object.union(beside, {"shards": first})), "defer", {"placement.together"})
	without_copy := object.union(first, {"a30": {"replicas": ["db-1", "db-2"]}, "orders": {"replicas": ["db-0"]}})
	testing.expect(ask(object.union(beside, {"shards": without_copy})), "approve", set())
}

test_its_own_copies_are_no_others if {
	own := {"shards": {"orders": {"replicas": ["db-0", "db-1", "db-1-i1"]}}, "pods": {"db-1-i1": {"node": "n-b"}}}
	testing.expect(ask(own), "approve", set())
}

test_zones_can_be_kept_apart_too if {
	testing.expect(ask({"options": {"placement": {"apart": "zone"}}}), "defer", {"placement.together"})
	testing.expect(ask({"options": {"placement": {"apart": "zone"}}, "pods": {"db-1-i1": {"zone": "c"}}}), "approve", set())
}

test_only_a_pod_that_is_up_and_moves_is_held_back if {
	testing.expect(ask(object.union(beside, {"pods": {"db-1": {"ready": false}}})), "approve", set())
	testing.expect(ask(object.union(beside, {"operation": {"type": "disruption"}})), "approve", set())
	testing.expect(ask(object.union(beside, {"operation": {"stage": "add", "pod": "db-1-i1", "counterpart": "db-1"}})), "approve", set())
}

test_a_rebuilt_pod_has_no_successor_to_wait_for if {
	rebuild := json.remove(base, ["operation/counterpart", "pods/db-1-i1"])
	testing.expect(testing.library(rebuild), "approve", set())
}

test_an_unknown_place_is_no_good_one if {
	testing.expect(ask({"pods": {"db-1-i1": {"node": ""}}}), "defer", {"placement.unknown"})
	blind := object.remove(base, ["shards"])
	testing.expect(testing.library(blind), "defer", {"placement.unknown"})
	testing.expect(testing.library(object.union(blind, {"operation": {"type": "disruption"}})), "approve", set())
}
