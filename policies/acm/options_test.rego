package acm.options_test

import data.acm
import data.acm.testing

good := {"operations": testing.every_type, "budget": {"zone": {"max_unavailable": "25%", "min_available": 2, "max_groups": 1}}}

names := "actions, budget, caught_up, drained, guard, leader, leaders, old_claims, operations, own, pace, placement, preparation, primary, quorum, requires, restart, shards, stop, traffic, window, zones"

errors(checks) := acm.option_errors({"checks": object.union(good, checks)})

overridden(override) := acm.option_errors({"checks": good, "overrides": [override]})

test_good_thresholds if {
	errors({}) == set()
	errors({"operations": {"types": ["deployment"]}}) == set()
	errors({
		"quorum": true,
		"leader": {"last": false, "transfer_first": true, "settle_seconds": 0.5, "absent_grace_seconds": 0},
		"caught_up": false,
		"guard": {"fraction": 1, "min_pods": 1},
	}) == set()
	errors({"quorum": {"spare": 0, "single_member": "allow", "lost_grace_seconds": 30}}) == set()
	errors({"budget": {"set": {"max_unavailable": 0}, "tier": {"max_unavailable": "100%"}, "node": {"max_unavailable": "5%"}}}) == set()
	errors({
		"leaders": true,
		"shards": {"leader_last": true, "transfer_first": true, "others_behind": "defer", "unsatisfiable": "allow", "give_up_seconds": 0, "catching_up_grace_seconds": 60},
		"drained": {"of": "leading"},
		"traffic": {"max_requests_per_second": 0.5},
		"zones": {"min_left": 1},
		"requires": {"raw": ["http.health.status", "http.{pod}"]},
	}) == set()
	errors({"window": {"allow": [{"from": "22:00", "to": "24:00"}]}}) == set()
	errors({"window": {
		"allow": [{"days": ["sat", "sun"], "from": "00:00", "to": "06:30", "timezone": "America/Argentina/Buenos_Aires"}],
		"freeze": [{"from": "2025-12-20T00:00:00+01:00", "to": "2025-12-19T23:00:01Z", "reason": "holidays"}],
	}}) == set()
	every pace in [{"soak_seconds": 60}, {"max_per_hour": 1}, {"canary_bake_seconds": 3600}] {
		errors({"pace": pace}) == set()
	}
	overridden({"match": {"set": "proxy", "type": "disruption", "stage": "remove"}, "checks": {"quorum": false, "budget": false}}) == set()
	overridden({"match": {"application": "a", "namespace": "n", "pod": "p", "cause": "node-lost"}, "checks": {}}) == set()
}

test_a_check_that_does_not_exist if {
	errors({"quorom": true}) == {sprintf("checks.quorom: no such check; known: %s", [names])}
}

test_an_option_that_does_not_exist if {
	errors({"leader": {"settle_second": 5}}) == {"checks.leader.settle_second: no such option; known: absent_grace_seconds, last, settle_seconds, transfer_first"}
}

test_a_limit_that_does_not_exist if {
	errors({"budget": {"set": {"maxUnavailable": 1}}}) == {"checks.budget.set.maxUnavailable: no such limit; known: at_once, max_groups, max_unavailable, min_available"}
}

