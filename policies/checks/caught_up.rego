# METADATA
# title: caught_up
# description: |
#   Before a pod stops, all other members must have caught up with the leader. A broken member does not wait for the others. A member that is
#   catching up is left alone for a while, unless the step is a scale-in or a rollback, or corrects the update that it has just had.
#   No step waits for a pod with the condition `not_a_member` that has run for two minutes.
#
#   Where a zone goes at once, a pod does not wait for the others of its zone that are being restarted, or that share no shard and no vote with it.
#   It does wait until each pod that has the new revision has caught up, and until the zone before has.
package acm.checks.caught_up

options := {"catching_up_grace_seconds": {
	"type": "seconds",
	"default": 3600,
	"description": "how long a member that is catching up is left alone, from the last change of its availability",
}}

# METADATA
# title: The others are caught up
# description: >
#   Another member is known to lag or to be unhealthy. A member that is itself unhealthy need not wait for it.
# custom:
#   codes: [caught_up.lagging] # Another member lags or is unhealthy.
#   ends: itself
#   cost: data
# related_resources:
#   - ref: https://etcd.io/docs/v3.6/op-guide/monitoring/
defer contains r if {
	input.target.others.lagging.count > 0
	waits_for_others
	awaited.lagging.count > 0
	r := {
		"code": "caught_up.lagging",
		"message": sprintf("not caught up: %s", [concat(", ", awaited.lagging.examples)]),
		"subject": concat("", [pod | awaited.lagging.count == 1; some pod in awaited.lagging.examples]),
	}
}

# METADATA
# title: The pods that have the new revision have caught up
# description: A release may be Ready and yet unable to replicate. It must not reach further pods, in any zone.
# custom:
#   codes: [caught_up.lagging]
# related_resources:
#   - ref: docs/guard/zones.md
defer contains r if {
	input.target.at_once
	waits_for_others
	not awaited.lagging.count > 0
	first := first_updated_and_behind
	r := {"code": "caught_up.lagging", "subject": first, "message": sprintf("not caught up: %s, which has the new revision", [first])}
}

# METADATA
# title: The zone before has caught up
# description: >
#   A pod of another zone has restarted lately, and one of its copies is not in sync yet. After the grace period, only the pods that
#   share that shard wait: a copy may also be behind because it is being moved.
# custom:
#   codes: [caught_up.lagging]
# related_resources:
#   - ref: docs/guard/zones.md
defer contains r if {
	input.target.at_once
	waits_for_others
	not awaited.lagging.count > 0
	not first_updated_and_behind
	first := min({name |
		some name in input.target.at_once.behind
		not name in input.target.at_once.pods
		input.now < data.facts.pods[name].since + grace_seconds
	})
	r := {
		"code": "caught_up.lagging",
		"subject": first,
		"message": sprintf("not caught up: %s, so zone %s does not begin yet", [first, input.target.at_once.zone]),
	}
}

# The step waits for members that lag. It takes down a member that may be well.
waits_for_others if {
	input.target.goes_down == true
	not input.target.member.healthy == false
	not lack_room
	not leaves_bad_update
	not data.acm.pod.restarts_stuck_follower
}

# The first pod that has the new revision, is back, and has not caught up. Undefined if there is none.
first_updated_and_behind := min({name |
	some name, pod in data.facts.pods
	is_updated(name, pod)
	not input.in_flight[name].takes_down == true
	not is_current(name)
}) if {
	not calls_rollout_off
}

# The step goes back from an unfinished rollout. The pods that have its revision have never left it, so their faults are not the release's.
calls_rollout_off if {
	input.operation.rollback == true
	input.operation.replaces_update == true
}

# Another pod has what this step brings. A restart brings nothing new.
is_updated(name, pod) if {
	pod.revision == input.operation.revision_to
	pod.revision != input.target.revision
	name != input.operation.pod
}

# A member has caught up in every way. Also each of its copies is in sync.
is_current(name) if {
	data.facts.members[name].healthy == true
	data.facts.members[name].caught_up == true
	not name in input.target.at_once.behind
}

# The members that the step would wait for. Like input.target.others. Only a policy whose budget lets the zone go leaves some out, so a
# platform's floor waits for all.
awaited := {"lagging": named(lagging), "unknown": named(others - lagging)} if {
	data.acm.pod.goes_with_zone
	others := {name | some name, member in data.facts.members; name != input.operation.pod; not is_well(member); not is_spared(name)}
	lagging := {name | some name in others; lags(data.facts.members[name])}
} else := {"lagging": named(lagging), "unknown": input.target.others.unknown} if {
	some example in input.target.others.lagging.examples
	is_outsider(example)
	lagging := {name | some name, member in data.facts.members; name != input.operation.pod; lags(member); not is_outsider(name)}
} else := input.target.others

