# METADATA
# title: elasticsearch
# description: >
#   Nodes that share the copies of shards, under a master that some of them elect. For OpenSearch, too. Thresholds are
#   in data.json; what the checks do is in docs/reference/checks.md.
package apps.elasticsearch

import data.acm
import data.acm.checks.actions

# An old volume (checks.old_claims): a node that may become master keeps the voting configuration of its time. After 3 to 1 to 3 two
# old ones are a majority of it, and elect a master of the old state when they do not reach the present one. Old copies of shards do
# no harm: the master knows which ones are in sync, and indices that were deleted meanwhile stay aside as dangling ones.
# https://www.elastic.co/docs/deploy-manage/distributed-architecture/discovery-cluster-formation/modules-discovery-voting

deny contains r if some r in acm.deny

defer contains r if some r in acm.defer

# METADATA
# title: Nothing that serves goes while data is missing
# description: >
#   Red means that some shard has no primary. The shard may recover from a node that is up, or wait for a node that is
#   down. Unknown health counts as red.
# custom:
#   codes: [elasticsearch.red] # The cluster's health is red or unknown. Only a pod that is down may go.
#   ends: repair
#   cost: data
# related_resources:
#   - ref: https://www.elastic.co/docs/reference/cloud-on-k8s/upgrade-predicates
#     description: only_restart_healthy_node_if_green_or_yellow
defer contains with_exclusion_need(r) if {
	input.target.goes_down == true
	not no_data_is_missing
	r := {"code": "elasticsearch.red", "message": "the cluster is red, or its health is not known; only pods that are already down may go"}
}

# METADATA
# title: Copies recover first
# description: >
#   A yellow cluster that makes copies will soon be green. A cluster that makes none stays yellow, for example because
#   older nodes cannot take copies from newer ones. Then only another restart helps, and the shards check keeps the last
#   copies.
# custom:
#   codes: [elasticsearch.recovering] # Shards are recovering.
#   ends: itself
#   cost: data
# related_resources:
#   - ref: https://www.elastic.co/docs/reference/cloud-on-k8s/upgrade-predicates
#     description: if_yellow_only_restart_upgrading_nodes_with_unassigned_replicas
defer contains with_exclusion_need(r) if {
	input.target.goes_down == true
	copies := (cluster_health.initializing_shards + cluster_health.delayed_unassigned_shards) - abandoned_copies
	copies > 0
	r := {"code": "elasticsearch.recovering", "message": sprintf("shard copies that are initializing, or whose allocation is delayed: %d", [copies])}
}

# The copies that this node will not finish. It gets other volumes. On a disk that is too small, their recovery would fail and begin again
# for ever.
default abandoned_copies := 0

abandoned_copies := input.target.shards.behind.count if data.acm.pod.changes_volumes

# METADATA
# title: A rebuilt node first gives away the shards that can move
# description: >
#   It need not become empty, as a node that is scaled in must. If all other nodes have a copy, as with two data nodes and one replica, no
#   shard can move. The check shards keeps the last copies.
# custom:
#   codes: [elasticsearch.recovering]
# related_resources:
#   - ref: https://www.elastic.co/docs/reference/elasticsearch/configuration-reference/cluster-level-shard-allocation-routing-settings
#     description: shards are only relocated if that breaks no other routing constraint
defer contains with_exclusion_need(r) if {
	input.operation.cause == "rebuild"
	input.target.goes_down == true
	input.target.shards.count > 0
	cluster_health.relocating_shards > 0
	r := {
		"code": "elasticsearch.recovering",
		"message": sprintf("shards are moving, and %s still holds %d", [input.operation.pod, input.target.shards.count]),
	}
}

# METADATA
# title: The old volumes of a rebuilt node stay until the cluster has its copies again
# description: An empty node has joined as soon as it starts, also if allocation gives it no shards.
# custom:
#   codes: [elasticsearch.recovering]
# related_resources:
#   - ref: https://www.elastic.co/docs/troubleshoot/elasticsearch/diagnose-unassigned-shards
defer contains r if {
	input.operation.cause == "rebuild"
	input.operation.stage == "release"
	shards := data.facts.raw.elasticsearch.missing_copies[input.operation.pod]
	r := {
		"code": "elasticsearch.recovering",
		"message": sprintf(
			"%v shards lack a copy that the old volumes of %s may have; if none is being made, see GET _cluster/allocation/explain",
			[shards, input.operation.pod],
		),
	}
}

