# METADATA
# title: Whether a member's data outlives its pod
# description: The rule behind the codes guard.disk_fails, guard.not_on_disk and guard.data_unknown.
package acm.storage

# METADATA
# title: The step may lose acknowledged writes
# description: None of the four things is known that let a member stop. A sick member is no exception.
at_risk if {
	input.operation.takes_down == true
	not on_pvc
	judged
	not gone
	not accepted
	not holds_nothing
	not only_pod_goes
	not copied
}

# METADATA
# title: The rule applies
# description: To a policy that reads a database, and to a pod that Kubernetes alone would leave running.
judged if input.options.guard.data

judged if input.target.others

judged if input.options.caught_up

judged if unprompted

# METADATA
# title: Only Assent would stop the pod
# description: The pod is not Ready, so its StatefulSet would wait.
unprompted if {
	input.operation.kubernetes_would_wait == true
	input.target.down == true
}

# METADATA
# title: The member has its data on a PVC
# description: And nothing says that its disk fails.
on_pvc if {
	not volatile
	not input.target.member.disk_error
	persists
}

# METADATA
# title: The member is known to lose its data with its pod
# description: The pod has no PVC, or the member does not write to it.
volatile if input.target.ephemeral == true

volatile if input.target.member.persists == false

# METADATA
# title: The member writes to its disk
# description: >
#   It says so, or its system always does. A policy that does not name its kind of system is trusted with the steps that
#   Kubernetes would take too.
persists if input.options.guard.data in {"on_disk", "unreplicated"}

persists if {
	not input.options.guard.data
	not unprompted
}

persists if input.target.member.persists == true

# METADATA
# title: The member's process is gone
# description: A closed port does not prove that. Kubernetes has to say so, and the member must not contradict it.
gone if input.target.terminating == true

gone if input.operation.cause == "node-lost"

gone if {
	input.target.exists == false
	input.target.down == true
}

gone if data.facts.pods[input.operation.pod].phase in {"Pending", "Succeeded", "Failed"}

gone if {
	input.target.stopped == true
	not input.target.member.healthy == true
	not input.target.member.disk_error
}

# METADATA
# title: The team has accepted the loss
# description: The key own.cache is how the bundle redis_replication has always said so.
accepted if input.options.guard.accept_data_loss == true

accepted if input.options.own.cache == true

# METADATA
# title: The member has no data
# description: It only votes, its system has no shard at all, or the application has never served.
holds_nothing if input.target.member.role == "arbiter"

holds_nothing if {
	input.target.leaders.expected == 0
	input.target.member.healthy == true
	not input.target.member.voter == true
	not input.target.member.disk_error
}

holds_nothing if {
	input.application.bootstrapping == true
	not input.target.member.disk_error
}

# METADATA
# title: The only pod goes
# description: No waiting gives its data another place. The check restart warns of that.
only_pod_goes if {
	input.totals.pods == 1
	input.operation.type in {"deployment", "disruption"}
	sum([set.replicas | some set in input.application.sets]) == 1
	not unprompted
	not repair_could_save
}

# METADATA
# title: A repair could save the only pod's data
# description: The member could write to its PVC again, once its disk has room or it has recovered.
repair_could_save if {
	not volatile
	input.target.member.disk_error
}

repair_could_save if {
	not volatile
	input.target.down == true
}

# METADATA
# title: A healthy member has the data, and will keep it
# description: >
#   Replicas copy whatever a restarted primary has, where nothing fails over, and in Redis also before a failover. So there only
#   another primary counts.
copied if {
	follows_restarted_primary
	not input.target.member.role == "leader"
	led_by_others
}

copied if {
	not follows_restarted_primary
	not input.options.guard.data == "unreplicated"
	shards_copied
	some name, member in data.facts.members
	keeps_data(name)
	not member.role == "observer"
}

# METADATA
# title: Replicas do not protect their primary's data
# description: See copied.
follows_restarted_primary if input.options.primary

follows_restarted_primary if input.options.guard.data == "in_memory"

# METADATA
# title: Other members lead all that this one holds
# description: There is one leader, or one for each shard.
led_by_others if keeps_data(input.election.leader)

led_by_others if {
	not input.election
	shards_listed
	every class in data.acm.pod.placement {
		class.leaderless == 0
		every leader in class.leaders { keeps_data(leader) }
	}
}

# METADATA
# title: Each shard of the member has another copy
# description: That copy is in sync, on a member that keeps its data. An application without shards has nothing to copy.
shards_copied if {
	not input.options.shards
	not input.target.shards
}

shards_copied if {
	shards_listed
	input.target.shards.last_copy.count == 0
	every class in data.acm.pod.placement {
		some name in class.in_sync
		keeps_data(name)
	}
}

# METADATA
# title: The member's shards are known
# description: Some systems list no shard of a member that is down. Then all shards must have a leader elsewhere.
shards_listed if {
	not input.target.member.unknown.shards
	input.target.shards.count > 0
}

shards_listed if {
	not input.target.member.unknown.shards
	input.totals.leaderless.count == 0
}

# METADATA
# title: Another member has the data and stays
# description: It is healthy, has caught up as far as its collector tells, and its disk works.
keeps_data(name) if {
	name != input.operation.pod
	member := data.facts.members[name]
	member.healthy == true
	not member.caught_up == false
	not member.unknown.caught_up
	not member.disk_error
	not member.role == "arbiter"
	not input.in_flight[name].takes_down == true
	not data.facts.pods[name].terminating == true
	not lost_in_stop(name)
}

# METADATA
# title: The other member loses its data next
# description: With replicas 0 all pods stop.
lost_in_stop(name) if {
	data.acm.checks.stop.whole
	data.facts.pods[name].ephemeral == true
}

lost_in_stop(name) if {
	data.acm.checks.stop.whole
	data.facts.members[name].persists == false
}

# METADATA
# title: No other member will ever keep the data
# description: Nothing replicates it, all pods stop, or the member is a primary that nothing replaces.
never_copied if input.options.guard.data == "unreplicated"

never_copied if data.acm.checks.stop.whole

never_copied if data.facts.raw[input.options.primary.collector].primary == input.operation.pod

# METADATA
# title: The last working PVC is given up
# description: The member leaves for good, or its PVC is deleted, while each other member is known to be unable to write to one.
last_pvc_goes if {
	gives_up_pvc
	not accepted
	others := object.keys(data.facts.members) - {input.operation.pod}
	count(others) > 0
	every name in others { cannot_persist(name) }
}

# METADATA
# title: The step takes a PVC from the application
# description: With replicas 0 the members come back.
gives_up_pvc if input.operation.stage == "release"

gives_up_pvc if {
	input.operation.leaves == true
	not data.acm.checks.stop.whole
	on_pvc
}

# METADATA
# title: The other member cannot write to a PVC
# description: Where no member persists, a PVC that is released has no data either.
cannot_persist(name) if data.facts.members[name].disk_error

cannot_persist(name) if data.facts.pods[name].ephemeral == true

cannot_persist(name) if {
	input.operation.leaves == true
	data.facts.members[name].persists == false
}

# METADATA
# title: The other pods whose members keep the data
# description: A bundle is built without this library, so it can read a set but cannot call a function.
keepers contains name if {
	some name, _ in data.facts.pods
	keeps_data(name)
}
