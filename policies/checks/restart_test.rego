package acm.restart_test

import data.acm.testing

checks(restart) := {"operations": testing.every_type, "quorum": {}, "restart": object.union(
	{"only_pod_ignores": ["quorum"], "final": ["quorum.majority"], "silent_ignores": ["quorum.unknown"]},
	restart,
)}

cluster(names, restart) := {
	"pods": {name: {} | some name in names},
	"members": testing.voters(names, "db-0"),
	"election": {"leader": "db-0"},
	"operation": {"type": "disruption", "pod": array.reverse(names)[0]},
	"options": checks(restart),
}

one := cluster(["db-0"], {})

two := cluster(["db-0", "db-1"], {"outage": "unavoidable"})

three := cluster(["db-0", "db-1", "db-2"], {"outage": "unavoidable"})

ask(spec, changes) := testing.library(object.union(spec, changes))

test_the_only_pod_goes_with_a_warning if {
	every type in ["deployment", "disruption"] {
		testing.expect(ask(one, {"operation": {"type": type}}), "approve", set())
	}
	testing.notes(one) == {"restart.outage", "quorum.single (disabled)"}
}

test_it_goes_without_facts if testing.expect(testing.library(object.remove(one, {"members", "election"})), "approve", set())

test_its_data_stays_protected if {
	testing.expect(ask(one, {"operation": {"type": "scale-in"}, "sets": {"db": {"replicas": 1}}}), "deny", {"quorum.single"})
	testing.notes(object.union(one, {"operation": {"type": "swap", "stage": "remove"}})) == set()
}

test_a_team_can_hold_it if {
	held := object.union(one, {"options": {"restart": {"outage": "never"}}})
	testing.expect(testing.library(held), "deny", {"quorum.single", "restart.held"})
	testing.notes(held) == set()
	testing.expect(ask(one, {"options": {"quorum": {"single_member": "deny"}}}), "deny", {"quorum.single"})
	testing.expect(ask(three, {"options": {"restart": {"outage": "never"}}}), "approve", set())
}

test_a_pod_that_is_down_needs_no_warning if testing.notes(object.union(one, {"pods": {"db-0": {"available": false}}, "members": {"db-0": {"healthy": false}}})) <= {"quorum.lost (disabled)"}

test_one_pod_of_a_larger_cluster_is_not_alone if {
	testing.expect(ask(one, {"members": testing.voters(["db-0", "far-0"], "db-0")}), "defer", {"quorum.majority"})
	testing.notes(object.union(one, {"sets": {"db": {"replicas": 2}}})) == set()
	testing.notes(object.union(three, {"sets": {"db": {"replicas": 1}}})) == set()
}

test_two_voters_go_only_with_consent if {
	testing.expect(ask(two, {"options": {"restart": {"outage": "only_pod"}}}), "defer", {"quorum.majority"})
	testing.notes(object.union(two, {"options": {"restart": {"outage": "only_pod"}}})) == set()
	testing.expect(testing.library(two), "approve", set())
	testing.notes(two) == {"restart.outage", "quorum.majority (disabled)"}
	testing.notes(object.union(two, {"operation": {"type": "scale-in"}})) == set()
}

test_the_consent_covers_nothing_that_waiting_mends if {
	testing.expect(ask(three, {"members": {"db-1": {"healthy": false}}}), "defer", {"quorum.majority"})
	testing.expect(ask(two, {"members": {"db-0": {"caught_up": false}}}), "defer", {"quorum.majority"})
	testing.notes(three) == set()
	testing.notes(object.union(three, {"members": {"db-2": {"voter": false}}})) == set()
}

silent(spec, pod) := object.union(json.remove(spec, [["members", pod]]), {"members": {pod: {"voter": true, "unknown": {"healthy": "no answer"}}}})

test_a_silent_voter_goes_while_the_others_hold_the_majority if {
	testing.expect(testing.library(silent(three, "db-2")), "approve", set())
	testing.expect(ask(silent(three, "db-2"), {"options": {"quorum": {"spare": 1}}}), "defer", {"quorum.unknown"})
	testing.expect(ask(silent(three, "db-2"), {"members": {"db-1": {"caught_up": false}}}), "defer", {"quorum.unknown"})
	testing.expect(testing.library(silent(two, "db-1")), "defer", {"quorum.lost", "quorum.unknown"})
}

test_a_scale_in_that_frees_quota_does_not_wait_for_the_pod_that_needs_it if {
	spec := {
		"pods": {"db-0": {"phase": "Missing"}, "db-1": {}, "db-2": {}, "db-3": {}},
		"members": object.union(testing.voters(["db-0", "db-1", "db-2", "db-3"], "db-1"), {"db-0": {"healthy": false, "caught_up": false}}),
		"operation": {"type": "scale-in", "pod": "db-3"},
		"options": {"operations": testing.every_type, "budget": {"application": {"max_unavailable": 1}}, "caught_up": {}},
	}
	testing.expect(testing.library(spec), "defer", {"budget.application", "caught_up.lagging"})
	testing.expect(ask(spec, {"operation": {"makes_room": true}}), "approve", set())
	testing.expect(ask(spec, {"operation": {"makes_room": true}, "members": {"db-2": {"caught_up": false}}}), "defer", {"caught_up.lagging"})
}
