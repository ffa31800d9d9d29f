# METADATA
# title: PostgreSQL with Patroni
# description: >
#   A leader that holds a lock, and replicas that stream its log. Thresholds are in data.json; what the checks do is in
#   docs/reference/checks.md.
package apps.patroni

import data.acm
import data.acm.checks.actions

deny contains r if some r in acm.deny

defer contains r if some r in acm.defer

# An old volume needs no rule here. Patroni starts it as a replica, and lets no member lead that is too far behind.
# https://patroni.readthedocs.io/en/latest/replication_modes.html

# METADATA
# title: Two primaries
# description: One of them has no lock, and Patroni is about to demote it. What it takes meanwhile is lost.
# custom:
#   codes: [patroni.two_primaries] # More than one member runs as a primary, until Patroni demotes the others.
#   ends: itself
#   cost: data
# related_resources:
#   - ref: https://patroni.readthedocs.io/en/latest/watchdog.html
defer contains r if {
	input.target.goes_down == true
	primaries := data.facts.raw.patroni.primaries
	count(primaries) > 1
	r := {"code": "patroni.two_primaries", "message": sprintf("%s run as primaries; Patroni demotes all but one", [concat(" and ", primaries)])}
}

# METADATA
# title: Nothing goes while Patroni is paused
# description: It would not fail over, and would not start PostgreSQL in the new pod.
# custom:
#   codes: [patroni.paused] # Patroni is paused, so it would neither fail over nor restart PostgreSQL.
#   ends: decision
#   cost: outage
# related_resources:
#   - ref: https://patroni.readthedocs.io/en/latest/pause.html
defer contains r if {
	input.target.goes_down == true
	data.facts.raw.patroni.paused == true
	r := about_leader({"code": "patroni.paused", "message": "Patroni is paused and would not start PostgreSQL again; when the maintenance is over: patronictl resume"})
}

# A reason whose subject is the leader. The leader's condition has the command that repairs the whole cluster.
about_leader(r) := object.union(r, {"subject": leader}) if {
	leader := data.facts.election.leader
	data.facts.members[leader].condition.command
} else := r

# METADATA
# title: Nothing goes in failsafe mode
# description: Without its store the leader demotes itself as soon as one member does not answer, and nobody can be elected.
# custom:
#   codes: [patroni.failsafe] # Patroni cannot reach its DCS, and the leader would demote itself if a member went down.
#   ends: repair
#   cost: outage
# related_resources:
#   - ref: https://patroni.readthedocs.io/en/latest/dcs_failsafe_mode.html
defer contains r if {
	input.target.goes_down == true
	data.facts.raw.patroni.failsafe == true
	r := {"code": "patroni.failsafe", "message": "Patroni cannot reach its DCS (failsafe mode), and the leader stops if any member goes; repair the DCS first"}
}

# METADATA
# title: A replica that does not stream on the leader's timeline is no copy
# description: >
#   It runs, is Ready, and may be at a higher position than the leader. But it has none of the leader's new rows.
# custom:
#   codes: [patroni.wrong_timeline] # A replica does not stream from the leader, or is on another timeline.
#   ends: repair
#   cost: data
# related_resources:
#   - ref: https://patroni.readthedocs.io/en/latest/rest_api.html#reinitialize-endpoint
defer contains r if {
	input.target.goes_down == true
	astray := [pod | some pod in data.facts.raw.patroni.detached; pod != input.operation.pod]
	count(astray) > 0
	not data.acm.pod.restarts_stuck_follower
	r := {
		"code": "patroni.wrong_timeline",
		"message": sprintf("not streaming from the leader on its timeline: %s; if that lasts, its log names the cause", [concat(", ", astray)]),
	}
}

# METADATA
# title: Replicas replay the log first
# description: The default is that of Patroni's maximum_lag_on_failover. A replica that must never lead may be delayed on purpose, and only has to receive the log.
# custom:
#   codes: [patroni.lagging] # A replica lags too far behind.
#   ends: itself
#   cost: data
# related_resources:
#   - ref: https://patroni.readthedocs.io/en/latest/dynamic_configuration.html
defer contains r if {
	input.target.goes_down == true
	count(lagging_replicas) > 0
	r := {
		"code": "patroni.lagging",
		"message": sprintf("more than %v bytes behind: %s", [input.options.own.max_lag_bytes, concat(", ", lagging_replicas)]),
	}
}

