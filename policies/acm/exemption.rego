# METADATA
# title: When a reason does not count
# description: All ways past a reason are here. Nothing automatic lifts a reason whose cost is data.
package acm.exemption

import data.acm.codes
import data.acm.cure
import data.acm.storage

# consent is true if a person has agreed to the loss of data.
table := {
	"only_pod": {"consent": false, "why": "this is the only pod"},
	"silent_member": {"consent": false, "why": "its member does not answer, and the others do without it"},
	"accepted_outage": {"consent": false, "why": "the team has accepted the outage"},
	"cure": {"consent": false, "why": "the update may be the cure"},
	"halted_member": {"consent": false, "why": "only a restart ends this member's fault"},
	"never_served": {"consent": false, "why": "no pod has ever been Ready, and this member does not work"},
	"deadline": {"consent": false, "why": "the node is about to go"},
	"unseen_drain": {"consent": true, "why": "the ACM has seen no member for too long"},
	"accepted_loss": {"consent": true, "why": "a person has accepted the loss of this member's data"},
	"step_consent": {"consent": true, "why": "the team has consented to this step"},
}

# Some reason may be lifted in this step.
may_apply if in_force != set()

may_apply if is_overridden

is_overridden if input.disabled != {}

# Why a reason does not count, as {why} or as its entry of input.disabled. It is undefined for a reason that stands.
# source has the reason's rule, "deny" or "defer", and its author. That is "library" for the reason of a check.
excuse(r, source) := entry if {
	is_overridden
	entry := switched_off(r, source)
} else := {"why": table[name].why} if {
	name := min({name |
		some name in in_force
		covers(name, r, source)
		may_lift(name, r)
	})
}

# The law.
may_lift(name, _) if table[name].consent

may_lift(_, r) if not codes.costs_data(r)

may_lift(name, r) if {
	name != "deadline"
	storage.accepted
	codes.shipped[r.code]
}

# The warning that a lifted reason becomes. That of a deadline is an ordinary one, so that the team gets an event.
# loses_nothing marks a reason that costs data in other steps. The exhaustive check verifies that mark.
note(rule, r, why) := {"code": r.code, "message": sprintf("%s (does not count: %s)", [r.message, why.why])} if {
	why == {"why": table.deadline.why}
} else := object.union(r, {"disabled": true, "would": rule, "excuse": why, "loses_nothing": true}) if {
	codes.loses_nothing(r)
} else := object.union(r, {"disabled": true, "would": rule, "excuse": why})

# A person's override, or checks.stop.ignores while a person has scaled the application to 0.
switched_off(r, source) := input.disabled[r.code] if {
	not is_protected(r)
} else := entry if {
	not is_protected(r)
	entry := input.disabled[prefix_of(r)]
	not spares_policy(entry, r, source)
}

# Only a person's override has an end.
spares_policy(entry, r, source) if {
	entry.until == 0
	only_shares_prefix(r, source)
}

is_protected(r) if prefix_of(r) in {"acm", "bundle", "facts", "policy"}

prefix_of(r) := split(r.code, ".")[0]

# A bundle that ignores "etcd" means its own rules, and not a Policy's etcd.backup.
only_shares_prefix(r, source) if {
	source.author == "policy"
	prefix_of(r) in ({source.bundle} | {split(code, ".")[0] | some code, _ in codes.shipped})
}

# The exemptions that apply to the step.

in_force contains "only_pod" if {
	input.totals.pods == 1
	is_restart
	not input.options.restart.outage == "never"
	not input.options.quorum.single_member == "deny"
	sum([set.replicas | some set in input.application.sets]) == 1
	voters <= 1
	object.get(input.target, ["leaders", "expected"], 0) <= object.get(input.target, ["shards", "count"], 0)
	others_are_well
}

# The ACM holds the step until the silence has lasted, so one slow answer lifts nothing.
in_force contains "silent_member" if {
	input.totals.unexpected.count == 1
	is_only_disturbance
	input.target.member
	object.get(input.target.member, "healthy", null) == null
	others_do_without
}

in_force contains "accepted_outage" if {
	input.options.restart.outage == "unavoidable"
	cannot_improve
}

in_force contains "cure" if {
	input.target.member.condition
	cure.applies
}

# Members that fail together, as when replicas fill their disks, would otherwise wait for each other. A member that does not answer may be
# well.
in_force contains "halted_member" if {
	input.target.member.condition.ends == "restart"
	is_boolean(input.target.member.healthy)
	count(input.options.restart.halted_ignores) > 0
	is_restart
	not storage.volatile
}

in_force contains "never_served" if {
	input.application.bootstrapping == true
	storage.never_served
}

in_force contains "deadline" if {
	input.operation.deadline
	data.acm.pod.about_to_go
}

# The ACM also remembers which members last reported a risk to their data, and sets unseen for none of them.
in_force contains "unseen_drain" if {
	input.operation.unseen == true
	input.operation.type == "disruption"
	not input.options.guard.hold_unseen == true
	not leaves_data_behind
}

in_force contains "accepted_loss" if {
	input.operation.accepts_data_loss == true
	data.acm.rebuild.deletes
}

in_force contains "step_consent" if {
	input.options.operations.consents
	count(consented_codes) > 0
}

