# METADATA
# title: ZooKeeper
# description: >
#   An ensemble of voters that agree by majority. Thresholds are in data.json; what the checks do is in
#   policies/README.md.
package apps.zookeeper

import data.acm

# An old volume (checks.old_claims): a server that was removed still has the configuration of its time, in which it votes. Several of
# them that return together may form an ensemble of their own beside the one that went on.
# https://zookeeper.apache.org/doc/r3.9.4/zookeeperReconfig.html#sc_reconfig_general

# METADATA
# title: Why not in this form
# description: What the checks deny.
deny contains r if some r in acm.deny

# METADATA
# title: Why not now
# description: What the checks defer.
defer contains r if some r in acm.defer

# METADATA
# title: Claims are kept while the majority is not known to be up
# description: >
#   What a member had may then be all that is left of the last transactions.
# custom:
#   codes: [zookeeper.claims_needed]
# related_resources:
#   - ref: https://zookeeper.apache.org/doc/r3.8.4/zookeeperAdmin.html#sc_zkMulitServerSetup
defer contains r if {
	input.operation.stage == "release"
	not majority
	r := {
		"code": "zookeeper.claims_needed",
		"message": sprintf("the claims of %s stay while it is not known that a majority of the voters is up", [input.operation.pod]),
	}
}

# METADATA
# title: A member that is down gets time to return before it is scaled in
# description: It may only be restarting, and would count as a voter that is down for ever.
# custom:
#   codes: [zookeeper.absent_voter]
# related_resources:
#   - ref: https://zookeeper.apache.org/doc/r3.8.4/zookeeperReconfig.html
defer contains r if {
	data.acm.checks.quorum.absent_voter_leaves
	r := {
		"code": "zookeeper.absent_voter",
		"message": sprintf("%s is down and still registered; it gets time to return, unless you remove it: zkCli.sh reconfig -remove ID", [input.operation.pod]),
	}
}

# METADATA
# title: Go
# description: Every check has answered and none objects.
approve if acm.clear

# METADATA
# title: What is worth knowing
# description: Notes of the checks.
warn contains r if some r in acm.warn

# METADATA
# title: A member that is scaled in stays a voter
# description: >
#   Until somebody takes it out of the configuration it counts as a voter that is down, which the next scale-in will
#   meet as quorum.scale_in.
# custom:
#   codes: [zookeeper.stays_voter]
# related_resources:
#   - ref: https://zookeeper.apache.org/doc/r3.8.4/zookeeperReconfig.html
warn contains r if {
	input.operation.type == "scale-in"
	input.operation.leaves == true
	input.target.member.voter == true
	r := {
		"code": "zookeeper.stays_voter",
		"message": sprintf("%s stays a voter of the ensemble; with reconfigEnabled=true take it out first: zkCli.sh reconfig -remove ID", [input.operation.pod]),
	}
}

# METADATA
# title: The ensemble has its majority
# description: Seen, with everything promised taken away.
majority if input.totals.quorum.up >= input.totals.quorum.needed
