package acm.requires_test

import data.acm.testing

base := {
	"pods": {"db-0": {}, "db-1": {}},
	"raw": {"http": {"health": {"status": false}, "db-1": {"load": 0}}},
	"operation": {"type": "deployment", "pod": "db-1"},
	"options": {"operations": testing.every_type, "requires": {"raw": ["http.health.status", "http.{pod}.load"]}},
}

ask(spec) := testing.library(object.union(base, spec))

test_what_is_there_is_enough_whatever_it_says if testing.expect(ask({}), "approve", set())

test_what_is_missing_is_named if {
	d := ask({"options": {"requires": {"raw": ["http.health.status", "http.health.since", "ldap.up"]}}})
	testing.expect(d, "defer", {"requires.missing"})
	some r in d.reasons
	r.message == "missing in data.facts.raw: http.health.since, ldap.up"
}

test_paths_of_any_length if {
	deep := {"raw": {"http": {"a": {"b": {"c": {"d": 1}}}, "text": "x"}, "word": "y"}}
	some_there := ["http", "word", "http.a", "http.text", "http.a.b.c.d"]
	testing.expect(ask(object.union(deep, {"options": {"requires": {"raw": some_there}}})), "approve", set())
	every path in ["https", "word.x", "http.text.x", "http.b", "http.a.c", "http.a.b.c.d.e"] {
		testing.expect(ask(object.union(deep, {"options": {"requires": {"raw": [path]}}})), "defer", {"requires.missing"})
	}
}

test_null_is_missing if testing.expect(ask({"raw": {"http": {"health": {"status": null}}}}), "defer", {"requires.missing"})

test_a_dead_source_is_missing if testing.expect(testing.library(object.remove(base, {"raw"})), "defer", {"requires.missing"})

test_of_each_pod_its_own if {
	d := ask({"operation": {"pod": "db-0"}})
	testing.expect(d, "defer", {"requires.missing"})
	{r.message | some r in d.reasons} == {"missing in data.facts.raw: http.db-0.load"}
}

test_a_pod_that_is_to_come_need_not_have_said_anything if {
	join := {"operation": {"type": "scale-out", "pod": "db-2"}}
	testing.expect(ask(join), "approve", set())
	testing.expect(ask(object.union(join, {"raw": {"http": {"health": {"status": null}}}})), "defer", {"requires.missing"})
}

empty := {"raw": {"http": null}}

test_a_repair_may_do_without if {
	down := {"pods": {"db-1": {"ready": false}}}
	testing.expect(ask(object.union(empty, down)), "approve", set())
	testing.expect(ask(object.union_n([empty, down, {"operation": {"type": "scale-in"}}])), "defer", {"requires.missing"})
}

test_the_first_pods_may_do_without if {
	join := {"operation": {"type": "scale-out", "pod": "db-2"}}
	testing.expect(ask(object.union_n([empty, join, {"bootstrapping": true}])), "approve", set())
	testing.expect(ask(object.union(empty, join)), "defer", {"requires.missing"})
	testing.expect(ask(object.union(empty, {"bootstrapping": true})), "defer", {"requires.missing"})
}

test_no_paths_are_no_consent if testing.expect(
	testing.library(object.union(object.remove(base, {"options"}), {"options": {"operations": testing.every_type, "requires": {}}})),
	"defer", {"requires.missing"},
)