test_values_of_the_wrong_shape if {
	wrong := {
		"checks.leader.last: string, want boolean": {"leader": {"last": "true"}},
		"checks.leader.settle_seconds: \"10\", want a number of seconds, 0 or more": {"leader": {"settle_seconds": "10"}},
		"checks.leader.settle_seconds: -1, want a number of seconds, 0 or more": {"leader": {"settle_seconds": -1}},
		"checks.budget.zone.max_unavailable: \"one\", want a number or \"25%\"": {"budget": {"zone": {"max_unavailable": "one"}}},
		"checks.budget.zone.max_unavailable: \"0%\", want a number or \"25%\"": {"budget": {"zone": {"max_unavailable": "0%"}}},
		"checks.budget.zone.max_unavailable: \"101%\", want a number or \"25%\"": {"budget": {"zone": {"max_unavailable": "101%"}}},
		"checks.budget.zone.max_unavailable: -1, want a number or \"25%\"": {"budget": {"zone": {"max_unavailable": -1}}},
		"checks.budget.zone.max_unavailable: 1.5, want a number or \"25%\"": {"budget": {"zone": {"max_unavailable": 1.5}}},
		"checks.budget.zone.min_available: \"25%\", want a whole number, 0 or more": {"budget": {"zone": {"min_available": "25%"}}},
		"checks.budget.zone.max_groups: true, want a whole number, 0 or more": {"budget": {"zone": {"max_groups": true}}},
		"checks.budget.set: number, want an object of limits": {"budget": {"set": 1}},
		"checks.budget.set: no limit; known: at_once, max_groups, max_unavailable, min_available": {"budget": {"set": {}}},
		"checks.budget.my-label: no such option; write the name in lower case with digits and _, as in max_lag_bytes": {"budget": {"my-label": {"max_unavailable": 1}}},
		"checks.quorum.spare: 0.5, want a whole number, 0 or more": {"quorum": {"spare": 0.5}},
		"checks.quorum.single_member: \"yes\", want one of \"allow\", \"deny\"": {"quorum": {"single_member": "yes"}},
		"checks.guard.fraction: 0, want a number above 0, at most 1": {"guard": {"fraction": 0}},
		"checks.guard.fraction: 1.5, want a number above 0, at most 1": {"guard": {"fraction": 1.5}},
		"checks.guard.fraction: 20, want a number above 0, at most 1": {"guard": {"fraction": 20}},
		"checks.guard.fraction: \"0.2\", want a number above 0, at most 1": {"guard": {"fraction": "0.2"}},
		"checks.guard.min_pods: 0, want a whole number, 1 or more": {"guard": {"min_pods": 0}},
		"checks.guard.min_pods: 1.5, want a whole number, 1 or more": {"guard": {"min_pods": 1.5}},
		"checks.operations.types: [\"deploy\"], want a list of deployment, disruption, scale-in, scale-out, swap": {"operations": {"types": ["deploy"]}},
		"checks.operations.types: [], want a list of deployment, disruption, scale-in, scale-out, swap": {"operations": {"types": []}},
		"checks.operations.types: \"swap\", want a list of deployment, disruption, scale-in, scale-out, swap": {"operations": {"types": "swap"}},
		"checks.leaders.of: no such option; known: none": {"leaders": {"of": "copies"}},
		"checks.traffic.max_requests_per_second: -1, want a number, 0 or more": {"traffic": {"max_requests_per_second": -1}},
		"checks.traffic.max_requests_per_second: \"10\", want a number, 0 or more": {"traffic": {"max_requests_per_second": "10"}},
		"checks.pace.max_per_hour: 0, want a whole number, 1 or more": {"pace": {"max_per_hour": 0}},
		"checks.requires.raw: [], want a list of paths such as \"http.health.status\"": {"requires": {"raw": []}},
		"checks.requires.raw: \"http\", want a list of paths such as \"http.health.status\"": {"requires": {"raw": "http"}},
		"checks.requires.raw: [\"http..status\"], want a list of paths such as \"http.health.status\"": {"requires": {"raw": ["http..status"]}},
		"checks.requires.raw: [1], want a list of paths such as \"http.health.status\"": {"requires": {"raw": [1]}},
		"checks.quorum: array, want true, false or an object of options": {"quorum": ["spare"]},
	}
	every text, checks in wrong {
		print(errors(checks))
		errors(checks) == {text}
	}
}

wrong_window(change) := errors({"window": {"allow": [object.union({"from": "22:00", "to": "06:00"}, change)]}})

wrong_freeze(change) := errors({"window": {"freeze": [object.union({"from": "2025-12-20T00:00:00Z", "to": "2026-01-06T00:00:00Z", "reason": "holidays"}, change)]}})