# METADATA
# title: One node that may become master at a time
# description: >
#   Whatever the budgets allow, unless they go with their zone. A node without a vote counts, too: it is given the vote of one that goes.
#   A node that is unhealthy itself is down already.
# custom:
#   codes: [elasticsearch.one_master] # Another master-eligible node is down. They go one at a time, or with their zone if a majority is outside it.
#   ends: itself
#   cost: outage
# related_resources:
#   - ref: https://www.elastic.co/docs/reference/cloud-on-k8s/upgrade-predicates
#     description: one_master_at_a_time
defer contains with_exclusion_need(r) if {
	input.target.goes_down == true
	not input.target.member.healthy == false
	is_master_eligible(input.operation.pod)
	spares := [pod | some pod in data.facts.raw.elasticsearch.spares]
	all := input.target.quorum.voters + count(spares)
	up := input.target.quorum.up + count({pod | some pod in spares; stays_up(pod)})
	up < all
	not goes_with_zone(up, all)
	r := {
		"code": "elasticsearch.one_master",
		"message": sprintf("%d of %d master-eligible nodes are up; they go one at a time, so all must be up first", [up, all]),
	}
}

# Master-eligible nodes of one zone go together. Only those that steps in this pod's zone take down may be missing, and more than half must
# stay. That keeps a majority of every voting configuration to which the cluster may shrink meanwhile.
# https://www.elastic.co/docs/deploy-manage/distributed-architecture/discovery-cluster-formation/modules-discovery-voting
goes_with_zone(up, all) if {
	going := {pod | some pod in input.target.at_once.pods; is_voter_or_spare(pod); input.in_flight[pod].takes_down == true}
	up + count(going) == all
	2 * (up - 1) > all
}

is_voter_or_spare(pod) if data.facts.members[pod].voter == true

is_voter_or_spare(pod) if pod in data.facts.raw.elasticsearch.spares

is_master_eligible(pod) if data.facts.members[pod].voter == true

is_master_eligible(pod) if data.facts.members[pod].role == "follower"

stays_up(pod) if {
	data.facts.members[pod].healthy == true
	not input.in_flight[pod].takes_down == true
}

# METADATA
# title: The master goes only if another node can take over
# description: >
#   Voting-only nodes make a majority, and none of them becomes master. The only voter is left to the check quorum, and
#   its option single_member accepts this outage, too.
# custom:
#   codes: [elasticsearch.no_successor] # This node is the master, and no other node that is up could be elected.
#   ends: repair
#   cost: outage
# related_resources:
#   - ref: https://www.elastic.co/docs/deploy-manage/distributed-architecture/discovery-cluster-formation/modules-discovery-voting
defer contains with_exclusion_need(r) if {
	input.target.goes_down == true
	input.target.is_leader == true
	input.target.quorum.voters > 1
	not input.options.quorum.single_member == "allow"
	successors := data.facts.raw.elasticsearch.successors
	every pod in successors { not stays_up(pod) }
	r := {
		"code": "elasticsearch.no_successor",
		"message": sprintf("%s is the master, and no other node that is up could become it; voting-only nodes cannot", [input.operation.pod]),
	}
}

# METADATA
# title: Why the master is the only voter
# description: An exclusion lasts until it is taken back. With one of three nodes excluded, one node votes.
# custom:
#   codes: [elasticsearch.voting_exclusion] # A voting exclusion leaves the master as the only voter. Delete the exclusion.
#   ends: decision
#   cost: outage
# related_resources:
#   - ref: https://www.elastic.co/docs/deploy-manage/distributed-architecture/discovery-cluster-formation/modules-discovery-voting
deny contains r if {
	some denied in acm.deny
	denied.code == "quorum.single"
	names := data.facts.raw.elasticsearch.voting_exclusions
	count(names) > 0
	r := {
		"code": "elasticsearch.voting_exclusion",
		"message": sprintf("excluded from voting: %s; to take that back: DELETE _cluster/voting_config_exclusions?wait_for_removal=false", [concat(", ", names)]),
		"retry_after": 30,
	}
}

