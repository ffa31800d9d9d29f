package acm.exemption_test

import data.acm.exemption
import data.acm.testing
import data.acm.verdict

checks := {"operations": testing.every_type, "guard": {"data": "on_disk"}}

step(pods, operation, options) := {
	"pods": {pod: {} | some pod in pods},
	"members": testing.voters(pods, "db-0"),
	"operation": object.union({"type": "disruption", "pod": "db-0"}, operation),
	"options": object.union(checks, options),
}

three := ["db-0", "db-1", "db-2"]

listed := ["team", "etcd"]

# One step for each row of the table.
steps := {
	"only_pod": step(["db-0"], {}, {"restart": {"only_pod_ignores": listed}}),
	"silent_member": object.union(step(three, {"pod": "db-1"}, {"restart": {"silent_ignores": listed}}), {"members": {"db-1": {"unknown": {"healthy": "time-out"}}}}),
	"accepted_outage": step(["db-0", "db-1"], {}, {"restart": {"outage": "unavoidable", "final": listed}}),
	"cure": object.union(step(three, {"type": "deployment"}, {"restart": {}}), {"members": {"db-0": {"condition": alarm}}}),
	"halted_member": object.union(step(three, {}, {"restart": {"halted_ignores": listed}}), {"members": {"db-0": {"condition": halt}}}),
	"never_served": object.union(step(three, {}, {}), {"bootstrapping": true, "members": {"db-0": {"healthy": false}}}),
	"deadline": step(three, {"deadline": testing.now + 600}, {}),
	"unseen_drain": object.remove(step(three, {"unseen": true}, {}), ["members"]),
	"accepted_loss": step(three, {"type": "swap", "stage": "remove", "cause": "rebuild", "accepts_data_loss": true}, {"guard": {"rejoins_empty": "always"}}),
	"step_consent": consenting({}),
}

consenting(changes) := step(three, {"id": "db-0-dis-1", "stage": "remove"}, {"operations": {"consents": [object.union(
	{"operation": "db-0-dis-1", "pod": "db-0", "stage": "remove", "reasons": ["etcd.membership_unknown", "policy.error"], "until": testing.now + 1},
	changes,
)]}})

alarm := {"name": "alarm", "message": "has an alarm", "ends": "configuration", "serves": false}

halt := {"name": "halt", "message": "has halted", "ends": "restart"}

said(changes) := object.union(
	{"approve": {true}, "deny": set(), "defer": set(), "warn": set(), "library": set(), "added": set(), "about": {"bundle": "etcd", "costs_data": []}},
	changes,
)

judge(spec, changes) := v if {
	w := testing.world(spec)
	v := verdict.of(said(changes)) with input as w.input with data.facts as w.facts
}

lifts(spec, reason) if judge(spec, {"defer": {object.union({"message": "m"}, reason)}}).verdict == "approve"

test_each_row_has_a_step if {
	object.keys(steps) == object.keys(exemption.table)
	every name, spec in steps {
		w := testing.world(spec)
		name in exemption.in_force with input as w.input with data.facts as w.facts
	}
}

test_nothing_automatic_lifts_a_reason_that_costs_data if {
	every name, row in exemption.table {
		is_bound_by_law(name, row)
	}
}

is_bound_by_law(_, row) if row.consent

is_bound_by_law("never_served", _) if {
	lifts(steps.never_served, {"code": "guard.not_on_disk"})
	every code in ["guard.disk_fails", "guard.unsaved", "caught_up.unknown"] { not lifts(steps.never_served, {"code": code}) }
}

is_bound_by_law(name, _) if {
	reason := {"code": "etcd.membership_unknown", "kind": "preference"}
	not lifts(steps[name], reason)
	lifts(steps[name], object.union(reason, {"cost": "outage"}))
}

test_a_consent_lifts_only_its_reasons_of_its_step if {
	reason := {"code": "etcd.membership_unknown"}
	lifts(consenting({}), reason)
	every code in ["etcd.absent_voter", "policy.error"] { not lifts(consenting({}), {"code": code}) }
	every other in [{"operation": "db-0-dis-2"}, {"pod": "db-1"}, {"stage": "release"}, {"until": testing.now}, {"reasons": ["etcd"]}] {
		not lifts(consenting(other), reason)
	}
}

test_a_teams_preference_that_costs_data_stays if {
	preference := {"code": "team.backup", "message": "m", "kind": "preference"}
	lifts(steps.deadline, preference)
	not lifts(steps.deadline, object.union(preference, {"cost": "data"}))
	judge(steps.deadline, {"defer": {preference}, "about": {"costs_data": ["team.backup"]}}).verdict == "defer"
	not lifts(object.union(steps.deadline, {"options": {"guard": {"accept_data_loss": true}}}), object.union(preference, {"cost": "data"}))
}

