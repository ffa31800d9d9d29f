# METADATA
# title: quorum
# description: |
#   A majority of the voters stays up, with approved and running steps counted as done. The check counts the voters that the application reports, not pods.
#   A healthy voter in an unready pod counts. A member's condition can say otherwise.
#
#   - When a pod leaves, the voters that are registered now must keep their majority. So a scale-in from 3 to 2 passes while all are up. A
#     scale-in that would lose the majority is denied, and evaluated again after 30 s.
#   - A new voter must not cost the majority. One voter may become two.
#   - Once the majority is lost, only a member that is down may be replaced, after `lost_grace_seconds`.
#   - A voter that is down may only be restarting. Bundles whose members stay registered hold its scale-in with the rule
#     `quorum.absent_voter_leaves`.
package acm.checks.quorum

import data.acm.pod

options := {
	"spare": {
		"type": "count",
		"default": 0,
		"description": "voters that must stay up beyond the majority",
	},
	"single_member": {
		"type": "choice",
		"choices": ["deny", "allow"],
		"default": "deny",
		"description": "whether the only voter may be taken down at all",
	},
	"swap": {
		"type": "choice",
		"choices": ["adds", "replaces"],
		"default": "adds",
		"description": "whether a swap's new pod is one voter more, or has the vote of the one it replaces, as where members are known by name",
	},
	"lost_grace_seconds": {
		"type": "seconds",
		"default": 60,
		"description": "how long a member must have been down before it may be replaced while the majority is lost",
	},
	"absent_seconds": {
		"type": "seconds",
		"default": 600,
		"description": "how long the scale-in of a voter that is down waits for its return or removal, in bundles that ask for that",
	},
}

# METADATA
# title: The majority stays up
# description: >
#   The step takes a healthy voter away, and fewer than the majority, of the voters there are and of those there
#   will be, and spare would be left.
# custom:
#   codes: [quorum.majority] # Too few voters would stay up for a majority, plus checks.quorum.spare.
#   ends: repair
#   cost: outage
# related_resources:
#   - ref: https://etcd.io/docs/v3.6/faq/
#     description: what a majority is and how many failures a cluster of n survives
defer contains r if {
	needed := missed_majority
	q := input.target.quorum
	not shrinks_below_majority
	message := sprintf("%d of %d voters would be up, %d needed%s", [q.up_after, q.voters, needed, way_out])
	r := object.union({"code": "quorum.majority", "message": message}, {"ends": "decision" | leaves_without_spare})
}

# The majority that the step would miss. How many voters must stay up. Undefined when that many do.
missed_majority := needed if {
	input.operation.takes_down == true
	q := input.target.quorum
	q.up_after < q.up
	q.voters > 1
	needed := max([q.needed, q.needed_after]) + object.get(input.options.quorum, "spare", 0)
	q.up_after < needed
}

# What would end the wait, where time does not. Two voters can never spare one.
default way_out := ""

way_out := "; all voters are up, so add one more voter first" if {
	input.target.quorum.up == input.target.quorum.voters
	input.operation.leaves == false
}

way_out := "; all voters are up, but one that leaves still counts until it is removed, and checks.quorum.spare wants more" if leaves_without_spare

leaves_without_spare if {
	input.target.quorum.up == input.target.quorum.voters
	input.operation.type == "scale-in"
	input.operation.leaves == true
	input.options.quorum.spare > 0
}

# METADATA
# title: Scaling in keeps the majority of the present voters
# description: >
#   Until the application itself has removed the member, the pod that goes is still one of the voters and a
#   majority of all of them must be up. Denied, so that the person who asked sees it; looked at again soon.
# custom:
#   codes: [quorum.scale_in] # The scale-in would leave less than a majority of the registered voters up.
#   ends: repair
#   cost: outage
# related_resources:
#   - ref: https://etcd.io/docs/v3.6/op-guide/runtime-configuration/
#     description: remove a member before its process goes, not after
deny contains r if {
	shrinks_below_majority
	q := input.target.quorum
	r := {
		"code": "quorum.scale_in",
		"message": sprintf(
			"scaling in would leave %d of %d registered voters up, %d needed; %s first",
			[q.up_after, q.voters, q.needed, scale_in_advice],
		),
		"retry_after": 30,
		"details": {"voters": q.voters, "up_after": q.up_after, "needed": q.needed},
	}
}

