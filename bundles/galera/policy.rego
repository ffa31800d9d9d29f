# METADATA
# title: Galera
# description: >
#   Members that all take writes and agree by majority. Thresholds are in data.json; what the checks do is in
#   docs/reference/checks.md. How a cluster begins, and begins again, is in recovery.rego.
package apps.galera

import data.acm

# An old volume needs no rule here. A joining member is brought up to date from the position of its data, or gets all
# data. Only gvwstate.dat holds the member list, and pc.recovery=FALSE ignores that file. When no member runs, positions
# decide.
# https://galeracluster.com/library/documentation/state-transfer.html

deny contains r if some r in acm.deny

# data.json lets guard pass evictions of pods that are down, also on a cordoned node: an eviction is how the cluster begins again, and
# recovery.rego decides on it.
defer contains r if some r in acm.defer

# METADATA
# title: There are two clusters
# description: >
#   Members count fewer in their component than there are in primary components. Whichever goes takes rows along that
#   the others have not got, so a person has to say which one stays.
# custom:
#   codes: [galera.two_clusters] # The members form two clusters. Compare their data, and stop the wrong one.
#   ends: decision
#   cost: data
# related_resources:
#   - ref: https://galeracluster.com/library/documentation/split-brain.html
deny contains r if {
	input.operation.takes_down == true
	data.facts.raw.galera.split == true
	r := {
		"code": "galera.two_clusters",
		"message": sprintf("there are several clusters; %s. Compare their rows", [concat(", ", [position_of(pod) | some pod in data.facts.raw.galera.primary])]),
		"details": {"members": sort([pod | some pod, member in data.facts.members; member.condition.name == "own_cluster"])},
		"retry_after": 60,
	}
}

position_of(pod) := sprintf("%s is at %s:%v", [pod, substring(member.uuid, 0, 8), member.committed]) if {
	member := data.facts.raw.galera.members[pod]
} else := pod

# METADATA
# title: The others have been Synced for a while
# description: >
#   A member is Synced as soon as its queue is short. It has then hardly served, and may still fail or fall back. A pod
#   that is unhealthy itself need not wait.
# custom:
#   codes: [galera.settling] # Another member became Synced too recently.
#   ends: itself
#   cost: nothing
# related_resources:
#   - ref: https://galeracluster.com/library/documentation/node-states.html
defer contains r if {
	input.target.goes_down == true
	not input.target.member.healthy == false
	seconds := object.get(input.options, ["own", "settle_seconds"], 5)
	waits := {pod: wait |
		some pod, since in data.facts.raw.galera.synced_since
		pod != input.operation.pod
		wait := (since + seconds) - input.now
		wait > 0
	}
	r := {
		"code": "galera.settling",
		"message": sprintf("Synced for less than %v seconds: %s", [seconds, concat(", ", object.keys(waits))]),
		"retry_after": min([86400, ceil(max([wait | some wait in waits]))]),
	}
}

# METADATA
# title: Somebody with weight stays
# description: >
#   Galera takes the weight of a member that leaves cleanly out of the count. If those that stay have none, they are no
#   primary component, however many they are.
# custom:
#   codes: [galera.no_weight] # No member with a pc.weight above 0 would remain.
#   ends: repair
#   cost: outage
# related_resources:
#   - ref: https://galeracluster.com/library/documentation/weighted-quorum.html
defer contains r if {
	input.target.goes_down == true
	own := data.facts.raw.galera.members[input.operation.pod]
	own.status == "Primary"
	own.size > 1
	sum([m.weight | some pod, m in data.facts.raw.galera.members; is_going_down(pod)]) >= own.cluster_weight
	r := {
		"code": "galera.no_weight",
		"message": sprintf("without %s no member with a pc.weight above 0 would be left, and the cluster would stop; give another member weight", [input.operation.pod]),
	}
}

is_going_down(pod) if pod == input.operation.pod

is_going_down(pod) if input.in_flight[pod].takes_down == true

is_going_down(pod) if data.facts.pods[pod].terminating == true

# METADATA
# title: New members join one after another
# description: >
#   Each new member takes all data from a donor, which may write nothing meanwhile. As many new members as old ones
#   would stop the cluster. A member that returns, or replaces another, does not wait.
# custom:
#   codes: [galera.one_joins] # New members join one at a time, and another member is busy.
#   ends: itself
#   cost: outage
# related_resources:
#   - ref: https://galeracluster.com/library/documentation/sst.html
defer contains r if {
	input.operation.type == "scale-out"
	not input.target.down == true
	not input.operation.cause == "restore"
	not input.application.bootstrapping == true
	count(joining_pods | donors) > 0
	r := {"code": "galera.one_joins", "message": sprintf("members join one at a time; busy: %s", [concat(", ", joining_pods | donors)])}
}

joining_pods := {pod | some pod, step in input.in_flight; step.joins == true}

donors := {pod | some pod, m in data.facts.raw.galera.members; startswith(m.state, "Donor")}

# METADATA
# title: PVCs are kept while the majority is not known to be up
# description: What a member had may then be all that is left of the last rows.
# custom:
#   codes: [galera.claims_needed] # The PVCs stay until a majority of the members is known to be up.
#   ends: repair
#   cost: data
# related_resources:
#   - ref: https://galeracluster.com/library/documentation/quorum-reset.html
defer contains r if {
	input.operation.stage == "release"
	not has_majority
	r := {
		"code": "galera.claims_needed",
		"message": sprintf("the PVCs of %s stay while it is not known that a majority of the members is up", [input.operation.pod]),
	}
}

approve if acm.clear

warn contains r if some r in acm.warn

# The cluster has its majority. Seen, without the pods that are going down.
has_majority if input.totals.quorum.up >= input.totals.quorum.needed
