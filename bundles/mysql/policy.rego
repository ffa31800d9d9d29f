# METADATA
# title: MySQL Group Replication
# description: >
#   One primary and its secondaries, which agree by majority. How a group begins is in recovery.rego. Thresholds are in
#   data.json; what the checks do is in docs/reference/checks.md.
package apps.mysql

import data.acm
import data.acm.checks.actions

deny contains r if some r in acm.deny

defer contains r if some r in acm.defer

# METADATA
# title: There are two groups
# description: Each has transactions that the other lacks, so a person has to say which one stays.
# custom:
#   codes: [mysql.two_groups] # The members form two groups. Compare their data, and stop the wrong one.
#   ends: decision
#   cost: data
# related_resources:
#   - ref: https://dev.mysql.com/doc/refman/8.4/en/group-replication-bootstrap.html
deny contains r if {
	input.operation.takes_down == true
	data.facts.raw.mysql.split == true
	r := {
		"code": "mysql.two_groups",
		"message": sprintf("there are two groups among %s; compare their rows and stop the wrong one", [concat(", ", data.facts.raw.mysql.group)]),
		"retry_after": 60,
	}
}

# METADATA
# title: This policy is for one primary
# description: With several there is no leader, and every step would wait for one without saying why.
# custom:
#   codes: [mysql.multi_primary] # The group runs in multi-primary mode, which this bundle does not support.
#   ends: decision
#   cost: outage
# related_resources:
#   - ref: https://dev.mysql.com/doc/refman/8.4/en/group-replication-multi-primary-mode.html
deny contains r if {
	input.target.goes_down == true
	data.facts.raw.mysql.single_primary == false
	r := {
		"code": "mysql.multi_primary",
		"message": "the group allows several primaries, and this policy is for one; see https://dev.mysql.com/doc/refman/8.4/en/group-replication-changing-group-mode.html",
		"retry_after": 60,
	}
}

# METADATA
# title: Secondaries apply their queues first
# description: ONLINE says nothing of that. A new primary takes no writes until its queue is empty.
# custom:
#   codes: [mysql.lagging] # A secondary has too many transactions left to apply.
#   ends: itself
#   cost: data
# related_resources:
#   - ref: https://dev.mysql.com/doc/refman/8.4/en/group-replication-configuring-consistency-guarantees.html
defer contains r if {
	input.target.goes_down == true
	count(lagging_members) > 0
	r := {
		"code": "mysql.lagging",
		"message": sprintf("more than %v transactions behind: %s", [input.options.own.max_queued_transactions, concat(", ", lagging_members)]),
	}
}

lagging_members := {pod |
	some pod, member in data.facts.raw.mysql.members
	pod != input.operation.pod
	member.lag > input.options.own.max_queued_transactions
}

# METADATA
# title: The primary moves before it is stopped
# description: >
#   Running transactions end first that way. It is asked for only when nothing else holds the
#   step up, so that leadership moves once.
# custom:
#   codes: [leader.transfer_first]
# related_resources:
#   - ref: https://dev.mysql.com/doc/refman/8.4/en/group-replication-change-primary.html
defer contains with_successors(by_acm(r)) if {
	actions.hands_over
	acm.clear
	count(lagging_members) == 0
	some r in data.acm.checks.leader.defer with input.options.leader.transfer_first as true
}

approve if acm.clear

warn contains r if some r in acm.warn

# A reason whose need goes to the ACM. Unchanged where the ACM would not meet it.
by_acm(r) := object.union(r, {"need": keys}) if {
	keys := actions.offered[r.need.action]
} else := r

# A handover that prefers members whose nodes stay. Unchanged unless the members' nodes differ. The agent or the ACM takes one of them if it
# is as good as any other.
with_successors(r) := object.union(r, {"need": {"parameters": {"successors": names}}}) if {
	r.need.action == "leader.transfer"
	names := data.acm.successor.preferred
} else := r