test_only_a_deferred_preference_gives_way_and_only_near_the_deadline if {
	preference := {"code": "team.sale", "message": "m", "kind": "preference"}
	not lifts(step(three, {"deadline": testing.now + 601}, {}), preference)
	not lifts(steps.deadline, {"code": "quorum.majority"})
	judge(steps.deadline, {"deny": {preference}}).verdict == "deny"
	judge(steps.deadline, {"defer": {{"kind": "preference"}}}).verdict == "defer"
}

test_a_lifted_reason_becomes_a_warning if {
	judge(steps.only_pod, {"deny": {{"code": "team.never", "message": "m"}}}).warn == {{
		"code": "team.never", "message": "m", "disabled": true, "would": "deny", "excuse": {"why": "this is the only pod"},
	}}
}

test_a_list_does_not_cover_a_policys_code_by_the_bundles_prefix if {
	every code, want in {"etcd.backup": "defer", "team.backup": "approve"} {
		reason := {"code": code, "message": "m"}
		judge(steps.only_pod, {"defer": {reason}, "added": {reason}}).verdict == want
	}
}

test_a_cure_lifts_a_bundles_wait_for_health if {
	every code in ["etcd.members_unknown", "rabbitmq.alarm"] { lifts(steps.cure, {"code": code}) }
	every code in ["galera.position_unknown", "guard.data_unknown", "mongodb.backup", "patroni.paused", "team.unknown"] { not lifts(steps.cure, {"code": code}) }
	alarmed := {"code": "rabbitmq.alarm", "message": "m"}
	judge(steps.cure, {"deny": {alarmed}}).verdict == "deny"
	judge(steps.cure, {"defer": {alarmed}, "approve": set()}).defer == {alarmed}
}

test_an_unseen_drain_lifts_only_what_lacks_facts_about_members if {
	every reason in [{"code": "caught_up.unknown"}, {"code": "team.lag", "kind": "unknown"}, {"code": "requires.missing"}] { lifts(steps.unseen_drain, reason) }
	every reason in [{"code": "zones.unknown"}, {"code": "team.lag"}, {"code": "team.unknown", "kind": "final"}] { not lifts(steps.unseen_drain, reason) }
	judge(steps.unseen_drain, {"deny": {{"code": "team.unknown", "message": "m"}}}).verdict == "deny"
}

test_an_unseen_drain_waits_where_the_acm_would if {
	unknown := {"code": "caught_up.unknown"}
	without_pvc := object.union(steps.unseen_drain, {"pods": {"db-0": {"ephemeral": true}}})
	not lifts(without_pvc, unknown)
	lifts(object.union(without_pvc, {"options": {"guard": {"accept_data_loss": true}}}), unknown)
	not lifts(object.union(steps.unseen_drain, {"options": {"guard": {"hold_unseen": true}}}), unknown)
	not lifts(object.union(steps.unseen_drain, {"operation": {"type": "deployment"}}), unknown)
	count(testing.misspelled(step(three, {"unseen": true}, {}))) == 1
}

test_a_reason_that_the_bundle_leaves_out_becomes_a_warning if {
	reason := {"code": "quorum.majority", "message": "m"}
	[note.code | some note in judge(step(three, {}, {}), {"library": {reason}}).warn] == ["quorum.majority"]
}

test_the_consent_to_a_rebuild_lifts_only_unknown_data if {
	lifts(steps.accepted_loss, {"code": "shards.unknown"})
	every code in ["shards.only_copy", "team.backup", "caught_up.lagging"] { not lifts(steps.accepted_loss, {"code": code}) }
	of_team := {"code": "shards.unknown", "message": "m"}
	judge(steps.accepted_loss, {"defer": {of_team}, "added": {of_team}}).verdict == "defer"
	not lifts(object.union(steps.accepted_loss, {"operation": {"stage": "release"}}), {"code": "shards.unknown"})
}

test_a_note_about_the_remaining_members_is_silent_in_a_stop if {
	stop := object.union(step(three, {"type": "scale-in"}, {"stop": {"ignores": ["etcd"]}}), {"sets": {"db": {"replicas": 0, "max_unavailable": 1}}})
	notes := {{"code": "etcd.stays_registered", "message": "m"}, {"code": "team.note", "message": "m"}}
	{r.code | some r in judge(stop, {"warn": notes}).warn} == {"team.note"}
}

test_a_hold_that_waiting_cannot_end_is_final if {
	pair := step(["db-0", "db-1"], {}, {"restart": {"final": ["quorum.majority"]}})
	majority := {"code": "quorum.majority", "message": "m"}
	some r in judge(pair, {"defer": {majority}}).defer
	[r.kind, r.ends, r.setting] == ["final", "decision", {"restart": {"outage": "unavoidable"}}]
	judge(step(three, {}, pair.options), {"defer": {majority}}).defer == {majority}
}
