package apps.default_test

import data.acm
import data.acm.testing
import data.apps.default as policy

base := {"application": "web", "policy": "default", "pods": {name: {} | some name in names}}

names := {sprintf("web-%d", [i]) | some i in numbers.range(0, 7)}

judge(w) := d if {
	d := testing.decide(testing.outputs(policy.deny, policy.defer, {x | x := policy.approve})) with input as w.input with data.facts as w.facts
}

ask(spec) := judge(testing.world(object.union(base, spec)))

# What the policy says on facts that the collector gives: acm/internal/facts/kubernetes has a test that records them.
# There are eight pods. The cases besides steady:
#   one_crashes: web-3 crashes.
#   one_leaves: web-3 is deleted, and stays Ready until it ends.
#   no_room: no node takes web-7.
#   node_silent: the node of web-1 and web-5 does not report.
on(name, spec) := judge(testing.world(object.union_n([
	{"application": "web", "policy": "default"},
	testing.recorded(data.apps.default_test.recorded[name]),
	spec,
])))

deploy(pod) := {"operation": {"type": "deployment", "pod": pod}}

test_options if acm.option_errors(data.apps.default.config) == set()

test_never_approves_blind if {
	worlds := testing.blind("default")
	count(worlds) == 48
	every w in worlds { judge(w).verdict != "approve" }
}

test_a_healthy_application_may_do_everything if {
	every type in ["scale-in", "deployment", "disruption", "swap"] {
		testing.expect(ask({"operation": {"type": type, "pod": "web-3"}}), "approve", set())
	}
}

test_a_pod_may_be_added if testing.expect(ask({"operation": {"type": "scale-out", "pod": "web-8"}}), "approve", set())

test_the_first_pod_may_be_added if testing.expect(
	judge(testing.world({"policy": "default", "bootstrapping": true, "operation": {"type": "scale-out", "pod": "app-0"}})),
	"approve", set(),
)

test_a_quarter_may_be_down if testing.expect(
	ask({"operation": {"type": "deployment", "pod": "web-3"}, "in_flight": {"web-7": {"type": "deployment"}}}),
	"approve", set(),
)

test_more_than_a_quarter_waits if testing.expect(
	ask({
		"operation": {"type": "deployment", "pod": "web-3"},
		"in_flight": {"web-7": {"type": "deployment"}, "web-6": {"type": "disruption"}},
	}),
	"defer", {"budget.set"},
)

test_a_pod_that_is_down_may_be_replaced if testing.expect(
	ask({"operation": {"type": "deployment", "pod": "web-3"}, "pods": {"web-3": {"ready": false}, "web-4": {"ready": false}}}),
	"approve", set(),
)

test_a_wide_fault_stops_everything_else if testing.expect(
	ask({"operation": {"type": "scale-out", "pod": "web-8"}, "pods": {"web-3": {"ready": false}, "web-4": {"ready": false}}}),
	"defer", {"guard.wide_fault"},
)

test_a_steady_application_is_changed_two_by_two if {
	testing.expect(on("steady", deploy("web-3")), "approve", set())
	testing.expect(on("steady", object.union(deploy("web-3"), {"in_flight": {"web-7": {"type": "deployment"}}})), "approve", set())
	testing.expect(
		on("steady", object.union(deploy("web-3"), {"in_flight": {"web-6": {"type": "disruption"}, "web-7": {"type": "deployment"}}})),
		"defer", {"budget.set"},
	)
}

# Kubernetes calls all of these pods Running, but for the one that has no node.

test_a_pod_that_crashes_leaves_room_for_one if {
	testing.expect(on("one_crashes", deploy("web-3")), "approve", set())
	testing.expect(on("one_crashes", deploy("web-5")), "approve", set())
	testing.expect(on("one_crashes", object.union(deploy("web-5"), {"in_flight": {"web-7": {"type": "deployment"}}})), "defer", {"budget.set"})
}

test_a_pod_that_leaves_counts_as_down_while_it_is_ready if {
	data.apps.default_test.recorded.one_leaves.facts.pods["web-3"].ready
	testing.expect(on("one_leaves", deploy("web-5")), "approve", set())
	testing.expect(on("one_leaves", object.union(deploy("web-5"), {"in_flight": {"web-7": {"type": "deployment"}}})), "defer", {"budget.set"})
}

test_a_pod_without_a_node_is_down if {
	testing.expect(on("no_room", object.union(deploy("web-5"), {"in_flight": {"web-3": {"type": "deployment"}}})), "defer", {"budget.set"})
	testing.expect(on("no_room", deploy("web-7")), "approve", set())
}

test_a_node_that_is_silent_stops_what_is_up if {
	testing.expect(on("node_silent", deploy("web-2")), "defer", {"budget.set", "guard.wide_fault"})
	testing.expect(on("node_silent", {"operation": {"type": "scale-out", "pod": "web-8"}}), "defer", {"guard.wide_fault"})
	every pod in ["web-1", "web-5"] {
		testing.expect(on("node_silent", deploy(pod)), "approve", set())
	}
}

test_denials_of_the_library_are_passed_on if {
	r := {"code": "quorum.single", "message": "the only voter"}
	policy.deny == {r} with acm.deny as {r}
}
