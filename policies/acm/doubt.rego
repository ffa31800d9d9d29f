# METADATA
# title: A team's rule that cannot be decided
# description: |
#   In Rego a rule that reads a missing fact does not fire. So acm writes a second rule for each deny and defer of a team, into
#   data.acm_doubts. It gives a reason if only unknown facts keep the team's rule from firing. This package says what is unknown.
#   A path is a list of keys below data.facts.
package acm.doubt

import data.acm.exemption

holds(name) if {
	data.acm_doubts[name].written
	count(reasons(name)) > 0
}

# The reasons of the undecided rules of the package data.apps[name]. For those rules too, a pod that leaves for good always goes down.
reasons(name) := found if {
	input.operation.leaves == true
	found := data.acm_doubts[name].reasons with input.target.goes_down as true with input.target.down as false
} else := found if {
	data.acm_doubts[name].written
	has_stakes
	found := data.acm_doubts[name].reasons
} else := set()

has_stakes if input.target.goes_down == true

has_stakes if input.operation.stage == "release"

has_stakes if {
	input.operation.takes_down == true
	data.facts.pods[input.operation.pod].phase == "Running"
	not input.target.stopped
}

# The reason has the code of the team's rule, so whatever lifts that rule lifts this one. given has the rule's code, kind and cost.
reason(given, paths) := object.union(given, {"code": code, "kind": kind_of(given), "ends": "repair", "message": message}) if {
	code := object.get(given, "code", "requires.missing") # the rule may compute its code
	message := sprintf("the rule cannot be decided while %s", [description(min(paths))])
}

description(path) := path.misread if {
	is_object(path)
} else := sprintf("data.facts.%s is unknown%s", [name, cause]) if {
	name := concat(".", [sprintf("%v", [key]) | some key in path])
	cause := concat("", array.slice([sprintf(": %s", [text]) | some text in causes(path); is_string(text)], 0, 1))
}

# A fact that stands alone as a condition holds in Rego even if it is the text "false", as a ConfigMap or a label writes that. Its author
# may have meant either. The result counts as a set of paths.
false_text(value, name) := {{"misread": sprintf(`%s is the text "%s", which is true in Rego; compare it with a text`, [name, value])} |
	is_string(value)
	lower(value) == "false"
}

kind_of(given) := "preference" if {
	given.kind == "preference"
	data.acm.pod.about_to_go
} else := "unknown"

# The path as a set of one if its fact is unknown, and else an empty set. The collectors' settings promise the first `promised` keys.
# is_compared is true if the rule needs the value, and does not only ask whether there is one.
missing(path, promised, is_compared) := {path |
	not has(path)
	was_due(path, promised, is_compared)
	not is_excused(path)
}

was_due(path, promised, _) if {
	promised > 0
	not has(array.slice(path, 0, promised))
}

was_due(path, _, true) if has(array.slice(path, 0, count(path) - 1))

was_due(path, _, _) if count(causes(path)) > 0

was_due(["raw", "objects", _], _, _) if data.facts.collectors.objects

# A database's own collector names no cause for a raw fact. It has them from the members.
was_due(path, _, _) if {
	path[0] == "raw"
	not path[1] in {"http", "objects", "prometheus"}
	some pod, member in data.facts.members
	member.unknown.healthy
	count(pods_in(path) - {pod}) == 0
}

# The first keys are looked up by reference, so that the facts of other pods are not read.
has(path) if {
	count(path) == 1
	data.facts[path[0]] != null
}

has(path) if {
	count(path) == 2
	data.facts[path[0]][path[1]] != null
}

has(path) if {
	found := data.facts[path[0]][path[1]][path[2]]
	object.get({"found": found}, array.concat(["found"], array.slice(path, 3, count(path))), null) != null
}

# What the collectors have recorded about why a fact is missing. A member that is silent has none of its fields.
causes(path) := [cause | some field in [path[2], "healthy"]; cause := data.facts.members[path[1]].unknown[field]] if {
	path[0] == "members"
	not has(array.slice(path, 0, 3))
} else := [cause | some key in [path[2], "cluster", "raw"]; cause := cause_in_raw(path, key)] if {
	path[0] == "raw"
	not has(array.slice(path, 0, 3))
} else := [cause | path[0] == "raw"; cause := data.facts.raw[path[1]].unknown[path[2]][path[3]]]

cause_in_raw(path, key) := data.facts.raw[path[1]].unknown[key]

cause_in_raw(path, key) := data.facts.members[key].unknown.healthy if not data.facts.raw[path[1]].unknown[key]

# The pods that have no entry in a table. found is a list with that table, or empty.
pods_beyond(found) := object.keys(data.facts.pods) - union({object.keys(table) | some table in found; is_object(table)})

# input.target.is_leader is false while nobody knows who leads.
leader := {path |
	not input.target.member.role in {"arbiter", "follower", "observer"}
	some path in missing(["election"], 1, false)
} if {
	input.target.member.role
} else := missing(["election"], 1, false)

# input.target.others.lagging leaves out the members of which that is not known.
others_lag := {path |
	some pod in input.target.others.unknown.examples
	some path in missing(["members", pod, "caught_up"], 0, false)
}

# The unknown facts of a helper with several bodies. One body that holds for certain decides it.
of_alternatives(bodies) := set() if {
	some body in bodies
	body.holds
	true in {body.is_monotone, count(body.unknown) == 0}
	every path in body.unknown { is_array(path) }
} else := union({body.unknown | some body in bodies})

# A function's body is checked against no caller's types, and so must its copy be.
untyped(value) := value

# A pod that is broken cannot report, so waiting for its facts would hold its repair for ever.
is_excused(path) if {
	cannot_report
	input.operation.pod in path
}

# Neither may two broken pods hold each other.
is_excused(path) if {
	cannot_report
	some pod in pods_in(path)
	data.facts.pods[pod].available == false
}

# One member that does not answer can make these unknown.
is_excused(path) if {
	cannot_report
	path[0] in {"election", "shards"}
}

is_excused(_) if {
	cannot_report
	input.totals.down.count >= input.totals.pods
}

pods_in(path) := {key | some key in path; is_string(key); data.facts.pods[key].set}

cannot_report if {
	input.operation.leaves == false
	is_broken
}

# The rules were decided before the member was removed or stopped.
cannot_report if input.operation.needs["member.remove"]

cannot_report if input.operation.stage == "release"

is_broken if input.target.down == true

is_broken if input.target.member.healthy == false

is_broken if "cure" in exemption.in_force

is_broken if {
	count(input.options.restart.silent_ignores) > 0
	"silent_member" in exemption.in_force
}
