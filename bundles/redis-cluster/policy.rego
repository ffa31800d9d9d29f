# METADATA
# title: redis-cluster
# description: >
#   Shards of a master and its replicas, whose masters decide together who takes over from one of them. Thresholds are
#   in data.json; what the checks do is in docs/reference/checks.md.
package apps.redis_cluster

import data.acm
import data.acm.checks.actions

# An old volume (checks.old_claims): nodes.conf has the cluster of its time. A node that the others were told to forget takes itself for
# one of them, with the slots that it had. The agent resets a node before it leaves, so that its volume remembers nothing.
# https://redis.io/docs/latest/commands/cluster-forget/

deny contains r if some r in acm.deny

defer contains r if {
	some given in acm.defer
	not ends_with_handover(given)
	r := with_meaning(given)
}

# Data that is only in memory and has no replica needs a decision. No repair gives it another copy.
with_meaning(r) := object.union(r, {"ends": "decision"}) if {
	r.code == "guard.not_on_disk"
	1 in data.acm.pod.shard_sizes
} else := r

# The reason is left out for a master that is up and has replicas. That master is asked to hand over when its turn comes, so nobody has to
# act. It is not approved before.
ends_with_handover(r) if {
	r.code == "guard.not_on_disk"
	input.target.goes_down == true
	input.target.shards.leading > 0
	leadership_moves_first
	every size in data.acm.pod.shard_sizes { size > 1 }
	count(failing_successors) == 0
	count(shards_that_need_pod) == 0
}

# METADATA
# title: Every other node takes requests
# description: >
#   A node that does not has lost slots or most masters, is starting, or is in no cluster yet. That node itself may be
#   repaired meanwhile.
# custom:
#   codes: [redis_cluster.not_ok] # The cluster_state of another node is not ok.
#   ends: repair
#   cost: outage
# related_resources:
#   - ref: https://redis.io/docs/latest/commands/cluster-info/
defer contains r if {
	needs_whole_cluster
	troubled := [pod | some pod in data.facts.raw["redis-cluster"].not_ok; pod != input.operation.pod]
	count(troubled) > 0
	r := {"code": "redis_cluster.not_ok", "message": sprintf("cluster_state is not ok for %s", [concat(", ", troubled)])}
}

# METADATA
# title: Slots stay while a node goes
# description: A slot whose source or target is restarted half-way is left open, and a person has to mend it.
# custom:
#   codes: [redis_cluster.slots_move] # Slots are being migrated.
#   ends: itself
#   cost: data
# related_resources:
#   - ref: https://redis.io/docs/latest/commands/cluster-setslot/
defer contains r if {
	needs_whole_cluster
	moving := data.facts.raw["redis-cluster"].moving
	count(moving) > 0
	r := {
		"code": "redis_cluster.slots_move",
		"message": sprintf("slots are migrating on %s; if the migration is stuck, see https://redis.io/docs/latest/commands/cluster-setslot/", [concat(", ", moving)]),
	}
}

# METADATA
# title: Nothing while a replica takes over
# description: A shard has no master that answers. A pod that goes now may take the missing vote or copy along.
# custom:
#   codes: [redis_cluster.failover] # Some slots have no master that answers.
#   ends: itself
#   cost: outage
# related_resources:
#   - ref: https://redis.io/docs/latest/operate/oss_and_stack/reference/cluster-spec/
defer contains r if {
	needs_whole_cluster
	input.totals.leaderless.count > 0
	r := {
		"code": "redis_cluster.failover",
		"message": sprintf("no master answers for slots %s", [concat(", ", input.totals.leaderless.examples)]),
	}
}

# METADATA
# title: The only copy stays
# description: >
#   No other node has these slots, so they would be away with this one, or gone. Nothing stops a pod that is down from
#   being mended in place. Off where one copy is all that is wanted.
# custom:
#   codes: [redis_cluster.only_copy] # No other node has this node's slots.
#   ends: decision
#   cost: outage
# related_resources:
#   - ref: https://redis.io/docs/latest/commands/cluster-replicate/
defer contains object.union(r, single_copy_setting) if {
	takes_a_copy_away
	not may_pause
	some shard in unreplicated_shards
	not waits_for_reshard(shard)
	r := {
		"code": "redis_cluster.only_copy",
		"message": sprintf(
			"no other node has slots %s; give %s a replica first, or set checks.own.copies to 1",
			[shard, input.operation.pod],
		),
	}
}

