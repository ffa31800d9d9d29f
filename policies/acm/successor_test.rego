package acm.successor_test

import data.acm.successor
import data.acm.testing

stays := {"ready": true, "schedulable": true, "maintenance": "none", "out_of_service": false}

pending := object.union(stays, {"drain_pending": true})

# db-0 leads and is drained. The node of db-1 is drained later, and that of db-2 is done.
base := {
	"pods": {"db-0": {}, "db-1": {}, "db-2": {}},
	"members": {"db-0": {"role": "leader"}, "db-1": {}, "db-2": {}},
	"nodes": {"node-db-1": pending, "node-db-2": stays},
	"operation": {"type": "disruption", "pod": "db-0"},
	"options": {},
}

# choice has what is defined of best and preferred.
choice(spec) := array.concat(
	[name | name := successor.best with input as w.input with data.facts as w.facts],
	[names | names := successor.preferred with input as w.input with data.facts as w.facts],
) if w := testing.world(object.union(base, spec))

test_a_node_that_is_done_comes_first if choice({}) == ["db-2", ["db-2"]]

test_equal_nodes_give_no_preference if {
	choice({"nodes": {"node-db-2": pending}}) == ["db-1"]
	choice({"nodes": {"node-db-1": {"drain_pending": false}}}) == ["db-1"]
	choice({"nodes": null}) == ["db-1"]
}

test_a_node_that_is_going_comes_after_a_pending_one if {
	every going in [{"schedulable": false}, {"maintenance": "temporary"}, {"maintenance": "permanent"}, {"ready": false}] {
		choice({"nodes": {"node-db-2": going}}) == ["db-1", ["db-1"]]
	}
}

# An upgrade often goes zone by zone, so a successor in the leader's zone might hand over before any member's node is done.
test_a_pending_node_of_another_zone_comes_first if {
	in_a := object.union(pending, {"zone": "a"})
	in_b := object.union(pending, {"zone": "b"})
	leaving := object.union(stays, {"zone": "a", "schedulable": false})
	choice({"nodes": {"node-db-0": leaving, "node-db-1": in_a, "node-db-2": in_b}}) == ["db-2", ["db-2"]]
	choice({"nodes": {"node-db-0": leaving, "node-db-1": in_b, "node-db-2": {"zone": "a"}}}) == ["db-2", ["db-2"]]
	choice({"nodes": {"node-db-0": leaving, "node-db-1": in_a, "node-db-2": {"zone": "b", "schedulable": false}}}) == ["db-1", ["db-1"]]
}

test_zones_make_no_difference_without_an_upgrade if {
	in_a := object.union(stays, {"zone": "a", "drain_pending": false})
	choice({"nodes": {"node-db-0": in_a, "node-db-1": in_a, "node-db-2": {"zone": "b"}}}) == ["db-1"]
}

test_an_unknown_node_is_not_done if choice({"pods": {"db-2": {"node": "other"}}}) == ["db-1"]

test_a_member_that_is_less_safe_is_never_named if {
	every member in [
		{"role": "learner"}, {"role": "observer"}, {"role": "arbiter"}, {"healthy": false}, {"caught_up": false}, {"voter": false},
		{"persists": false}, {"disk_error": "full"}, {"condition": {"name": "locked", "message": "is locked", "ends": "itself"}},
		{"role": "follower", "healthy": true, "unknown": {"caught_up": "no answer"}},
	] {
		choice({"members": {"db-2": member}}) == ["db-1"]
	}
}

test_nor_is_a_pod_that_is_less_safe if {
	choice({"pods": {"db-2": {"ready": false}}}) == ["db-1"]
	choice({"pods": {"db-2": {"ephemeral": true}}}) == ["db-1"]
	choice({"in_flight": {"db-2": {"type": "deployment"}}}) == ["db-1"]
}

test_a_drawback_that_all_have_does_not_count if {
	choice({"members": {"db-1": {"persists": false}, "db-2": {"persists": false}}}) == ["db-2", ["db-2"]]
}

test_the_best_has_the_least_lag if {
	choice({"members": {"db-2": {"lag": 1}}})[0] == "db-1"
	choice({"members": {"db-2": {"role": "follower", "healthy": true, "unknown": {"lag": "no answer"}}}})[0] == "db-1"
}

test_without_a_candidate_nobody_is_named if choice({"pods": {"db-1": {"ready": false}, "db-2": {"ready": false}}}) == []

test_a_leader_of_shards_needs_a_member_that_has_them_all if {
	both := {"leader": "db-0", "replicas": ["db-0", "db-1", "db-2"]}
	follows := {"leader": "db-1", "replicas": ["db-0", "db-1"]}
	choice({"election": {}, "members": {"db-0": {"role": "follower"}}, "shards": {"a": both, "b": follows}}) == ["db-2", ["db-2"]]
	choice({"election": {}, "members": {"db-0": {"role": "follower"}}, "shards": {"a": both, "b": object.union(both, {"in_sync": ["db-0", "db-1"]})}}) == ["db-1"]
	choice({"election": {}, "members": {"db-0": {"role": "follower"}}, "shards": {"b": follows}}) == []
}

test_the_list_fits_into_a_need if {
	names := [sprintf("db-%d", [i]) | some i in numbers.range(2, 20)]
	many := {name: {} | some name in names}
	count(choice({"pods": many, "members": many, "nodes": {concat("", ["node-", name]): stays | some name in names}})[1]) == 10

	long := concat("", [concat("", ["x" | some _ in numbers.range(1, 62)]), "-2"])
	choice({"pods": {"db-2": {"ready": false}, long: {"node": "node-db-2"}}, "members": {long: {}}}) == [long]
}