test_wrong_windows if {
	wrong_window({"days": ["monday"]}) == {"checks.window.allow[0].days: [\"monday\"], want a list of mon, tue, wed, thu, fri, sat, sun"}
	wrong_window({"days": []}) == {"checks.window.allow[0].days: [], want a list of mon, tue, wed, thu, fri, sat, sun"}
	every text in ["24:01", "9:00", "23:60", "22", "022:00", "22:000"] {
		wrong_window({"from": text}) == {sprintf("checks.window.allow[0].from: %q, want a time such as \"22:00\"", [text])}
	}
	wrong_window({"to": 6}) == {"checks.window.allow[0].to: 6, want a time such as \"22:00\""}
	every text in ["Berlin", "Local", "CET"] {
		wrong_window({"timezone": text}) == {sprintf("checks.window.allow[0].timezone: %q, want a time zone such as \"Europe/Berlin\"", [text])}
	}
	wrong_window({"timezone": 1}) == {"checks.window.allow[0].timezone: 1, want a time zone such as \"Europe/Berlin\""}
	wrong_window({"zone": "UTC"}) == {"checks.window.allow[0].zone: no such key; known: days, from, timezone, to"}
	errors({"window": {"allow": [{"from": "22:00"}]}}) == {"checks.window.allow[0].to: missing; want a time such as \"22:00\""}
	errors({"window": {"allow": ["22:00"]}}) == {"checks.window.allow[0]: string, want {days, from, timezone, to}"}
	errors({"window": {"allow": []}}) == {"checks.window.allow: [], want a list of {days, from, timezone, to}"}
	errors({"window": {"allow": {}}}) == {"checks.window.allow: {}, want a list of {days, from, timezone, to}"}
}

test_wrong_freezes if {
	every text in ["2025-12-20", "2025-12-20T00:00:00", "tomorrow"] {
		wrong_freeze({"from": text}) == {sprintf("checks.window.freeze[0].from: %q, want a time such as \"2026-12-24T00:00:00Z\"", [text])}
	}
	wrong_freeze({"to": 1764547200}) == {"checks.window.freeze[0].to: 1764547200, want a time such as \"2026-12-24T00:00:00Z\""}
	wrong_freeze({"to": "2025-12-20T01:00:00+01:00"}) == {"checks.window.freeze[0].to: \"2025-12-20T01:00:00+01:00\" is not after from"}
	wrong_freeze({"reason": ""}) == {"checks.window.freeze[0].reason: \"\", want a text"}
	wrong_freeze({"reason": 1}) == {"checks.window.freeze[0].reason: 1, want a text"}
}

test_checks_with_nothing_to_go_by if {
	want := {
		"checks.pace: nothing to go by; want canary_bake_seconds or max_per_hour or soak_seconds": {"pace": true},
		"checks.window: nothing to go by; want allow or freeze": {"window": {}},
		"checks.zones.min_left: missing; want a whole number, 1 or more": {"zones": true},
		"checks.traffic.max_requests_per_second: missing; want a number, 0 or more": {"traffic": true},
		"checks.requires.raw: missing; want a list of paths such as \"http.health.status\"": {"requires": true},
	}
	every text, checks in want {
		errors(checks) == {text}
	}
	errors({"pace": false, "window": false}) == set()
}

test_a_check_without_which_nothing_is_approved if {
	acm.option_errors({"checks": {"quorum": true}}) == {"checks.operations: missing or off; nothing would ever be approved"}
	acm.option_errors({"checks": {"operations": false}}) == {"checks.operations: missing or off; nothing would ever be approved"}
	acm.option_errors({}) == {"checks: missing; nothing would ever be approved"}
}

test_an_option_without_which_a_check_is_nothing if {
	want := "checks.operations.types: missing; want a list of deployment, disruption, scale-in, scale-out, swap"
	acm.option_errors({"checks": {"operations": {}}}) == {want}
	acm.option_errors({"checks": {"operations": true}}) == {want}
}

test_a_budget_without_a_limit_protects_nothing if {
	want := "checks.budget: no limit; want {\"<grouping>\": {\"max_unavailable\": 1}}"
	acm.option_errors({"checks": {"operations": testing.every_type, "budget": true}}) == {want}
	acm.option_errors({"checks": {"operations": testing.every_type, "budget": {}}}) == {want}
	acm.option_errors({"checks": {"operations": testing.every_type, "budget": false}}) == set()
}

