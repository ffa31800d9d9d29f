# METADATA
# title: redis
# description: >
#   A master and its replicas, watched by Sentinels that let a replica take over. Thresholds are in data.json; what the
#   checks do is in docs/reference/checks.md.
package apps.redis

import data.acm
import data.acm.checks.actions

# An old volume (checks.old_claims): a replica throws its old data away for the master's. But a server that the Sentinels do not know
# anymore begins as the master that it was, and clients write to it. The agent asks the Sentinels first whom to follow.
# https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/#removing-the-old-master-or-unreachable-replicas

deny contains r if some r in acm.deny

defer contains r if {
	some r in acm.defer
	not ends_with_handover(r)
}

# The reason is left out for a master that is up. That master is asked to hand over when its turn comes, so nobody has to act. It is not
# approved before.
ends_with_handover(r) if {
	r.code == "guard.not_on_disk"
	input.target.goes_down == true
	input.target.is_leader == true
}

# METADATA
# title: Two masters
# description: >
#   One of them was replaced while it was away and does not know yet. What it takes is lost when the Sentinels make it a
#   replica, which takes them some ten seconds.
# custom:
#   codes: [redis.two_masters] # More than one server acts as the master, until the Sentinels demote the others.
#   ends: itself
#   cost: data
# related_resources:
#   - ref: https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/
defer contains r if {
	input.target.goes_down == true
	masters := data.facts.raw.redis.masters
	count(masters) > 1
	r := {
		"code": "redis.two_masters",
		"message": sprintf("%s each report that they are the master; the Sentinels make all but one of them replicas", [concat(" and ", masters)]),
	}
}

# METADATA
# title: Nobody could take over
# description: >
#   The check quorum sees to a majority of the Sentinels. Where their own quorum is more than that, a failover needs as
#   many. The fact is there only then.
# custom:
#   codes: [redis.quorum] # Too few Sentinels would stay up for their configured quorum.
#   ends: repair
#   cost: outage
# related_resources:
#   - ref: https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/
defer contains r if {
	leaves_too_few_sentinels
	r := {
		"code": "redis.quorum",
		"message": sprintf(
			"a failover needs %v Sentinels, and %v would be up; if that is too many, on each of them: SENTINEL SET redis quorum %v",
			[data.facts.raw.redis.quorum, input.target.quorum.up_after, input.target.quorum.needed],
		),
	}
}

# METADATA
# title: The master stays until a replica could take over
# description: The Sentinels never promote one with replica-priority 0, not even at SENTINEL FAILOVER. They may promote any other, whatever its disk.
# custom:
#   codes: [redis.no_candidate] # No replica is in sync and has a replica-priority above 0, or one whose disk fails could take over.
#   ends: repair
#   cost: outage
# related_resources:
#   - ref: https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/#replicas-priority
defer contains r if {
	input.target.goes_down == true
	master_is_irreplaceable
	r := object.union({"code": "redis.no_candidate", "message": why_irreplaceable}, cost_of_no_candidate)
}

# A replica whose disk fails would keep the writes only in memory.
cost_of_no_candidate := {"cost": "data"} if {
	some name, member in data.facts.members
	name != input.operation.pod
	member.disk_error
} else := {}

# Why the master cannot be replaced. A failing disk comes first, since a priority above 0 would not help that replica.
why_irreplaceable := sprintf(
	"the disk of %s is full or fails (%s), so it must not take over; free or enlarge its volume, or give only replicas with a working disk a replica-priority above 0",
	[replica, data.facts.members[replica].disk_error],
) if {
	replica := min({name | some name, member in data.facts.members; member.disk_error; name != input.operation.pod})
} else := "no replica could take over; give one that is in sync a replica-priority above 0"

master_is_irreplaceable if input.operation.pod in data.facts.raw.redis.irreplaceable

# The step leaves too few Sentinels. Fewer than their own quorum.
leaves_too_few_sentinels if {
	input.target.goes_down == true
	input.target.quorum.up_after < data.facts.raw.redis.quorum

	# If the reason is lifted, the pod goes, so a master has to hand over first.
	not input.disabled["redis.quorum"]
	not "redis.quorum" in data.acm.exemption.accepted_codes
}