# Another Operation may get the same name later, so a consent has an end.
consented_codes contains code if {
	some consent in input.options.operations.consents
	consent.operation == input.operation.id
	consent.pod == input.operation.pod
	consent.stage == input.operation.stage
	input.now < consent.until
	some code in consent.reasons
}

# The codes that the team's consent to an outage lifts in this step. A bundle can read this set, but cannot call a function.
accepted_codes := {code | "accepted_outage" in in_force; some code in input.options.restart.final}

# The reasons that each exemption is about.

covers("step_consent", r, _) if {
	r.code in consented_codes
	not is_protected(r)
}

covers("only_pod", r, source) if is_listed(r, source, input.options.restart.only_pod_ignores)

covers("silent_member", r, source) if is_listed(r, source, input.options.restart.silent_ignores)

covers("accepted_outage", r, source) if is_listed(r, source, input.options.restart.final)

covers("halted_member", r, source) if is_listed(r, source, input.options.restart.halted_ignores)

# With its files closed, the member has no vote and no current copy.
covers("halted_member", r, source) if {
	source.author == "library"
	source.rule == "defer"
	prefix_of(r) in {"caught_up", "leader", "shards"}
	storage.restarts_with_closed_files
}

covers("never_served", r, source) if {
	source.author != "policy"
	r.code in codes.about_own_copy
}

covers("cure", r, source) if {
	source.author == "library"
	cure.lifts(prefix_of(r), r)
}

# A shipped bundle's own deferral gives way if it only waits for a healthy application, and no check holds the step.
covers("cure", r, source) if {
	source.author == "shipped"
	source.rule == "defer"
	source.approves
	awaits_health(r)
}

# These only say when a step is welcome. The pod goes with its node in any case, and is better prepared first.
covers("deadline", r, source) if {
	source.rule == "defer"
	is_preference(r, source)
}

covers("unseen_drain", r, source) if {
	source.rule == "defer"
	lacks_member_facts(r)
}

# These say that the member may have data that no other has. A known only copy has other codes.
covers("accepted_loss", r, source) if {
	source.author != "policy"
	r.code in {"drained.leaderless", "drained.unknown", "guard.data_unknown", "guard.disk_fails", "shards.unknown"}
}

# The rule for rebuilds judges the other members then.
covers("accepted_loss", r, source) if {
	source.author != "policy"
	r.code == "caught_up.lagging"
	data.acm.rebuild.target_lacks_data
}

is_listed(r, _, names) if {
	r.code in names
	not is_protected(r)
}

is_listed(r, source, names) if {
	prefix_of(r) in names
	not is_protected(r)
	not only_shares_prefix(r, source)
}

is_preference(r, _) if r.kind == "preference"

is_preference(r, source) if {
	source.author == "library"
	prefix_of(r) in {"pace", "traffic", "window"}
}

awaits_health(r) if is_about_unknown(r)

awaits_health(r) if {
	meaning := codes.meaning(r)
	meaning.cost in {"outage", "pause"}
	meaning.ends in {"itself", "repair"}
}

is_about_unknown(r) if r.kind == "unknown"

is_about_unknown(r) if endswith(r.code, "unknown")

# Without facts about members, missing facts are the only cause of these.
is_about_unknown(r) if r.code in {"elasticsearch.red", "requires.missing"}

lacks_member_facts(r) if {
	is_about_unknown(r)
	not r.kind == "final"
	not r.code in {"budget.unknown", "guard.unknown", "pace.unknown", "placement.unknown", "window.unknown", "zones.unknown"}
}

lacks_member_facts(r) if {
	r.code == "budget.unknown"
	cure.only_shards_are_unknown
}

leaves_data_behind if {
	input.target.ephemeral == true
	not storage.accepted
}

# The pod keeps its PVCs, so scale-ins and swaps are not concerned.
is_restart if {
	input.operation.takes_down == true
	input.operation.type in {"deployment", "disruption"}
	input.options.restart
}

is_only_disturbance if {
	input.target.goes_down == true
	input.totals.down.count == 0
	count(input.in_flight) == 0
	is_restart
}

# The application is fully healthy, and too small to spare a member. A larger one may only seem healthy: a queue can be catching
# up on a healthy node.
cannot_improve if {
	true in {input.totals.pods <= 2, voters in {1, 2}}
	input.totals.unexpected.count == 0
	is_only_disturbance
	others_are_well
}

voters := object.get(input.target, ["quorum", "voters"], 0)

others_are_well if object.get(input.target, ["others", "lagging", "count"], 0) + object.get(input.target, ["others", "unknown", "count"], 0) == 0

others_do_without if {
	input.totals.pods > 1
	others_are_well
	not input.target.is_leader == true
	not has_no_leader
	keeps_majority
}

# A primary that nothing replaces goes after a minute. One that answers with an error does not hang.
others_do_without if {
	has_no_leader
	input.options.primary
	not input.target.member.error
	input.now >= input.election.since + 60
}

has_no_leader if {
	input.election
	not input.election.leader
}

keeps_majority if not input.options.quorum

keeps_majority if input.target.quorum.up_after >= input.target.quorum.needed + object.get(input.options.quorum, "spare", 0)
