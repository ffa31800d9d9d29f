# METADATA
# title: RabbitMQ
# description: >
#   Nodes whose quorum queues each need a majority of their copies. Thresholds are in data.json; what the checks do is
#   in docs/reference/checks.md.
package apps.rabbitmq

import data.acm

# An old volume (checks.old_claims): a node that the cluster has forgotten still counts itself in, and does not start
# before it is reset. A node that was only stopped is still listed and needs its data.
# https://www.rabbitmq.com/docs/clustering#removing-nodes

deny contains r if some r in acm.deny

defer contains r if some r in acm.defer

# METADATA
# title: A quorum-critical node stays
# description: >
#   The node itself says that queues would lose their majority without it. It knows more than the list of queues tells,
#   such as copies that other nodes hold while they are drained.
# custom:
#   codes: [rabbitmq.quorum_critical] # Queues would lose their quorum without this node.
#   ends: repair
#   cost: outage
# related_resources:
#   - ref: https://www.rabbitmq.com/docs/upgrade#maintenance-mode
defer contains r if {
	input.target.goes_down == true
	data.facts.raw.rabbitmq.critical[input.operation.pod] == true
	not pauses_small_queues
	r := {
		"code": "rabbitmq.quorum_critical",
		"message": sprintf("queues would lose their majority without %s; by hand: rabbitmq-queues check_if_node_is_quorum_critical", [input.operation.pod]),
	}
}

# The node is critical only for queues with two members. No waiting changes that, so the check shards decides.
pauses_small_queues if {
	input.options.shards
	data.acm.checks.shards.only_pauses
}

# METADATA
# title: A node that does not answer may be critical
# description: The node is up and does not say whether it is quorum-critical.
# custom:
#   codes: [rabbitmq.critical_unknown] # The node does not say whether it is quorum-critical.
#   ends: repair
#   cost: outage
# related_resources:
#   - ref: https://www.rabbitmq.com/docs/upgrade#maintenance-mode
defer contains r if {
	input.target.goes_down == true
	not node_has_answered
	r := {
		"code": "rabbitmq.critical_unknown",
		"message": sprintf("%s does not say whether queues would lose their majority without it", [input.operation.pod]),
	}
}

# METADATA
# title: Nodes with an alarm go first
# description: >
#   While one is short of memory or disk, no publisher is served anywhere. The step may be what gives it more.
# custom:
#   codes: [rabbitmq.alarm] # Another node has a memory or disk alarm, and goes first.
#   ends: repair
#   cost: outage
# related_resources:
#   - ref: https://www.rabbitmq.com/docs/alarms
defer contains r if {
	input.target.goes_down == true
	alarmed := data.facts.raw.rabbitmq.alarms
	count(alarmed) > 0
	not node_has_alarm
	r := {"code": "rabbitmq.alarm", "message": sprintf("nodes with a memory or disk alarm go first: %s", [concat(", ", alarmed)])}
}

# METADATA
# title: A copy that is online may be empty
# description: >
#   A node that came back without its data gets nothing of a queue before somebody writes to it. RabbitMQ calls nobody
#   critical meanwhile, and the messages are on the others alone.
# custom:
#   codes: [rabbitmq.copy_behind] # A replica of a queue is online, but lacks messages.
#   ends: itself
#   cost: data
# related_resources:
#   - ref: https://www.rabbitmq.com/docs/quorum-queues#replica-management
defer contains r if {
	input.target.goes_down == true
	some pod, lacks in data.facts.raw.rabbitmq.filling
	pod != input.operation.pod
	r := {
		"code": "rabbitmq.copy_behind",
		"message": sprintf(
			"%s lacks messages of queue %s; if nobody writes to it, by hand: rabbitmq-queues reclaim_quorum_memory --vhost %s %s",
			[pod, lacks.queue, lacks.vhost, lacks.queue],
		),
	}
}

# METADATA
# title: A node has a cluster of its own
# description: >
#   Since RabbitMQ 4 a node that lost its data joins only once the others have forgotten it. Until then it begins a
#   cluster of its own, without any data, and so would the next ones.
# custom:
#   codes: [rabbitmq.two_clusters] # A node has lost its data, and runs a cluster of its own.
#   ends: decision
#   cost: data
# related_resources:
#   - ref: https://www.rabbitmq.com/docs/clustering#removing-nodes
deny contains r if {
	input.target.goes_down == true
	some pod in data.facts.raw.rabbitmq.apart
	pod != input.operation.pod
	node := data.facts.raw.rabbitmq.nodes[pod]
	r := {
		"code": "rabbitmq.two_clusters",
		"message": sprintf(
			"%s has lost its data and runs a cluster of its own; reset %s, and let it join again: https://www.rabbitmq.com/docs/clustering#removing-nodes%s",
			[pod, node, reset_warning(pod)],
		),
		"retry_after": 60,
	}
}