# METADATA
# title: A replica takes over before the master is stopped
# description: >
#   The leader check's transfer_first, where an agent or the ACM can do it, and for a master that would come back without its
#   data: if that is sooner than the Sentinels miss it, all replicas copy the emptiness. When nothing else speaks
#   against the step, so that the master moves once.
# custom:
#   codes: [leader.transfer_first]
# related_resources:
#   - ref: https://redis.io/docs/latest/operate/oss_and_stack/management/replication/#safety-of-replication-when-master-has-persistence-turned-off
defer contains with_successors(by_acm(object.union_n([r, handover_meaning, {"message": message}]))) if {
	input.target.is_leader == true
	master_moves_first
	acm.clear_after_handover
	not leaves_too_few_sentinels
	not master_is_irreplaceable
	some r in data.acm.checks.leader.defer with input.options.leader.transfer_first as true
	message := sprintf("%s; by hand: SENTINEL FAILOVER %s", [r.message, master_name])
}

# A master that returns after the Sentinels' own failover takes writes until they demote it, and those are lost. So the ACM never gives up.
handover_meaning := {"ends": "repair", "cost": "data"} if {
	actions.given_up
} else := {"cost": "data"} if {
	data.acm.storage.at_risk
} else := {}

# The name that the Sentinels have for the master. Charts choose it, such as mymaster.
default master_name := "NAME"

master_name := data.facts.raw.redis.name

# The master has to move before its pod goes. An agent or the ACM sees to that, or the pod would begin without data: the server writes
# nothing to a PVC, its disk fails, or the pod gets new volumes.
master_moves_first if actions.hands_over

master_moves_first if actions.given_up

master_moves_first if input.operation.pod in data.facts.raw.redis.volatile

master_moves_first if data.acm.storage.at_risk

master_moves_first if input.operation.type == "swap"

# METADATA
# title: A member that is down gets time to return before it is scaled in
# description: It may only be restarting, and would count as a voter that is down for ever.
# custom:
#   codes: [redis.absent_voter] # The member is down and still registered. It gets time to return before it is scaled in.
#   ends: itself
#   cost: outage
# related_resources:
#   - ref: https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/
defer contains r if {
	data.acm.checks.quorum.absent_voter_leaves
	r := {
		"code": "redis.absent_voter",
		"message": sprintf("%s is down and still registered; it gets time to return, unless you %s", [input.operation.pod, forget_sentinel]),
	}
}

# METADATA
# title: A Sentinel that is scaled in stays known to the others
# description: Sentinels never forget one by themselves, so it counts for each majority.
# custom:
#   codes: [redis.absent_voter]
# related_resources:
#   - ref: https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/
warn contains r if {
	input.operation.type == "scale-in"
	input.operation.leaves == true
	input.target.member.voter == true
	not data.acm.checks.stop.whole
	r := {"code": "redis.absent_voter", "message": sprintf("%s counts as a Sentinel that is down, until you %s", [input.operation.pod, forget_sentinel])}
}

forget_sentinel := "let the Sentinels forget it: https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/#adding-or-removing-sentinels"

approve if acm.clear

warn contains r if {
	some r in acm.warn
	r.code != "actions.given_up"
}

# The application begins. Only now may a server that has never run, and finds no Sentinel to ask, take the first pod for the master. Later
# that could be an empty server with which all others would lose their data.
parameters["redis-begins"] := "true" if input.application.bootstrapping == true

# A reason whose need goes to the ACM. Unchanged where the ACM would not meet it.
by_acm(r) := object.union(r, {"need": keys}) if {
	keys := actions.offered[r.need.action]
} else := r

# A handover that prefers members whose nodes stay. Unchanged unless the members' nodes differ. The undo restores priorities that an
# interrupted handover has left.
with_successors(r) := object.union(r, {"need": {"parameters": {"successors": names}, "undo": true}}) if {
	r.need.action == "leader.transfer"
	names := data.acm.successor.preferred
} else := r
