# The part of the check guard that lets a member stop only if its data is known to come back.
package acm.checks.guard

import data.acm.storage

# METADATA
# title: A member whose disk fails keeps running
# description: Its memory may have the only copy of acknowledged writes, and it may not start again.
# custom:
#   codes: [guard.disk_fails] # The member reports a full or failing disk, and no healthy member would keep its data.
#   ends: repair
#   cost: data
# related_resources:
#   - ref: https://redis.io/docs/latest/commands/shutdown/
#     description: a server that cannot save refuses to exit, so the kubelet kills it
defer contains r if {
	storage.at_risk
	not storage.volatile
	r := {
		"code": "guard.disk_fails",
		"subject": input.operation.pod,
		"message": sprintf(
			"the disk of %s is full or fails (%s), and no healthy member would keep its data",
			[input.operation.pod, input.target.member.disk_error],
		),
	}
}

# METADATA
# title: Data that is on no PVC waits for another copy
# description: An emptyDir is deleted with its pod.
# custom:
#   codes: [guard.not_on_disk] # The member has its data on no PVC, and no healthy member would keep it.
#   ends: repair
#   cost: data
#   setting: {guard: {accept_data_loss: true}}
# related_resources:
#   - ref: https://kubernetes.io/docs/concepts/storage/volumes/#emptydir
defer contains {"code": "guard.not_on_disk", "subject": input.operation.pod, "message": not_on_disk} if {
	storage.at_risk
	storage.volatile
	not storage.never_copied
}

# METADATA
# title: Data that is on no PVC, and gets no other copy
# description: Waiting does not help, so a person has to decide.
# custom:
#   codes: [guard.not_on_disk]
# related_resources:
#   - ref: https://kubernetes.io/docs/concepts/storage/volumes/#emptydir
deny contains r if {
	storage.at_risk
	storage.volatile
	storage.never_copied
	r := {"code": "guard.not_on_disk", "ends": "decision", "subject": input.operation.pod, "message": not_on_disk, "retry_after": 30}
}

# The message for data that is on no PVC. It names both ways forward.
not_on_disk := sprintf(
	"%s writes its data to no PVC, and no healthy member would keep it; %s, or if the data may go, set checks.guard.accept_data_loss",
	[input.operation.pod, way_to_disk],
)

# How the data gets onto a PVC. A pod may have a PVC that its server does not write to.
way_to_disk := "give it a PVC, or pin it to the node of its hostPath" if {
	input.target.local_data == "hostPath"
} else := "give it a PVC, set checks.guard.data if the pods are copies of each other" if {
	input.target.ephemeral == true
	storage.copies_are_unread
} else := "give it a PVC" if {
	input.target.ephemeral == true
} else := sprintf("mount a PVC at %s", [input.target.member.data_dir]) if {
	input.target.member.data_dir
} else := "turn its persistence on, with the files on its PVC; if its arguments turn the log off, only snapshots count"

# METADATA
# title: Writes that are only in memory are saved first
# description: The member would save them when it stops, but nothing shows that they fit on its disk.
# custom:
#   codes: [guard.unsaved] # The member has writes only in memory. The ACM has it write a snapshot first.
#   ends: itself
#   cost: data
# related_resources:
#   - ref: https://redis.io/docs/latest/operate/oss_and_stack/management/persistence/
defer contains object.union(r, storage.save_need) if {
	storage.unsaved
	r := {
		"code": "guard.unsaved",
		"subject": input.operation.pod,
		"message": sprintf("%s has writes that are only in memory, and saves them first; by hand: BGSAVE", [input.operation.pod]),
	}
}

# METADATA
# title: The last member that can write to a PVC stays
# description: The others would have the data only in memory.
# custom:
#   codes: [guard.not_on_disk]
# related_resources:
#   - ref: docs/reference/checks.md
defer contains r if {
	storage.last_pvc_goes
	r := {
		"code": "guard.not_on_disk",
		"subject": input.operation.pod,
		"message": sprintf(
			"%s has the last working PVC, since the others have none or a full disk; repair them, or if the data may go, set checks.guard.accept_data_loss",
			[input.operation.pod],
		),
	}
}

# METADATA
# title: A running member is not stopped on a guess
# description: It may have acknowledged writes only in memory.
# custom:
#   codes: [guard.data_unknown] # The member still runs, and it is unknown whether its data is on disk or on a healthy member.
#   ends: repair
#   cost: data
# related_resources:
#   - ref: docs/reference/checks.md
defer contains r if {
	storage.at_risk
	not storage.volatile
	not input.target.member.disk_error
	r := {
		"code": "guard.data_unknown",
		"subject": input.operation.pod,
		"message": sprintf("%s still runs, and it is not known whether its data is on disk or on a healthy member%s", [input.operation.pod, storage.why_unknown]),
	}
}

# METADATA
# title: A primary that is not Ready or not healthy may still have the newest writes
# description: Its restart would let a replica take over that lacks them.
# custom:
#   codes: [guard.data_unknown]
# related_resources:
#   - ref: docs/reference/exceptions/sick-members.md
defer contains r if {
	may_be_failing_primary
	input.operation.takes_down == true
	not storage.gone
	not storage.accepted
	data.acm.codes.failover_may_lose_writes
	count(storage.keepers) == 0
	r := {
		"code": "guard.data_unknown",
		"setting": {"guard": {"accept_data_loss": true}},
		"message": sprintf("%s still runs and may be the primary, and no other member is known to have its writes", [input.operation.pod]),
	}
}

# The check caught_up lets a member that is down or unhealthy go beside lagging ones, since it takes the restart for a repair.
may_be_failing_primary if {
	input.target.down == true
	input.options.guard.failover == "may_lose_writes"
	input.target.member
	not input.target.member.healthy == false
}

# A leader may be unhealthy and still take writes, as a Redis master whose Sentinel has stopped.
may_be_failing_primary if {
	input.target.member.healthy == false
	heeds_failover
	is_leader
	not storage.never_served
}

# Without a leader, an unhealthy member waits only beside one that is known to lag. Else the members of an outage would hold each other.
may_be_failing_primary if {
	input.target.member.healthy == false
	input.options.guard.failover == "may_lose_writes"
	not storage.never_served
	some member in data.facts.members
	member.healthy == true
	member.caught_up == false
	not member.role == "arbiter"
	not member.role == "observer"
}

heeds_failover if input.options.guard.failover == "may_lose_writes"

heeds_failover if input.options.caught_up

is_leader if input.target.is_leader == true

is_leader if input.target.member.role == "leader"