# The application does without the pod, and nobody is adding it. An operator or an agent gets two minutes to do that.
is_outsider(name) if {
	data.facts.members[name].condition.name == "not_a_member"
	not input.in_flight[name]
	input.now >= data.facts.pods[name].since + 120
}

# A count with examples. As in the input.
named(names) := {"count": count(names), "examples": array.slice(sort(names), 0, 10)}

# A member is known to be healthy and caught up. Such a member is in neither list of input.target.others.
is_well(member) if {
	member.healthy == true
	member.caught_up == true
}

# A member is known to be unhealthy or behind. As for input.target.others.lagging.
lags(member) if member.healthy == false

lags(member) if member.caught_up == false

# The step can do without a member of its zone. The checks of shards and votes count a pod in flight as down, so it is as if both had been
# approved together. Any other member must be known to share nothing with this pod.
is_spared(name) if {
	name in input.target.at_once.pods
	input.in_flight[name].takes_down == true
}

is_spared(name) if {
	name in input.target.at_once.pods
	input.options.shards.lists_down_copies == true
	not data.facts.members[name].unknown.shards
	shard_mates & {name} == set()
	not shares_vote(name)
}

# The pods that have a copy of one of this pod's shards. Undefined while the shards are unknown.
shard_mates := {name | some class in classes; some name in class.replicas} if classes := data.acm.pod.placement

# Both members may vote. The majority may need one of them.
shares_vote(name) if {
	may_vote(name)
	may_vote(input.operation.pod)
}

# A member votes, or nobody knows. As the ACM counts voters.
may_vote(name) if data.facts.members[name].voter == true

may_vote(name) if data.facts.members[name].unknown.voter

# How long a member gets to catch up. The option, or its default.
grace_seconds := object.get(input.options.caught_up, "catching_up_grace_seconds", 3600)

# METADATA
# title: Unknown is not caught up
# description: Of some other member it is not known whether it is healthy and caught up.
# custom:
#   codes: [caught_up.unknown] # It is unknown whether the other members have caught up.
#   ends: repair
#   cost: data
# related_resources:
#   - ref: docs/reference/checks.md
defer contains r if {
	input.target.others.unknown.count > 0
	input.target.goes_down == true
	awaited.unknown.count > 0
	r := {
		"code": "caught_up.unknown",
		"message": sprintf("not known whether caught up: %s", [concat(", ", awaited.unknown.examples)]),
	}
}

# METADATA
# title: No member facts
# description: No collector tells of members, or the question does not say what the step does.
# custom:
#   codes: [caught_up.unknown]
# related_resources:
#   - ref: docs/reference/checks.md
defer contains r if {
	not others_known
	not input.target.goes_down == false
	r := {"code": "caught_up.unknown", "message": "not known whether the other members are caught up"}
}

# METADATA
# title: A member that catches up is left alone
# description: >
#   This holds also when its pod is not available, since the data received so far would be lost. A member that is known
#   to be unhealthy is not catching up.
# custom:
#   codes: [caught_up.catching_up] # This member is still catching up, and a restart would lose its progress.
#   ends: itself
#   cost: outage
# related_resources:
#   - ref: https://etcd.io/docs/v3.6/learning/design-learner/
#     description: what catching up by a snapshot costs
defer contains r if {
	input.operation.takes_down == true
	input.target.member.caught_up == false
	not input.target.member.healthy == false
	not data.acm.pod.starts_over
	enough := input.target.since + grace_seconds
	input.now < enough
	r := {
		"code": "caught_up.catching_up",
		"subject": input.target.pod,
		"message": sprintf(
			"%s is catching up and is left alone for %v seconds after it was last started or lost",
			[input.target.pod, enough - input.target.since],
		),
	}
}

# Those who lag wait for this scale-in. Their Pods are over quota.
lack_room if {
	input.operation.makes_room == true
	input.target.others.lagging.count <= input.totals.down.count
}

# A member that is behind leaves an unfinished rollout. It is no current copy. Two updated members that lag would otherwise wait for each
# other.
leaves_bad_update if {
	input.operation.replaces_update == true
	input.target.member.caught_up == false
}

# The other members are known. Some collector reports members; who of them lags, and of whom that is not known.
others_known if {
	is_number(input.target.others.lagging.count)
	is_number(input.target.others.unknown.count)
}