# METADATA
# title: A voter without a pod is down
# description: The voting configuration does not shrink from three by itself, so waiting may not help.
# custom:
#   codes: [elasticsearch.absent_voter] # A node in the voting configuration is down, and has no pod.
#   ends: itself
#   cost: outage
# related_resources:
#   - ref: https://www.elastic.co/docs/deploy-manage/distributed-architecture/discovery-cluster-formation/modules-discovery-voting
defer contains r if {
	some waits in acm.defer
	waits.code == "caught_up.lagging"
	some id in data.facts.raw.elasticsearch.absent_voters
	r := {
		"code": "elasticsearch.absent_voter",
		"message": sprintf(
			"node %s votes, is down and has no pod; start it, or add a node that may become master; if it is gone for good: POST _cluster/voting_config_exclusions?node_ids=%s, then DELETE _cluster/voting_config_exclusions",
			[id, id],
		),
	}
}

# METADATA
# title: The third voter keeps its vote when it is scaled in
# description: The voting configuration does not shrink from three by itself.
# custom:
#   codes: [elasticsearch.absent_voter]
# related_resources:
#   - ref: https://www.elastic.co/docs/deploy-manage/distributed-architecture/discovery-cluster-formation/modules-discovery-voting
warn contains r if {
	input.operation.type == "scale-in"
	input.operation.leaves == true
	input.target.member.voter == true
	not data.acm.checks.stop.whole
	count([name | some name, _ in data.facts.members; is_master_eligible(name)]) <= 3
	r := {
		"code": "elasticsearch.absent_voter",
		"message": sprintf("%s keeps its vote, and holds later steps until you remove that; kubectl assent why then says how", [input.operation.pod]),
	}
}

# METADATA
# title: Tiers are updated from the coldest to the hottest
# description: >
#   Data moves from hot nodes to colder ones, and never to a node of an older version. The master goes last whatever its
#   tier, so nobody waits for it.
# custom:
#   codes: [elasticsearch.colder_first] # Nodes of a colder data tier must be updated first.
#   ends: itself
#   cost: nothing
# related_resources:
#   - ref: https://www.elastic.co/docs/reference/cloud-on-k8s/upgrade-predicates
#     description: data_tier_with_higher_priority_must_be_upgraded_first
defer contains r if {
	input.target.goes_down == true
	input.operation.type == "deployment"
	mine := tier_of(input.operation.pod)
	colder := [pod | some pod in data.acm.pod.peers; pod != object.get(input, ["election", "leader"], ""); tier_of(pod) < mine]
	count(colder) > 0
	r := {"code": "elasticsearch.colder_first", "message": sprintf("colder tiers are updated first; still to go: %s", [first_ten(colder)])}
}

# METADATA
# title: The last old node that may become master waits for those that may not
# description: >
#   A node of an old version cannot join newer masters, so it would be lost if it restarted late. Mostly this node is
#   the master, which waits for all others anyway. It is another node only after an election. Nodes that wait for this
#   node because of their tier are not waited for.
# custom:
#   codes: [elasticsearch.last_master] # The last master-eligible node is updated after the nodes that are not eligible.
#   ends: itself
#   cost: nothing
# related_resources:
#   - ref: https://www.elastic.co/docs/reference/cloud-on-k8s/upgrade-predicates
#     description: do_not_delete_last_master_if_all_master_ineligible_nodes_are_not_upgraded
defer contains r if {
	input.target.goes_down == true
	input.operation.type == "deployment"
	is_master_eligible(input.operation.pod)
	not eligible_peer_waits
	first := {pod | some pod in data.acm.pod.peers} - hotter_peers
	count(first) > 0
	r := {
		"code": "elasticsearch.last_master",
		"message": sprintf("%s is the last master-eligible node to be updated; still to go: %s", [input.operation.pod, first_ten(first)]),
	}
}

first_ten(pods) := concat(", ", array.slice(sort(pods), 0, 10))

eligible_peer_waits if {
	some pod in data.acm.pod.peers
	is_master_eligible(pod)
}

hotter_peers := {pod | some pod in data.acm.pod.peers; tier_of(pod) > tier_of(input.operation.pod)}

# METADATA
# title: A node that leaves gets no more shards
# description: >
#   An empty node is given shards again at any time, unless it is excluded. Asked for as a need; what counts is what the
#   cluster's settings say.
# custom:
#   codes: [elasticsearch.not_excluded] # The leaving node must be excluded from shard allocation first.
#   ends: decision
#   cost: outage
# related_resources:
#   - ref: https://www.elastic.co/docs/reference/elasticsearch/configuration-reference/cluster-level-shard-allocation-routing-settings
defer contains by_acm(r) if {
	input.operation.leaves == true
	input.target.goes_down == true
	holds_data
	not is_excluded
	r := {
		"code": "elasticsearch.not_excluded",
		"message": sprintf("%s is not excluded from shard allocation yet; by hand: PUT _cluster/settings {\"persistent\": {%q: %q}}", [input.operation.pod, exclusion_setting, node_name]),
		"need": exclusion_need,
	}
}