# redis_cluster.still_needed holds the step, and says how to move the slots. One replica or a setting would not let the master go.
waits_for_reshard(shard) if {
	scales_in_running_node
	shard in shards_that_need_pod
}

# METADATA
# title: Without any replica, a master waits until all others are well
# description: Its slots are away while it restarts, so nothing else may be wrong then.
# custom:
#   codes: [redis_cluster.only_copy]
# related_resources:
#   - ref: https://redis.io/docs/latest/operate/oss_and_stack/reference/cluster-spec/#availability
defer contains r if {
	input.target.goes_down == true
	may_pause
	not data.acm.checks.shards.others_are_well
	r := {
		"code": "redis_cluster.only_copy",
		"ends": "itself",
		"message": sprintf("no master has a replica, so %s goes only while all other nodes are healthy", [input.operation.pod]),
	}
}

# METADATA
# title: Slots without a replica are away during the restart
# description: With cluster-require-full-coverage, the whole cluster refuses requests if that takes longer than cluster-node-timeout.
# custom:
#   codes: [redis_cluster.only_copy]
# related_resources:
#   - ref: https://redis.io/docs/latest/operate/oss_and_stack/management/scaling/#redis-cluster-configuration-parameters
warn contains r if {
	input.target.goes_down == true
	may_pause
	r := {
		"code": "redis_cluster.only_copy",
		"message": sprintf("slots %s have no replica, so they are unavailable until %s is back", [min(unreplicated_shards), input.operation.pod]),
	}
}

# The master of a cluster without replicas restarts. Waiting would give it no replica. If another master has one, this one has probably lost
# its own. The check guard decides about its data. A team that has set checks.restart.outage or checks.own.copies keeps its hold. So does a
# node that would lose its nodes.conf.
may_pause if {
	count(unreplicated_shards) > 0
	input.operation.type in {"deployment", "disruption"}
	input.totals.pods > 2
	not input.target.ephemeral == true
	input.options.own.copies == 0
	object.get(input.options, ["restart", "outage"], "unavoidable") == "unavoidable"
	runs_without_replicas
}

runs_without_replicas if {
	every shard in data.facts.shards { count(shard.replicas) == 1 }
}

runs_without_replicas if sheds_emptied_masters

# A cluster without replicas is being scaled in. Redis makes a master that has lost its last slot a replica, so for a while some masters
# have one. The team wants no more pods than there are masters, and a master has no replica although no pod is down.
# https://redis.io/docs/latest/operate/oss_and_stack/management/scaling/#redis-cluster-configuration-parameters
sheds_emptied_masters if {
	input.options.own.copies == 0
	input.totals.unexpected.count == 0
	sum([set.replicas | some set in input.application.sets]) <= count(data.facts.shards)
	not every_master_has_a_replica
}

every_master_has_a_replica if {
	every shard in data.facts.shards { count(shard.replicas) > 1 }
}

# The setting that lets the only copy restart. It is offered only if the node comes back with its data.
default single_copy_setting := {"cost": "data"}

single_copy_setting := {"setting": {"own": {"copies": 1}}} if data.acm.checks.shards.returns_with_data

# METADATA
# title: A master stays if no replica would take over
# description: With cluster-replica-no-failover a replica does so only when it is told to. Where that is asked for, the next rule holds.
# custom:
#   codes: [redis_cluster.no_candidate] # The master's replicas have cluster-replica-no-failover, or one whose disk fails would take over.
#   ends: repair
#   cost: outage
# related_resources:
#   - ref: https://redis.io/docs/latest/commands/cluster-nodes/
defer contains r if {
	input.target.goes_down == true
	input.operation.pod in data.facts.raw["redis-cluster"].irreplaceable
	not leadership_moves_first
	r := {"code": "redis_cluster.no_candidate", "message": "its replicas have cluster-replica-no-failover; on one of them: CLUSTER FAILOVER"}
}