test_keys_that_do_not_exist if {
	acm.option_errors({"checks": good, "override": []}) == {"override: no such key; known: checks, overrides"}
	overridden({"match": {}, "check": {}, "checks": {}}) == {"overrides[0].check: no such key; known: checks, match"}
}

test_documents_of_the_wrong_shape if {
	acm.option_errors([]) == {"config: array, want an object"}
	acm.option_errors({"checks": []}) == {"checks: array, want an object", "checks.operations: missing or off; nothing would ever be approved"}
	acm.option_errors({"checks": good, "overrides": {}}) == {"overrides: want a list of {match, checks}"}
	overridden("proxy") == {"overrides[0]: string, want {match, checks}"}
	overridden({"match": "proxy", "checks": {}}) == {"overrides[0].match: string, want an object"}
	overridden({"match": {}, "checks": "off"}) == {"overrides[0].checks: string, want an object"}
	overridden({"match": {}}) == {"overrides[0].checks: missing"}
	overridden({"checks": {}}) == {"overrides[0].match: missing"}
}

test_errors_in_overrides if {
	overridden({"match": {"set": "a"}, "checks": {"quorom": false}}) == {sprintf("overrides[0].checks.quorom: no such check; known: %s", [names])}
	overridden({"match": {"set": "a"}, "checks": {"leader": {"last": 1}}}) == {"overrides[0].checks.leader.last: number, want boolean"}
	overridden({"match": {"sets": "a"}, "checks": {}}) == {"overrides[0].match.sets: no such key; known: application, cause, namespace, pod, set, stage, type"}
	overridden({"match": {"set": 1}, "checks": {}}) == {"overrides[0].match.set: number, want string"}
	overridden({"match": {"type": "deploy"}, "checks": {}}) == {"overrides[0].match.type: no such word \"deploy\"; known: deployment, disruption, scale-in, scale-out, swap"}
	overridden({"match": {"stage": "Remove"}, "checks": {}}) == {"overrides[0].match.stage: no such word \"Remove\"; known: add, drain, release, remove, update"}
	overridden({"match": {"cause": "fun"}, "checks": {}}) == {"overrides[0].match.cause: no such word \"fun\"; known: canary, edit, eviction, maintenance, node-lost, rebuild, restart, restore, rollout"}
}

test_the_second_override_is_looked_at_too if {
	ok := {"match": {}, "checks": {}}
	acm.option_errors({"checks": good, "overrides": [ok, {"match": {}, "checks": {"x": true}}]}) == {sprintf("overrides[1].checks.x: no such check; known: %s", [names])}
}

test_all_errors_are_told_at_once if {
	count(errors({"quorom": true, "leader": {"last": 1, "first": true}})) == 3
}

test_a_value_fits_its_own_type_only if {
	values := {
		"operation types": ["swap"],
		"days": ["mon"],
		"time of day": "22:00",
		"time": "2026-12-24T00:00:00Z",
		"time zone": "Europe/Berlin",
		"number": 0,
	}
	fitting := {[type, of] | some type, _ in values; some of, value in values; acm.fits({"type": type}, value)}
	fitting == {[type, type] | some type, _ in values}
}

test_codes_are_checks_or_reasons if {
	errors({"stop": {"ignores": ["quorum", "leader.last"]}}) == set()
	every wrong in ["quorum", ["Quorum"], [1], ["quorum."], {"check": "quorum"}] {
		count(errors({"stop": {"ignores": wrong}})) == 1
	}
}

test_a_list_is_no_object if {
	not acm.fits({"type": "operation types"}, {"x": "swap"})
	not acm.fits({"type": "days"}, {"x": "mon"})
}

test_the_name_of_any_group_is_no_group if errors({"budget": {"*": {"max_unavailable": 1}}}) == {"checks.budget.*: no such option; write the name in lower case with digits and _, as in max_lag_bytes"}