# METADATA
# title: An excluded node stays excluded while it waits
# description: Its agent or the ACM takes the exclusion back once nobody asks for it, and the shards would return.
# custom:
#   codes: [elasticsearch.stays_excluded] # The node stays excluded from shard allocation while the step waits for another reason.
#   ends: itself
#   cost: outage
# related_resources:
#   - ref: https://www.elastic.co/docs/reference/elasticsearch/configuration-reference/cluster-level-shard-allocation-routing-settings
defer contains by_acm(r) if {
	must_stay_excluded
	not acm.clear
	r := {
		"code": "elasticsearch.stays_excluded",
		"message": sprintf("%s gets no shards while the step waits", [input.operation.pod]),
		"need": exclusion_need,
	}
}

# A reason of this bundle keeps the exclusion, too. An empty node may wait for such a reason alone, while no check objects.
with_exclusion_need(r) := by_acm(object.union(r, {"need": exclusion_need})) if {
	must_stay_excluded
} else := r

must_stay_excluded if {
	input.operation.leaves == true
	exclusion_can_be_undone
	is_excluded
}

exclusion_need := {"action": "allocation.exclude", "subject": input.operation.pod, "parameters": {"setting": exclusion_setting, "value": node_name}}

exclusion_can_be_undone if input.target.custom.agent

exclusion_can_be_undone if actions.offered["allocation.exclude"]

approve if acm.clear

# Who begins the cluster. The value of cluster.initial_master_nodes is the first pods of the set, as long as no pod has ever been available.
# A pod that got the value later would begin a second cluster.
parameters["initial-master-nodes"] := concat(",", [sprintf("%s-%d", [input.operation.set, i]) | some i in numbers.range(0, last)]) if {
	input.application.bootstrapping == true
	last := min([3, input.application.sets[input.operation.set].replicas]) - 1
}

warn contains r if some r in acm.warn

# METADATA
# title: A node that stays is kept free of shards
# description: Left over from a scale-in that was called off, or from the last pod of this name.
# custom:
#   codes: [elasticsearch.excluded] # A node that stays is still excluded from shard allocation.
# related_resources:
#   - ref: https://www.elastic.co/docs/reference/elasticsearch/configuration-reference/cluster-level-shard-allocation-routing-settings
warn contains r if {
	input.operation.leaves == false
	is_excluded
	r := {
		"code": "elasticsearch.excluded",
		"message": sprintf("%s gets no shards as long as %s names it", [input.operation.pod, exclusion_setting]),
		"need": {"action": "allocation.include", "subject": input.operation.pod, "parameters": {"setting": exclusion_setting, "value": node_name}},
	}
}

# The cluster's health. As /_cluster/health tells it.
cluster_health := data.facts.raw.elasticsearch.health

no_data_is_missing if cluster_health.status in {"green", "yellow"}

is_excluded if input.operation.pod in data.facts.raw.elasticsearch.excluded

exclusion_setting := "cluster.routing.allocation.exclude._name"

# The node's own name. The pod's, unless it says otherwise.
node_name := object.get(data.facts.raw.elasticsearch.nodes, [input.operation.pod, "name"], input.operation.pod)

# The node may be given shards. Of a node that never told its roles it is not known, so it may.
holds_data if not has_no_data_role

has_no_data_role if {
	roles := data.facts.raw.elasticsearch.nodes[input.operation.pod].roles
	every role in roles { not startswith(role, "data") }
}

# How hot a node's data is. The place of its hottest role in checks.own.tiers. Undefined for nodes that have no tier, or all of them: they
# wait for nobody.
tier_of(pod) := max([i |
	some role in data.facts.raw.elasticsearch.nodes[pod].roles
	some i, tier_name in input.options.own.tiers
	tier_name == role
])

# A reason whose need goes to the ACM. Unchanged where the ACM would not meet it.
by_acm(r) := object.union(r, {"need": keys}) if {
	keys := actions.offered[r.need.action]
} else := r