# METADATA
# title: A replica whose disk fails does not take over
# description: As master, it would refuse writes or keep them only in memory.
# custom:
#   codes: [redis_cluster.no_candidate]
# related_resources:
#   - ref: https://redis.io/docs/latest/operate/oss_and_stack/reference/cluster-spec/#replica-election-and-promotion
defer contains r if {
	input.target.goes_down == true
	replica := min(failing_successors)
	r := {
		"code": "redis_cluster.no_candidate",
		"cost": "data",
		"message": sprintf(
			"the disk of %s is full or fails (%s), so it must not take over; free or enlarge its volume",
			[replica, data.facts.members[replica].disk_error],
		),
	}
}

# The replicas with a disk error that could replace this master. An election goes by offsets alone, so any replica may win it.
failing_successors contains replica if {
	some name in data.acm.pod.shard_names
	shard := data.facts.shards[name]
	shard.leader == input.operation.pod
	not hands_over_to_working_disk(shard)
	some replica in shard.replicas
	replica != input.operation.pod
	data.facts.members[replica].disk_error
}

# A handover has a replica to choose. The agent and the ACM skip replicas with a disk error.
hands_over_to_working_disk(shard) if {
	leadership_moves_first
	some replica in shard.in_sync
	replica != input.operation.pod
	not data.facts.members[replica].disk_error
}

# METADATA
# title: A replica takes over before a master is stopped
# description: >
#   The shards check's transfer_first, where somebody can do it, and when nothing else speaks against the step, so
#   that each shard's master moves once. Pods with an agent carry the label that the manifest's group "agent" names.
# custom:
#   codes: [shards.transfer_first]
# related_resources:
#   - ref: https://redis.io/docs/latest/commands/cluster-failover/
defer contains with_successors(by_acm(r)) if {
	input.target.shards.leading > 0
	leadership_moves_first
	count(shards_that_need_pod) == 0
	every size in data.acm.pod.shard_sizes { size > 1 }
	count(failing_successors) == 0
	acm.clear_after_handover
	some r in data.acm.checks.shards.defer with input.options.shards.transfer_first as true
}

# METADATA
# title: A node goes for good only where its slots have copies to spare
# description: Else there is one fault less between the data and its loss from then on.
# custom:
#   codes: [redis_cluster.still_needed] # Slots would have too few copies if this node left for good.
#   ends: decision
#   cost: data
# related_resources:
#   - ref: https://redis.io/docs/latest/operate/oss_and_stack/management/scaling/
defer contains r if {
	some shard in shards_that_need_pod
	r := {
		"code": "redis_cluster.still_needed",
		"message": sprintf(
			"slots %s would have %d copies, %v wanted; give them another replica, or move them away: redis-cli --cluster reshard",
			[shard, data.acm.pod.shard_sizes[shard] - 1, wanted_copies],
		),
		"need": {"action": "shards.drain", "subject": input.operation.pod},
	}
}

# METADATA
# title: A node whose slots are unknown is not scaled in
# description: It may be of a second cluster, and have the only copy there.
# custom:
#   codes: [shards.unknown]
# related_resources:
#   - ref: https://redis.io/docs/latest/commands/cluster-nodes/
defer contains r if {
	input.operation.type == "scale-in"
	why := input.target.member.unknown.shards
	r := {"code": "shards.unknown", "message": sprintf("not known which slots %s holds: %s", [input.operation.pod, why])}
}

# METADATA
# title: The others forget a node before it goes for good
# description: >
#   Otherwise the other nodes count it as down for ever. The policy asks for this when nothing else speaks against the
#   step.
# custom:
#   codes: [redis_cluster.still_member] # The other nodes must forget this node before its pod stops.
#   ends: decision
#   cost: outage
#   setting: {actions: {remove_members: true}}
# related_resources:
#   - ref: https://redis.io/docs/latest/commands/cluster-forget/
defer contains by_acm(r) if {
	scales_in_running_node
	input.target.shards.count > 0
	input.target.shards.leading == 0
	count(shards_that_need_pod) == 0
	acm.clear
	r := {
		"code": "redis_cluster.still_member",
		"message": sprintf("%s leaves the cluster before its pod is stopped; by hand: redis-cli --cluster del-node. With checks.actions.remove_members, the ACM does that", [input.operation.pod]),
		"need": {"action": "member.remove", "subject": input.operation.pod},
	}
}

