package apps.consul_test

import data.acm
import data.acm.testing
import data.apps.consul as policy
import data.apps.consul_test.collected

judge(w) := d if {
	d := testing.decide(testing.outputs(policy.deny, policy.defer, {x | x := policy.approve})) with input as w.input with data.facts as w.facts
}

# The recordings are answers of real servers, without the fields that no mapping reads.
step(recording, type, pod, changes) := judge(testing.world(object.union_n([recording, {"operation": {"type": type, "pod": pod}}, changes])))

codes(decision) := {r.code | some r in decision.reasons}

test_options if acm.option_errors(data.apps.consul.config) == set()

test_never_approves_blind if {
	every w in testing.blind("consul") { judge(w).verdict != "approve" }
}

test_denials_and_notes_of_the_library_are_passed_on if {
	r := {"code": "stop.part", "message": "a part"}
	policy.deny == {r} with acm.deny as {r}
	r in policy.warn with acm.warn as {r}
}

test_a_follower_goes if testing.expect(step(collected.steady, "deployment", "consul-0", {}), "approve", set())

test_the_leader_goes_last if {
	testing.expect(step(collected.steady, "deployment", "consul-1", {"waiting": ["consul-0"]}), "defer", {"leader.last"})
	testing.expect(step(collected.steady, "deployment", "consul-1", {}), "approve", set())
}

# Autopilot answers 429 then. Kubernetes still calls the pod Ready.
test_a_failed_voter_holds_the_others if {
	"quorum.majority" in codes(step(collected.one_down, "disruption", "consul-0", {}))
	testing.expect(step(collected.one_down, "disruption", "consul-2", {}), "approve", set())
}

test_a_server_that_does_not_vote_yet_holds_the_others if {
	joining := {"members": {"consul-2": {"voter": false, "caught_up": false}}}
	"caught_up.lagging" in codes(step(collected.steady, "deployment", "consul-0", joining))
}

# The recording is steady with another answer of consul-2. Autopilot's report may still be about the server's former process.
test_a_server_that_reaches_no_leader_is_not_known_to_have_caught_up if {
	collected.one_without_leader.members["consul-2"].unknown.caught_up
	testing.expect(step(collected.one_without_leader, "deployment", "consul-2", {}), "approve", set())
}

test_a_release_goes_once_the_election_is_known_to_fail if {
	servers := object.keys(collected.steady.pods)
	blind := json.remove(collected.steady, ["members", "election"])
	electing := {"healthy": true, "condition": {"name": "no_leader", "message": "reaches no leader", "ends": "itself"}}
	stuck := {"healthy": true, "condition": {"name": "election_fails", "message": "has no leader", "ends": "configuration", "serves": false}}
	step(blind, "deployment", "consul-2", {"members": {name: electing | some name in servers}}).verdict == "defer"
	step(blind, "deployment", "consul-2", {"members": {name: stuck | some name in servers}}).verdict == "approve"
	step(blind, "disruption", "consul-2", {"members": {name: stuck | some name in servers}}).verdict == "defer"
}

test_conditions if {
	collected.one_without_leader.members["consul-2"].condition.name == "no_leader"
	every name in ["steady", "one_down"] {
		every member in collected[name].members { not member.condition }
	}
}

# Autopilot adds a server as a non-voter, and promotes it only once it is healthy. So a replacement cannot cost the majority.
test_a_replacement_joins_beside_the_voter_that_has_stopped if {
	add := {"operation": {"stage": "add", "incarnation": 1, "counterpart": "consul-2"}}
	testing.expect(step(collected.one_down, "swap", "consul-2-i1", add), "approve", set())
}
