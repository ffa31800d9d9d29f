package apps.vault_test

import data.acm
import data.acm.testing
import data.apps.vault as policy
import data.apps.vault_test.collected

judge(w) := d if {
	d := testing.decide(testing.outputs(policy.deny, policy.defer, {x | x := policy.approve})) with input as w.input with data.facts as w.facts
}

# The recordings are answers of real servers, without the fields that no mapping reads.
step(recording, type, pod, changes) := judge(testing.world(object.union_n([recording, {"operation": {"type": type, "pod": pod}}, changes])))

codes(decision) := {r.code | some r in decision.reasons}

test_options if acm.option_errors(data.apps.vault.config) == set()

test_never_approves_blind if {
	every w in testing.blind("vault") { judge(w).verdict != "approve" }
}

test_denials_and_notes_of_the_library_are_passed_on if {
	r := {"code": "stop.part", "message": "a part"}
	policy.deny == {r} with acm.deny as {r}
	r in policy.warn with acm.warn as {r}
}

test_a_standby_goes if testing.expect(step(collected.steady, "deployment", "vault-1", {}), "approve", set())

test_the_active_server_goes_last if {
	testing.expect(step(collected.steady, "deployment", "vault-0", {"waiting": ["vault-1"]}), "defer", {"leader.last"})
	testing.expect(step(collected.steady, "deployment", "vault-0", {}), "approve", set())
}

# Many probes call a sealed server Ready, so that a person can reach it to unseal it.
test_a_sealed_server_holds_the_others if {
	collected.one_sealed.pods["vault-2"].ready
	"caught_up.lagging" in codes(step(collected.one_sealed, "disruption", "vault-1", {}))
	testing.expect(step(collected.one_sealed, "disruption", "vault-2", {}), "approve", set())
}

test_a_sealed_server_says_so if {
	collected.one_sealed.members["vault-2"].condition.name == "sealed"
	not collected.one_sealed.members["vault-1"].condition
}

# These answers follow Vault's API documentation. The last pod has a proxy that answers in place of its server.
test_each_trouble_has_its_condition if {
	{pod: member.condition.name | some pod, member in collected.troubles.members} == {
		"vault-2": "uninitialized", "vault-3": "removed", "vault-4": "no_active_server", "vault-5": "disconnected", "vault-6": "copying",
	}
}

test_a_rollout_goes_on_while_all_servers_are_sealed if {
	sealed := collected.one_sealed.members["vault-2"]
	all_sealed := {"members": {"vault-0": sealed, "vault-1": sealed}}
	testing.expect(step(collected.one_sealed, "deployment", "vault-2", all_sealed), "approve", set())
}

# The recording is steady without the Raft indexes of vault-2. Vault omits an index that is 0, and the log has fewer than 1,000 entries.
test_a_server_without_an_index_is_not_known_to_have_caught_up if {
	collected.one_without_index.members["vault-2"].unknown.caught_up
	"caught_up.unknown" in codes(step(collected.one_without_index, "deployment", "vault-1", {}))
	testing.expect(step(collected.one_without_index, "deployment", "vault-2", {}), "approve", set())
}

listed(spec, voters, others) := object.union(
	json.remove(spec, ["raw/http/raft"]),
	{"raw": {"http": {"raft": {"vault-0": {"voters": voters, "others": others}}}}},
)

test_a_voter_without_a_pod_counts if {
	testing.expect(step(listed(collected.steady, 5, 0), "deployment", "vault-1", {}), "defer", {"quorum.majority"})
	testing.expect(step(listed(collected.steady, 2, 1), "deployment", "vault-1", {}), "defer", {"quorum.majority"})
}

test_voters_that_are_not_listed_are_unknown if {
	unlisted := json.remove(collected.steady, ["raw/http/raft"])
	testing.expect(step(unlisted, "deployment", "vault-1", {}), "defer", {"quorum.unknown"})
	accepted := {"options": object.union(data.apps.vault.config.checks, {"own": {"accept_unseen": true}})}
	testing.expect(step(unlisted, "deployment", "vault-1", accepted), "approve", set())
}

two := listed(json.remove(collected.steady, ["pods/vault-2", "members/vault-2", "raw/http/vault-2"]), 2, 0)

test_two_servers_cannot_spare_one if {
	testing.expect(step(two, "deployment", "vault-1", {}), "defer", {"quorum.majority"})
	testing.expect(step(two, "scale-out", "vault-2", {}), "approve", set())
}

test_storage_in_consul_needs_no_majority if {
	in_consul := {"raw": {"http": {"vault-0": {"committed": 0}, "vault-1": {"committed": 0}}}}
	testing.expect(step(two, "deployment", "vault-1", in_consul), "approve", set())
}

test_a_removed_server_has_no_vote if {
	removed := {"raw": {"http": {"connected": {"vault-1": false}}}}
	testing.expect(step(two, "scale-in", "vault-1", removed), "approve", set())
}

test_an_only_server_goes if {
	one := json.remove(two, ["pods/vault-1", "members/vault-1", "raw/http/vault-1", "raw/http/raft"])
	testing.expect(step(one, "deployment", "vault-0", {}), "approve", set())
}

test_an_unready_server_that_votes_stays_while_another_is_sealed if {
	"quorum.majority" in codes(step(collected.one_sealed, "deployment", "vault-1", {"pods": {"vault-1": {"ready": false, "available": false}}}))
	"quorum.majority" in codes(step(collected.steady, "deployment", "vault-1", {"in_flight": {"vault-2": {"type": "deployment"}}}))
}

test_a_silent_server_may_vote_while_its_pod_is_ready if {
	silent := object.union(json.remove(two, ["members/vault-1"]), {"members": {"vault-1": {"unknown": {"healthy": "no answer"}}}})
	"quorum.majority" in codes(step(silent, "deployment", "vault-1", {}))
	not "quorum.majority" in codes(step(silent, "deployment", "vault-1", {"pods": {"vault-1": {"ready": false, "available": false}}}))
}

test_a_step_that_stops_no_server_costs_no_vote if testing.expect(step(two, "scale-out", "vault-1", {}), "approve", set())

test_the_majority_counts_from_the_first_entry_of_the_log if {
	first := {"raw": {"http": {pod: {"committed": 1, "applied": 1} | some pod in ["vault-0", "vault-1"]}}}
	testing.expect(step(two, "deployment", "vault-1", first), "defer", {"quorum.majority"})
}

warnings(type) := {r.code | some r in said} if {
	w := testing.world(object.union(collected.steady, {"operation": {"type": type, "pod": "vault-2"}}))
	said := policy.warn with input as w.input with data.facts as w.facts
}

test_a_scale_in_says_that_it_leaves_a_peer_behind if {
	"vault.stays_peer" in warnings("scale-in")
	not "vault.stays_peer" in warnings("deployment")
}