# METADATA
# title: Old PVCs stay while slots have too few copies
# description: After a swap the new node may follow another master than the old node did, or no master yet.
# custom:
#   codes: [redis_cluster.copies_missing] # The old node's PVCs stay while slots have too few copies.
#   ends: repair
#   cost: data
# related_resources:
#   - ref: https://redis.io/docs/latest/operate/oss_and_stack/reference/cluster-spec/
defer contains r if {
	input.operation.stage == "release"
	input.operation.type == "swap"
	few := [slots | some slots, copies in data.facts.raw["redis-cluster"].copies; copies < wanted_copies]
	count(few) > 0
	r := {
		"code": "redis_cluster.copies_missing",
		"message": sprintf("the PVCs of %s stay while slots %s have fewer than %v copies", [input.operation.pod, concat(", ", few), wanted_copies]),
	}
}

# METADATA
# title: Old volumes stay until the rebuilt node has rejoined
# description: An empty node has a new ID and knows no other node. It counts as caught up, so that it holds no other step.
# custom:
#   codes: [redis_cluster.copies_missing]
# related_resources:
#   - ref: https://redis.io/docs/latest/commands/cluster-replicate/
defer contains r if {
	input.operation.stage == "release"
	input.operation.cause == "rebuild"
	input.target.member.role == "observer"
	r := {
		"code": "redis_cluster.copies_missing",
		"message": sprintf("%s has not rejoined as a replica, so its old volumes stay; run CLUSTER MEET and CLUSTER REPLICATE on it", [input.operation.pod]),
	}
}

approve if acm.clear

warn contains r if some r in acm.warn

# The application begins. Only now may nodes share the slots out among themselves. Later an empty one joins those that have them.
parameters["redis-cluster-begins"] := "true" if input.application.bootstrapping == true

# The step wants a cluster that is whole. The step takes a node that is up, or adds a node. A node that is only put back need not wait, nor
# do the first nodes.
needs_whole_cluster if input.target.goes_down == true

needs_whole_cluster if {
	input.operation.type == "scale-out"
	not input.target.down == true
	not input.operation.cause == "restore"
	not input.application.bootstrapping == true
}

# How many copies the slots should have. The default of checks.own.copies is 0, so that a number that a team has written can be told from
# it.
default wanted_copies := 2

wanted_copies := input.options.own.copies if input.options.own.copies > 0

# The shards that nobody but the pod has. None where one copy is all that is wanted.
unreplicated_shards contains shard if {
	wanted_copies > 1
	some shard, size in data.acm.pod.shard_sizes
	size == 1
}

# The step takes a copy. For a while, or for good.
takes_a_copy_away if input.target.goes_down == true

takes_a_copy_away if input.operation.leaves == true

# Leadership is moved for the step. Beside the pod runs an agent; the ACM has a replica to ask; the pod goes for good, which a master
# cannot; or it cannot write to a PVC: if it is back sooner than the others miss it, its replicas copy the emptiness.
leadership_moves_first if input.target.custom.agent

leadership_moves_first if {
	actions.hands_over
	every size in data.acm.pod.shard_sizes { size > 1 }
}

leadership_moves_first if input.operation.pod in data.facts.raw["redis-cluster"].volatile

leadership_moves_first if data.acm.storage.at_risk

leadership_moves_first if scales_in_running_node

# A node that is up goes for good. Nobody takes its place.
scales_in_running_node if {
	input.operation.type == "scale-in"
	input.target.goes_down == true
}

# The shards that need the pod's copy. Those that would have fewer copies than wanted, for good. Also that of a node which is down for now.
shards_that_need_pod contains shard if {
	input.operation.type == "scale-in"
	input.operation.leaves == true
	some shard, size in data.acm.pod.shard_sizes
	size - 1 < wanted_copies
	not is_emptied_master
}

is_emptied_master if {
	input.target.shards.leading == 0
	input.target.shards.last_copy.count == 0
	every size in data.acm.pod.shard_sizes { size > 1 }
	sheds_emptied_masters
}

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
