package apps.elasticsearch_test

import data.acm.testing

# What the ACM is asked for, where no agent runs.
acts := {"runs_actions": true}

for_acm(d) := {r.need.action | some r in d.reasons; r.need.by_acm}

test_the_acm_excludes_a_node_and_owes_the_undo if {
	d := on("green", object.union(scale_in("es-2"), acts))
	{[r.need.action, r.need.undo] | some r in d.reasons; r.need.by_acm} == {["allocation.exclude", true]}
}

test_the_exclusion_stays_while_the_shards_move if {
	excluded := {"raw": {"elasticsearch": {"excluded": ["es-2"]}}}
	for_acm(on("green", object.union_n([scale_in("es-2"), excluded, acts]))) == {"allocation.exclude"}
}

test_the_exclusion_of_an_empty_node_outlasts_the_bundles_own_reasons if {
	every code, health in {"elasticsearch.recovering": {"initializing_shards": 1}, "elasticsearch.red": {"status": "red"}} {
		waits := object.union(scale_in("es-3"), {"raw": {"elasticsearch": {"health": health}}})
		d := on("es3_drained", object.union(waits, acts))
		testing.expect(d, "defer", {code})
		for_acm(d) == {"allocation.exclude"}
		every r in on("es3_drained", waits).reasons { not r.need }
	}
}
