package acm.old_claims_test

import data.acm.checks.old_claims
import data.acm.testing

names := ["db-0", "db-1", "db-2"]

base := {
	"pods": {name: {} | some name in names},
	"members": testing.voters(names, "db-0"),
	"operation": {"type": "scale-out", "pod": "db-3", "old_claims": [{"name": "data-db-3", "age_seconds": 864000}, {"name": "log-db-3", "age_seconds": 864000}]},
	"options": {"operations": testing.every_type, "old_claims": {}},
}

ask(spec) := testing.library(object.union(base, spec))

test_a_pod_that_was_scaled_in_does_not_come_back_with_its_old_data if {
	d := ask({})
	testing.expect(d, "deny", {"old_claims.outdated"})
	d.retry_after == 30
	some r in d.reasons
	contains(r.message, "kubectl delete pvc -n default data-db-3 log-db-3;")
}

test_a_new_pod_comes if {
	testing.expect(testing.library(json.remove(base, ["operation/old_claims"])), "approve", set())
	testing.expect(ask({"operation": {"old_claims": []}}), "approve", set())
}

test_it_comes_when_nobody_knows_the_members_either if testing.expect(
	testing.library(object.remove(base, ["members"])),
	"deny", {"old_claims.outdated"},
)

test_a_person_may_want_the_data if testing.expect(ask({"disabled": {"old_claims": {}}}), "approve", set())

test_a_lost_pod_has_its_own_data if {
	testing.expect(ask({"pods": {"db-3": {"phase": "Missing"}}}), "approve", set())
	testing.expect(ask({"operation": {"cause": "restore"}}), "approve", set())
	testing.expect(ask({"operation": {"cause": "edit"}}), "deny", {"old_claims.outdated"})
}

test_an_application_that_begins_has_nothing_newer if testing.expect(ask({"bootstrapping": true}), "approve", set())

# Scaled to zero at night, and back in the morning: db-0 is up, the others follow.
test_a_set_that_was_scaled_to_zero_comes_back_as_a_whole if {
	morning := {
		"pods": {"db-0": {}, "proxy-0": {}},
		"members": testing.voters(["db-0"], "db-0"),
		"operation": object.union(base.operation, {"pod": "db-1", "progress": {"total": 3, "done": 1, "running": 1, "waiting": 1, "denied": 0}}),
		"in_flight": {"db-2": {"type": "scale-out"}},
		"options": base.options,
	}
	testing.expect(testing.library(morning), "approve", set())
	more := object.union(morning, {"pods": {"db-5": {}}})
	testing.expect(testing.library(more), "deny", {"old_claims.outdated"})
}

# With an empty volume it would vote without what it has agreed to.
test_a_member_that_never_left_returns_with_its_data if {
	testing.expect(ask({"members": {"db-3": {"healthy": false, "caught_up": false}}}), "approve", set())
	testing.expect(ask({"members": {"server-4": {"healthy": false, "caught_up": false}}}), "approve", set())
	testing.expect(ask({"members": {"db-3": {"voter": false}}}), "deny", {"old_claims.outdated"})
	testing.expect(ask({"members": {"server-4": {"voter": false}}}), "deny", {"old_claims.outdated"})
}

test_an_agent_sees_to_old_data if {
	options := {"options": {"old_claims": {"agent": "agent"}}}
	testing.expect(ask(options), "deny", {"old_claims.outdated"})
	testing.expect(ask(object.union(options, {"pods": {"db-1": {"groups": {"agent": "db"}}}})), "approve", set())
}

test_where_only_old_voters_do_harm_others_come if {
	of_voters := {"options": {"old_claims": {"of": "voters"}}}
	testing.expect(ask(of_voters), "deny", {"old_claims.outdated"})
	testing.expect(testing.library(object.remove(object.union(base, of_voters), ["members"])), "deny", {"old_claims.outdated"})
	brokers := object.union(of_voters, {"operation": {"pod": "broker-1"}, "pods": {"broker-0": {}}})
	testing.expect(ask(object.union(brokers, {"members": {"broker-0": {"voter": false}}})), "approve", set())
	testing.expect(ask(object.union(brokers, {"members": {"broker-0": {"voter": true}}})), "deny", {"old_claims.outdated"})
}

test_only_who_is_added_is_asked_about if {
	every type in ["deployment", "disruption", "scale-in"] {
		testing.expect(ask({"operation": {"type": type, "pod": "db-1"}}), "approve", set())
	}
	testing.expect(ask({"operation": {"type": "swap", "pod": "db-1-i1", "counterpart": "db-1"}}), "approve", set())
}

test_the_size_of_the_set_must_be_known if {
	w := testing.world(base)
	some r in old_claims.deny with input as json.remove(w.input, ["target/groups/set"]) with data.facts as w.facts
	r.code == "old_claims.outdated"
}