# Scaling in below the majority. A healthy voter leaves for good and the voters registered now would lose their majority.
shrinks_below_majority if {
	input.operation.type == "scale-in"
	q := input.target.quorum
	q.up_after < q.up
	q.voters > 1
	q.up_after < q.needed
}

# A voter that is down is scaled in. For bundles whose members stay registered until somebody removes them. Such a member can neither leave
# by itself nor be taken out by its agent. One that does not return in absent_seconds is taken for dead, or its scale-in would never end. A
# stop of the whole application removes nobody.
absent_voter_leaves if {
	input.operation.type == "scale-in"
	input.operation.leaves == true
	pod.dead
	not input.application.bootstrapping == true
	not data.acm.checks.stop.whole
	may_vote
	since := max([input.operation.waiting_since, object.get(input.target, "since", 0)])
	input.now < since + object.get(input.options.quorum, "absent_seconds", 600)
}

# The pod's member may be a voter. A collector lists the member of a missing pod under the name that the application has for it.
may_vote if input.target.member.voter == true

may_vote if {
	not input.target.member.voter == false
	some name, member in data.facts.members
	member.voter == true
	not data.facts.pods[name]
}

# What makes scaling in possible. With two voters nothing is down that could be repaired. One alone is a majority again once the other is no
# member.
scale_in_advice := "remove this member from the cluster" if {
	input.target.quorum.up == input.target.quorum.voters
} else := "repair or remove members that are down"

# METADATA
# title: A new voter must not cost the majority
# description: >
#   One voter more can raise the majority above the voters that are up. More than all present ones cannot be asked
#   for, or one could never become three. The first pods of an application are let through.
# custom:
#   codes: [quorum.join] # A new voter would cost the majority. Repair or remove the voters that are down first.
#   ends: repair
#   cost: outage
# related_resources:
#   - ref: https://etcd.io/docs/v3.6/faq/
#     description: why a member is not added to a cluster that has one down
defer contains r if {
	input.operation.joins == true
	not input.application.bootstrapping == true
	not takes_over_vote
	q := input.target.quorum
	q.voters_after > q.voters
	needed := min([q.needed_after, q.voters])
	q.up_after < needed
	r := {
		"code": "quorum.join",
		"message": sprintf(
			"with the new member there would be %d voters, %d up and %d needed; %s",
			[q.voters_after, q.up_after, needed, join_advice],
		),
	}
}

# What lets the new voter in. While all voters answer, the one that counts as down is the old pod of the swap.
join_advice := "nothing takes the old member out of its cluster first, so add the bundle's agent, or replace the member by hand" if {
	input.operation.type == "swap"
	input.target.quorum.up_seen == input.target.quorum.voters
} else := "first repair or remove the voters that are down"

# The new pod has the vote of the old pod. Where members are known by name, nobody is added to those who vote.
takes_over_vote if {
	input.operation.type == "swap"
	input.options.quorum.swap == "replaces"
}

# METADATA
# title: Without a majority only a dead member is replaced
# description: >
#   As seen, promises ignored, the majority is lost. Only the restart of a member that is down can help, and only
#   after it had time to return by itself.
# custom:
#   codes: [quorum.lost] # The majority is lost. Only a member that has been down for lost_grace_seconds may be replaced.
#   ends: repair
#   cost: outage
# related_resources:
#   - ref: https://etcd.io/docs/v3.6/op-guide/recovery/
defer contains r if {
	lost
	q := input.target.quorum
	not pod.dead
	r := {
		"code": "quorum.lost",
		"message": sprintf("%d of %d voters are up, %d needed; only a member that is down may go", [q.up_seen, q.voters, q.needed]),
	}
}