lagging_replicas := {pod |
	some pod, member in data.facts.raw.patroni.members
	pod != input.operation.pod
	member.lag - object.get(member, "held_back", 0) > input.options.own.max_lag_bytes
	not keeps_up_with_writes(member)
}

# A replica that is behind only because the leader writes much. It has what the leader had some seconds ago. A team that has chosen another
# max_lag_bytes gets exactly that.
keeps_up_with_writes(member) if {
	member.keeps_up == true
	input.options.own.max_lag_bytes == 1048576
}

# METADATA
# title: The leader stays until somebody could take over
# description: >
#   In synchronous mode only a synchronous standby can, and for a moment after each change there is none.
# custom:
#   codes: [patroni.no_candidate] # No replica could take over from the leader.
#   ends: repair
#   cost: outage
# related_resources:
#   - ref: https://patroni.readthedocs.io/en/latest/replication_modes.html
defer contains r if {
	input.target.goes_down == true
	input.target.is_leader == true
	input.target.groups.application[0].size > 1
	data.facts.raw.patroni.candidates == []
	r := {
		"code": "patroni.no_candidate",
		"message": sprintf(
			"no replica could take over, so writes would pause until %s is back; %s",
			[input.operation.pod, "one must stream, have neither the tag nofailover nor failover_priority 0, and in synchronous mode be a synchronous standby"],
		),
	}
}

# METADATA
# title: A switchover comes first
# description: >
#   Patroni checks the replica before the leader stops. It is asked for only when
#   nothing else holds the step up, so that leadership moves once.
# custom:
#   codes: [leader.transfer_first]
# related_resources:
#   - ref: https://patroni.readthedocs.io/en/latest/rest_api.html#switchover-and-failover-endpoints
defer contains with_successors(by_acm(r)) if {
	actions.hands_over
	acm.clear
	count(lagging_replicas) == 0
	data.facts.raw.patroni.paused == false
	some r in data.acm.checks.leader.defer with input.options.leader.transfer_first as true
}

approve if acm.clear

warn contains r if some r in acm.warn

# METADATA
# title: The last synchronous standby waits for a consent
# description: >
#   Unless synchronous_mode_strict is on, Patroni lets the leader commit alone then, and nothing can take over from it. With it on,
#   the check shards objects.
# custom:
#   codes: [patroni.unprotected] # The last synchronous standby would go down, so commits would be only on the leader meanwhile.
#   ends: repair
#   cost: outage
# related_resources:
#   - ref: https://patroni.readthedocs.io/en/latest/replication_modes.html
defer contains unprotected if input.operation.type in {"deployment", "disruption"}

# METADATA
# title: The last synchronous standby leaves
# description: A person has asked for fewer pods, or for other volumes.
# custom:
#   codes: [patroni.unprotected]
# related_resources:
#   - ref: https://patroni.readthedocs.io/en/latest/replication_modes.html
warn contains unprotected if not input.operation.type in {"deployment", "disruption"}

unprotected := r if {
	input.target.goes_down == true
	input.operation.pod in data.facts.raw.patroni.synchronous
	input.target.groups.application[0].size == 2
	data.facts.shards.data.min_in_sync == 1
	r := {"code": "patroni.unprotected", "message": "no other replica can become synchronous; without this one, commits are on the leader alone"}
}

# A reason whose need goes to the ACM. Unchanged where the ACM would not meet it.
by_acm(r) := object.union(r, {"need": keys}) if {
	keys := actions.offered[r.need.action]
} else := r

# A handover that prefers members whose nodes stay. Unchanged unless the members' nodes differ. The agent or the ACM takes one of them if it
# is as good as any other.
with_successors(r) := object.union(r, {"need": {"parameters": {"successors": names}}}) if {
	r.need.action == "leader.transfer"
	names := [name |
		some name in data.acm.successor.preferred
		name in data.facts.raw.patroni.candidates
		has_all_commits(name)
	]
	names != []
} else := r

# No other replica has a commit first. PostgreSQL may have synchronous standbys without Patroni's synchronous mode.
has_all_commits(name) if name in data.facts.raw.patroni.synchronous

has_all_commits(_) if count(data.facts.raw.patroni.synchronous) == 0
