# METADATA
# title: What checks say about the pod asked about
# description: Helpers that more than one check needs.
package acm.pod

# The member is down. Kubernetes calls the pod unavailable, and the application does not call the member healthy.
dead if {
	input.target.down == true
	not input.target.member.healthy == true
}

# The pod's node is about to go. Within ten minutes, whether the pod is ready for that or not. Preferences then give way. A leader waits for
# no other pod, or it would be stopped before it has handed over.
about_to_go if input.operation.deadline <= input.now + 600

# The policy lets the pod go with its zone. The set has atOnce, and the budget gives way to it. A platform's floor has no such budget, and
# neither has one that a team wrote.
goes_with_zone if {
	input.target.at_once
	some limits in input.options.budget
	limits.at_once == true
}

# The pod gets other volumes. It is rebuilt, or its rebuild is canceled. So it need not finish catching up on the present ones, which may be
# what keeps it behind.
changes_volumes if input.operation.cause == "rebuild"

changes_volumes if {
	input.operation.rollback == true
	input.operation.type != "deployment"
}

# The pod need not finish catching up. It gets other volumes, or leaves the revision of a rollout that was called off or corrected. Either
# may be what keeps it behind. Or it is scaled in, or its condition says that it will not catch up by itself. The check guard still protects its data.
starts_over if changes_volumes

starts_over if input.operation.rollback == true

starts_over if input.operation.replaces_update == true

starts_over if input.operation.type == "scale-in"

starts_over if is_stuck

is_stuck if {
	input.target.member.condition.copy_counts == false
	input.target.member.condition.ends != "itself"
}

# The step restarts a follower that is no copy, and will not become one by itself. Two of them would wait for each other for ever.
restarts_stuck_follower if {
	is_stuck
	input.target.is_leader == false
	input.operation.leaves == false
	not data.acm.storage.volatile
}

# The names of all shards that the pod has a copy of. A pod with more than 20 costs a scan of all shards. Rules that do not need the names
# use placement.
shard_names := {shard.name | some shard in input.target.groups.shard} if {
	count(input.target.groups.shard) == input.target.shards.count
} else := {name |
	some name, shard in data.facts.shards
	input.operation.pod in shard.replicas
}

# One of the pod's shards of each size, at least. By name, how many pods have the shard, without those that are joining. Undefined while the
# shards are unknown.
shard_sizes := {shard.name: shard.size | some shard in input.target.groups.shard} if is_array(input.target.groups.shard)

# The pod's placement classes. All its shards, grouped by replicas, copies in sync and minimum. Undefined while the shards are unknown. The
# ACM has them in its index. A document of facts has not, so they are computed for it.
placement := classes if {
	classes := data.facts.index.placement[input.operation.pod]
} else := computed_placement

# The classes of a document of facts, sorted by their examples. It is a rule of its own, since OPA's index of placement would else read all
# shards for each step.
computed_placement := [class | some [_, class] in sort({[class.example, class] | some class in computed_classes})] if {
	is_object(data.facts.shards)
}

# The classes of a document of facts. As the ACM computes them.
computed_classes contains class if {
	some key in {key | some key in class_keys}
	names := [name | some name, other in class_keys; other == key]
	leaders := [data.facts.shards[name].leader | some name in names]
	class := object.union(key, {
		"count": count(names),
		"example": min(names),
		"leaders": sort({leader | some leader in leaders}),
		"leaderless": count(names) - count(leaders),
	})
}

# What makes a class, for each of the pod's shards. The order of the copies does not count.
class_keys[name] := {"replicas": sort(shard.replicas), "in_sync": sort(shard.in_sync), "min_in_sync": shard.min_in_sync} if {
	some name, shard in data.facts.shards
	input.operation.pod in shard.replicas
}

# The other pods that stay up. They are available, and no step in flight takes them down.
staying contains name if {
	some name, other in data.facts.pods
	other.available == true
	name != input.operation.pod
	not input.in_flight[name].takes_down == true
}

# All other pods with a step of the same type. Those that input.target.peers counts, sorted. Of more than 2,000 it has all other pods, so
# that a rule waits for too many and not for too few.
peers := input.target.peers.examples if {
	count(input.target.peers.examples) == input.target.peers.count
} else := all if {
	all := input.target.peers.all
} else := all_other_pods

# All pods but this one. Sorted.
all_other_pods := sort({name | some name, _ in data.facts.pods; name != input.operation.pod})