# METADATA
# title: A dead member gets time to return
# description: The majority is lost and this member is down, but not yet for lost_grace_seconds.
# custom:
#   codes: [quorum.lost]
# related_resources:
#   - ref: https://etcd.io/docs/v3.6/op-guide/recovery/
defer contains r if {
	lost
	q := input.target.quorum
	pod.dead
	wait := input.target.since + object.get(input.options.quorum, "lost_grace_seconds", 60)
	input.now < wait
	r := {
		"code": "quorum.lost",
		"message": sprintf(
			"%d of %d voters are up, %d needed; this member may be replaced once it has been down for %v seconds",
			[q.up_seen, q.voters, q.needed, wait - input.target.since],
		),
		"retry_after": min([86400, wait - input.now]),
	}
}

# A pod is to go while the majority is lost. As seen, without the pods that are going down.
lost if {
	input.operation.takes_down == true
	input.target.quorum.up_seen < input.target.quorum.needed
}

# METADATA
# title: The only voter
# description: Taking it down is an outage whatever anybody waits for, so a person must say that it is meant.
# custom:
#   codes: [quorum.single] # This is the only voter, so the step is an outage. checks.quorum.single_member can allow it.
#   ends: decision
#   cost: outage
# related_resources:
#   - ref: docs/reference/checks.md
deny contains r if {
	only_voter
	not input.options.quorum.single_member == "allow"
	r := {
		"code": "quorum.single",
		"message": "this is the only voter, so the application will be down meanwhile; add members, or set checks.quorum.single_member to \"allow\"",
		"retry_after": 30,
	}
}

# METADATA
# title: The only voter, with leave
# description: single_member allows it; the outage is still worth a note.
# custom:
#   codes: [quorum.single]
# related_resources:
#   - ref: docs/reference/checks.md
warn contains r if {
	only_voter
	input.options.quorum.single_member == "allow"
	r := {"code": "quorum.single", "message": "this is the only voter: the application will be down meanwhile"}
}

# The pod is the only voter and up. Nothing is lost by a single voter that is down already.
only_voter if {
	input.operation.takes_down == true
	input.target.quorum.voters == 1
	input.target.quorum.up_after < input.target.quorum.up
}

# METADATA
# title: Unknown voters are no majority
# description: No collector tells of voters, and the pod is up or is to join a running application.
# custom:
#   codes: [quorum.unknown] # It is unknown which members vote, or whether they are healthy.
#   ends: repair
#   cost: outage
# related_resources:
#   - ref: docs/reference/checks.md
defer contains r if {
	not counted
	not input.target.goes_down == false
	r := {"code": "quorum.unknown", "message": "not known which voters there are and which are up"}
}

# METADATA
# title: Joining voters that nobody knows
# description: >
#   A new member may cost the majority. The first pods of an application are let through, and so is a pod that only
#   returns, or nothing would ever begin.
# custom:
#   codes: [quorum.unknown]
# related_resources:
#   - ref: docs/reference/checks.md
defer contains r if {
	input.operation.joins == true
	not input.application.bootstrapping == true
	not input.target.down == true
	not counted
	r := {"code": "quorum.unknown", "message": "not known which voters there are and which are up"}
}

# METADATA
# title: A voter of unknown health
# description: >
#   It is not counted as up, so taking it down would seem to cost nothing. Kubernetes calls its pod available, so it
#   may well be one of the majority.
# custom:
#   codes: [quorum.unknown]
# related_resources:
#   - ref: docs/reference/checks.md
defer contains r if {
	not health_known
	input.target.goes_down == true
	input.target.member
	not input.target.member.voter == false
	r := {"code": "quorum.unknown", "message": sprintf("not known whether voter %s is healthy", [input.target.pod])}
}

# The voters are known. All the numbers that this check compares are there.
counted if {
	q := input.target.quorum
	is_number(q.voters)
	is_number(q.up)
	is_number(q.up_seen)
	is_number(q.needed)
	is_number(q.voters_after)
	is_number(q.up_after)
	is_number(q.needed_after)
}

# The member's health is known. The application, or Kubernetes on good evidence, says healthy or not.
health_known if is_boolean(input.target.member.healthy)
