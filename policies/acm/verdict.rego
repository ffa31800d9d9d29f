# METADATA
# title: The verdict
# description: The ACM and `testing.ask` both evaluate `of_policy`. The ACM adds only freshness, the hard caps and the platform's floor.
package acm.verdict

import data.acm.codes
import data.acm.doubt
import data.acm.exemption
import data.acm.limit
import data.acm.needs

# The verdict of the package data.apps[name].
# about.bundle is the bundle's own name. about.costs_data has the codes for which a team's METADATA declares that cost.
# The first two clauses only spare the usual steps the cost of the last, which would give the same.
of_policy(name, about) := {"verdict": "approve", "approve": {true}, "limit": set()} if {
	nothing_objects(name)
} else := {"verdict": strictest(set(), defer, approve), "approve": approve, "defer": defer, "given": defer, "limit": set()} if {
	approve := {x | x := data.apps[name].approve}
	defer := data.apps[name].defer
	defer == data.acm.defer
	data.apps[name].deny == set()
	data.acm.deny == set()
	data.acm.warn == set()
	not has_warning(name)
	not needs_more_than_checks
	not only_doubts_hold(name, defer)
} else := with_doubts({
	"approve": approve,
	"defer": defer,
	"deny": deny,
	"warn": (data.acm.warn | {r | some r in members(data.apps[name].warn)}),
	"library": library,
	"added": added,
	"package": name,
	"about": about,
}) if {
	approve := {x | x := data.apps[name].approve}
	leaving := teams_reasons_if_up(name)
	defer := members(data.apps[name].defer) | leaving.defer
	deny := members(data.apps[name].deny) | leaving.deny
	library := data.acm.deny | data.acm.defer
	added := {r | some r in (((deny | defer) - extended_reasons(name)) - library)}
}

# The verdict is then an approval without a warning. The ACM may evaluate this first, since it can read much less of the input.
nothing_objects(name) if {
	data.apps[name].approve == true
	data.apps[name].defer == set()
	data.apps[name].deny == set()
	library_is_silent
	not has_warning(name)
	not doubt.holds(name)
}

only_doubts_hold(name, defer) if {
	count(defer) == 0
	doubt.holds(name)
}

# A team's rule that cannot be decided holds a step that would go on, or that would be prepared. Beside other reasons it says nothing new.
with_doubts(said) := of(object.union(said, {"defer": (said.defer | undecided), "added": (said.added | added)})) if {
	data.acm_doubts[said["package"]].written
	goes_on(of(said))
	undecided := doubt.reasons(said["package"])
	count(undecided) > 0
	added := {r | some r in undecided; extended_reasons(said["package"])}
} else := of(said)

goes_on(v) if v.verdict == "approve"

goes_on(v) if {
	some r in (v.deny | v.defer)
	r.need
}

# For a team's rules, a pod that leaves for good always goes down. Most begin with goes_down or `not down`, so that a pod which is
# down can be repaired. Without this, such a pod would be removed past them, with its PVCs.
teams_reasons_if_up(name) := reasons if {
	input.operation.leaves == true
	input.target.goes_down == false
	reasons := teams_reasons(name) with input.target.goes_down as true with input.target.down as false
} else := {"deny": set(), "defer": set()}

teams_reasons(name) := {"deny": members(data.apps[name].deny) - of_bundle, "defer": members(data.apps[name].defer) - of_bundle} if {
	of_bundle := (extended_reasons(name) | data.acm.deny) | data.acm.defer
} else := {
	"deny": {r | some r in (members(data.apps[name].deny) - data.acm.deny); not has_shipped_code(r)},
	"defer": {r | some r in (members(data.apps[name].defer) - data.acm.defer); not has_shipped_code(r)},
}

has_shipped_code(r) if codes.shipped[r.code]

# Undefined unless a Policy has added Rego to its bundle.
extended_reasons(name) := members(data.apps[name]._extends.deny) | members(data.apps[name]._extends.defer)

library_is_silent if {
	data.acm.deny == set()
	data.acm.defer == set()
	data.acm.warn == set()
	not may_give_up_data
}

has_warning(name) if data.apps[name].warn != set()

may_give_up_data if input.operation.type in {"scale-in", "swap"}

needs_more_than_checks if may_give_up_data

needs_more_than_checks if {
	some r in data.acm.defer
	r.need
}

needs_more_than_checks if {
	input.options.window
	data.acm.defer != set()
}

needs_more_than_checks if {
	data.acm.defer != set()
	exemption.cannot_improve
}

# An output that is no collection is one malformed reason.
members(output) := output if {
	is_set(output)
} else := {r | some r in output} if {
	is_array(output)
} else := {output}