# A reset may cost data. A node that the others do not list may never have been one of them.
reset_warning(pod) := "; but if it belongs to a second cluster, a reset deletes its queues: give that cluster an application of its own" if {
	data.facts.members[pod].voter == false
} else := ""

# METADATA
# title: Copies of streams are given time
# description: >
#   A member of a stream is online as soon as it begins to copy, and RabbitMQ tells how far it is to its command line
#   alone. So nobody else with streams goes before the node has served for checks.own.stream_copy_seconds.
# custom:
#   codes: [rabbitmq.stream_copying] # A node may still be copying streams, and gets time for that.
#   ends: planned
#   cost: data
# related_resources:
#   - ref: https://www.rabbitmq.com/docs/streams#replication
defer contains r if {
	input.target.goes_down == true
	streams := data.facts.raw.rabbitmq.streams
	streams[input.operation.pod] > 0
	some pod, _ in streams
	pod != input.operation.pod
	wait := data.facts.pods[pod].since + object.get(input.options, ["own", "stream_copy_seconds"], 60)
	input.now < wait
	r := {
		"code": "rabbitmq.stream_copying",
		"message": sprintf("%s may still copy streams; it is given time until %s; see rabbitmq-streams stream_status", [pod, time_of_day(wait)]),
	}
}

# METADATA
# title: Nobody is replaced without a majority
# description: >
#   An empty node that finds no other one begins a cluster of its own, and in quorum queues it votes without what the
#   old one had.
# custom:
#   codes: [rabbitmq.majority_lost] # A majority of the nodes must be up before one is replaced by an empty node.
#   ends: repair
#   cost: data
# related_resources:
#   - ref: https://www.rabbitmq.com/docs/clustering#restarting
defer contains r if {
	input.operation.type == "swap"
	not input.application.bootstrapping == true
	q := input.totals.quorum
	q.up < q.needed
	r := {
		"code": "rabbitmq.majority_lost",
		"message": sprintf("%d of %d nodes are up, %d needed before one is replaced by an empty one", [q.up, q.voters, q.needed]),
	}
}

# METADATA
# title: A member that is down gets time to return before it is scaled in
# description: It may only be restarting, and would count as a voter that is down for ever.
# custom:
#   codes: [rabbitmq.absent_voter] # The member is down and still registered. It gets time to return before it is scaled in.
#   ends: itself
#   cost: outage
# related_resources:
#   - ref: https://www.rabbitmq.com/docs/clustering#removing-nodes
defer contains r if {
	data.acm.checks.quorum.absent_voter_leaves
	r := {
		"code": "rabbitmq.absent_voter",
		"message": sprintf("%s is down and still registered; it gets time to return, unless you remove it: rabbitmqctl forget_cluster_node NODE", [input.operation.pod]),
	}
}

approve if acm.clear

warn contains r if some r in acm.warn

# METADATA
# title: A node that is scaled in stays a member
# description: Until somebody makes the cluster forget it, it counts as a node that is down.
# custom:
#   codes: [rabbitmq.stays_member] # The scaled-in node counts as a member that is down, until the cluster forgets it.
# related_resources:
#   - ref: https://www.rabbitmq.com/docs/clustering#removing-nodes
warn contains r if {
	input.operation.type == "scale-in"
	input.operation.leaves == true
	node := data.facts.raw.rabbitmq.nodes[input.operation.pod]
	r := {
		"code": "rabbitmq.stays_member",
		"message": sprintf("%s stays a member; once it is stopped: rabbitmqctl forget_cluster_node %s", [input.operation.pod, node]),
	}
}

# The node has answered. Yes or no.
node_has_answered if is_boolean(data.facts.raw.rabbitmq.critical[input.operation.pod])

# The node has an alarm. It is short of memory or disk.
node_has_alarm if input.operation.pod in data.facts.raw.rabbitmq.alarms

# A time of day. Of Unix seconds, in UTC.
time_of_day(seconds) := time.format([floor(seconds) * 1000000000, "UTC", "15:04:05 MST"])
