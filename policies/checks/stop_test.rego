package acm.stop_test

import data.acm.testing

names := ["db-0", "db-1", "db-2"]

# All sets are scaled to 0, and db-2 is the first to go.
base := {
	"pods": {name: {"wanted": false} | some name in names},
	"members": testing.voters(names, "db-0"),
	"sets": {"db": {"replicas": 0, "max_unavailable": 1}},
	"operation": {"type": "scale-in", "pod": "db-2"},
	"options": {"operations": testing.every_type, "quorum": {}, "stop": {"ignores": ["quorum"]}},
}

ask(spec) := testing.library(object.union(base, spec))

down := {"members": {"db-1": {"healthy": false}}}

others(replicas) := {"sets": {"proxy": {"replicas": replicas, "max_unavailable": 1}}, "pods": {"proxy-0": {}}}

test_what_keeps_the_application_serving_does_not_count if {
	testing.expect(ask(down), "approve", set())
	testing.expect(ask(object.union(down, {"options": {"stop": {"ignores": []}}})), "deny", {"quorum.scale_in"})
	testing.notes(object.union(base, down)) == {"quorum.scale_in (disabled)"}
}

test_it_counts_for_everything_else if {
	testing.expect(ask(object.union(down, {"sets": {"db": {"replicas": 1}}})), "deny", {"quorum.scale_in"})
	testing.expect(ask(object.union(down, {"operation": {"type": "deployment"}, "pods": {"db-2": {"wanted": true}}})), "defer", {"quorum.majority"})
}

test_stopping_is_not_deleting if {
	d := ask({"operation": {"deletes_data": true}})
	testing.expect(d, "deny", {"stop.deletes_data"})
	some r in d.reasons
	contains(r.message, "set it to Retain")
	testing.expect(ask({"operation": {"deletes_data": true}, "sets": {"db": {"replicas": 2}}}), "approve", set())
}

test_voters_stay_while_other_sets_go_on if {
	d := ask(others(1))
	testing.expect(d, "deny", {"stop.part"})
	some r in d.reasons
	r.message == "set db cannot be scaled to 0 while other sets of the application need it (proxy); scale those to 0 too to stop the whole application, or keep at least 1 replica"
	testing.expect(ask(others(0)), "approve", set())
	testing.expect(ask(object.union(others(1), {"members": {"proxy-0": {}, "db-2": {"voter": false}}})), "approve", set())
	testing.expect(ask(object.union(others(1), {"members": {"proxy-0": {}}})), "approve", set())
	testing.expect(ask(object.union(others(1), {"sets": {"db": {"replicas": 2}}})), "approve", set())
}

test_only_the_step_that_scales_a_pod_in_is_denied if {
	every step in [{"stage": "release"}, {"type": "swap", "stage": "remove"}] {
		d := ask({"operation": object.union(step, {"deletes_data": true})})
		not "stop.deletes_data" in d.codes
	}
}

test_the_claims_of_a_voter_that_has_left_are_not_held_up if {
	d := ask(object.union(others(1), {"operation": {"stage": "release"}}))
	not "stop.part" in d.codes
}

test_a_set_may_delete_its_claims_while_the_application_goes_on if testing.expect(
	ask(object.union(others(1), {"members": {"proxy-0": {}}, "operation": {"deletes_data": true}})),
	"approve", set(),
)

test_members_without_a_vote_neither_stay_nor_stand_in if {
	testing.expect(ask(object.union(others(1), {"members": {"db-2": {"voter": false}}})), "approve", set())
	testing.expect(ask(object.union(others(1), {"members": {"proxy-0": {"voter": false}}})), "deny", {"stop.part"})
}

test_so_do_the_only_copies if {
	testing.expect(copies(["db-1", "db-2"], {}), "deny", {"stop.part"})
	testing.expect(copies(["db-2", "proxy-0"], {}), "approve", set())
	testing.expect(copies(["db-1", "db-2"], {"drained": {}}), "defer", {"drained.not_empty"})
}

test_so_do_the_only_copies_of_a_shard_that_the_input_does_not_list if {
	first := {sprintf("a%d", [i]): {"replicas": ["db-2", "proxy-0"]} | some i in numbers.range(10, 29)}
	d := ask(object.union_n([others(1), {
		"members": {"db-0": {"voter": false}, "db-1": {"voter": false}, "db-2": {"voter": false}, "proxy-0": {}},
		"shards": object.union(first, {"s": {"replicas": ["db-1", "db-2"]}}),
	}]))
	testing.expect(d, "deny", {"stop.part"})
}

# Nobody votes but the proxy, and the pods have copies of a shard.
copies(pods, options) := ask(object.union_n([others(1), {
	"members": {"db-0": {"voter": false}, "db-1": {"voter": false}, "db-2": {"voter": false}, "proxy-0": {}},
	"shards": {"s": {"replicas": pods}},
	"options": options,
}]))