# The verdict on what a policy has said: the sets approve, defer, deny and warn, the reasons among them that come from
# the library, and those that a Policy has added.
#
# deny and defer are the reasons that stand, with the needs that may begin. A malformed reason stays where it was.
# It holds the step, but never denies it. given has the verdict's reasons as their rules gave them. An empty set may be left out.
of(said) := {"verdict": "defer", "limit": limit.found, "refused": true} if {
	# No rule may prepare a step that never follows.
	data.acm.rebuild.refusal
} else := {
	"verdict": strictest(set(), limit.found, said.approve),
	"approve": said.approve,
	"warn": (needs.of_warnings(audible(said.warn), said) | left_out(said)),
	"limit": limit.found,
	"sick_members": data.acm.rebuild.does_without,
} if {
	count(said.deny) + count(said.defer) == 0
} else := {
	"verdict": strictest(deny, ((defer | malformed) | limit.found), said.approve),
	"approve": said.approve,
	"deny": (answer.deny | (said.deny & malformed)),
	"defer": (answer.defer | (said.defer & malformed)),
	"warn": (needs.of_warnings(audible(said.warn), said) | {exemption.note(rule, r, why) | some [rule, r, why] in lifted}),
	"limit": limit.found,
	"given": {true: deny, false: defer}[count(deny) > 0],
	"holds_prepared": true in {true | some r in (((deny - said.library) | defer) | malformed); holds_prepared(r, said)},
	"sick_members": data.acm.rebuild.does_without,
} if {
	# The library has already judged its own reasons, since acm.clear depends on them.
	own := (said.deny | said.defer) - said.library
	malformed := {r | some r in own; not well_formed(r)}
	lifted := {[rule, r, why] |
		some r in (own - malformed)
		exemption.may_apply
		some rule in ["deny", "defer"]
		r in said[rule]
		source := {"rule": rule, "author": codes.author(r, said), "bundle": said.about.bundle, "approves": true in said.approve}
		why := exemption.excuse(with_declared_cost(r, said), source)
	}
	deny := (said.deny - malformed) - {r | some ["deny", r, _] in lifted}
	defer := (said.defer - malformed) - {r | some ["defer", r, _] in lifted}
	settled := needs.settle(deny, defer, malformed, said)
	answer := {"deny": with_final(settled.deny), "defer": with_final(settled.defer)}
}

# A bundle may approve although a check objects. That leaves a warning, as every other way past a reason does.
left_out(said) := {exemption.note(rule, r, {"why": "the bundle leaves it out"}) |
	some r in said.library
	true in said.approve
	rule := {true: "deny", false: "defer"}[r in data.acm.deny]
}

# Deny wins over defer, and defer over approve. Without an approval the step waits.
strictest(deny, defer, approve) := "deny" if {
	count(deny) > 0
} else := "approve" if {
	count(defer) == 0
	approve == {true}
} else := "defer"

# A note about the remaining members means nothing while the whole application stops.
audible(notes) := notes if {
	input.disabled == {}
} else := {r | some r in notes; not ignored_in_stop(r)}

ignored_in_stop(note) if {
	not note.disabled
	is_string(note.code)
	some name in {note.code, split(note.code, ".")[0]}
	input.disabled[name].by == "spec.replicas"
}

with_declared_cost(r, said) := object.union({"cost": "data"}, r) if {
	r.code in said.about.costs_data
} else := r

# A window or a team's rule holds the step, whatever is prepared for it.
holds_prepared(r, said) if {
	r in said.deny
	codes.author(r, said) != "shipped"
}

holds_prepared(r, said) if {
	not r in said.deny
	needs.holds_preparations(needs.kind_of(r, said))
}

holds_prepared(r, said) if {
	not r in said.library
	not well_formed(r)
}

# The reasons that checks.restart.final lists need a decision, if waiting cannot make the restart safer.
with_final(reasons) := {marked(r) | some r in reasons} if {
	count(reasons) > 0
	exemption.cannot_improve
} else := reasons

marked(r) := object.union(r, {"kind": "final", "ends": "decision", "setting": {"restart": {"outage": "unavoidable"}}}) if {
	r.code in input.options.restart.final
	not codes.costs_data(r)
} else := r

# A reason has a dotted code and a message. Its other keys are optional.
well_formed(r) if {
	is_string(r.code)
	regex.match(`^[a-z][a-z0-9_]*(\.[a-z0-9_]+)+$`, r.code)
	is_string(r.message)
	r.message != ""
	every key, value in object.filter(r, ["retry_after", "details", "need"]) {
		part_well_formed(key, value)
	}
}

part_well_formed("retry_after", seconds) if {
	is_number(seconds)
	seconds > 0
	seconds <= 86400
}

part_well_formed("details", details) if is_object(details)

part_well_formed("need", need) if {
	is_string(need.action)
	need.action != ""
	is_string(need.subject)
	is_object(object.get(need, "parameters", {}))
}
