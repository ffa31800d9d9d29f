# METADATA
# title: Vault
# description: >
#   The standbys one at a time, the next once it is unsealed and follows, and the active node last. A lag of 1000 is autopilot's max_trailing_logs.
#   Thresholds are in data.json; what the checks do is in docs/reference/checks.md.
# related_resources:
#   - ref: https://developer.hashicorp.com/vault/docs/upgrade/vault-ha-upgrade
package apps.vault

import data.acm

deny contains r if some r in acm.deny

defer contains r if some r in acm.defer

approve if acm.clear

warn contains r if some r in acm.warn

# METADATA
# title: A server that is scaled in stays a Raft peer
# description: It counts for the majority until a person removes it, or autopilot is set to clean up dead servers.
# custom:
#   codes: [vault.stays_peer] # The scaled-in server counts as a voter that is down, until you remove it.
# related_resources:
#   - ref: https://developer.hashicorp.com/vault/docs/commands/operator/raft
warn contains r if {
	input.operation.type == "scale-in"
	input.operation.leaves == true
	not data.acm.checks.stop.whole
	has_integrated_storage
	r := {
		"code": "vault.stays_peer",
		"message": sprintf("%s stays a Raft peer; once its pod is gone, remove it: https://developer.hashicorp.com/vault/docs/commands/operator/raft", [input.operation.pod]),
	}
}

# METADATA
# title: Integrated storage keeps its majority
# description: Only integrated storage has a Raft index. Without the list of servers, each pod counts as a voter.
# custom:
#   codes: [quorum.majority]
# related_resources:
#   - ref: https://developer.hashicorp.com/vault/docs/internals/integrated-storage#quorum-size-and-failure-tolerance
defer contains r if {
	input.operation.takes_down == true
	may_vote
	has_integrated_storage
	voters > 1
	needed := floor(voters / 2) + 1
	left := count(remaining_voters) - non_voters
	left < needed
	count(remaining_voters) + 1 >= needed
	r := {"code": "quorum.majority", "message": sprintf("%d of %d servers would be up, %d needed", [left, voters, needed])}
}

# METADATA
# title: Voters that the ACM cannot list are unknown
# description: A server stays a voter after its pod is scaled in, and only a token shows that.
# custom:
#   codes: [quorum.unknown]
# related_resources:
#   - ref: https://developer.hashicorp.com/vault/api-docs/system/storage/raft#read-raft-configuration
defer contains r if {
	input.operation.takes_down == true
	may_vote
	has_integrated_storage
	count(data.facts.pods) > 1
	count(listings) == 0
	some server in data.facts.raw.http
	server.led == true
	not data.acm.cure.applies
	not input.options.own.accept_unseen == true
	r := {
		"code": "quorum.unknown",
		"ends": "decision",
		"setting": {"own": {"accept_unseen": true}},
		"message": "not known whether each voter has a pod; give the ACM a token that may read sys/storage/raft/configuration, or set checks.own.accept_unseen",
	}
}

has_integrated_storage if {
	some server in data.facts.raw.http
	server.committed > 0
}

listings := {listing | some listing in data.facts.raw.http.raft}

# The servers' lists differ only while the configuration changes. A pod that is not listed yet may be about to vote.
non_voters := max({0} | {listing.others | some listing in listings})

voters := max({count(data.facts.pods) - non_voters} | {listing.voters | some listing in listings})

# The server may vote. It is unsealed and has not been removed, or it is Ready and does not tell.
may_vote if {
	input.target.member.healthy == true
	not data.facts.raw.http.connected[input.operation.pod] == false
}

may_vote if {
	input.target.goes_down == true
	input.target.member.unknown.healthy
}

# The other servers that vote and stay. They are unsealed, and no step stops them.
remaining_voters contains pod if {
	some pod, member in data.facts.members
	pod != input.operation.pod
	member.healthy == true
	not input.in_flight[pod].takes_down == true
}
