# What the policy says on facts of real servers. `go test ./acm/internal/systems/elasticsearch -record` writes them.
package apps.elasticsearch_test.real_servers

import data.acm.testing
import data.apps.elasticsearch_test as policy

on(name, operation) := policy.judge(testing.world(object.union_n([
	{"application": "db", "policy": "elasticsearch", "operation": operation},
	testing.recorded(data.apps.elasticsearch_test.real[name]),
])))

test_an_index_with_one_copy_holds_up_no_restart_and_every_scale_in if {
	testing.expect(on("green", {"type": "deployment", "pod": "db-1"}), "approve", set())
	testing.expect(on("green", {"type": "scale-in", "pod": "db-1"}), "defer", {"drained.not_empty", "elasticsearch.not_excluded"})
}

test_an_excluded_node_stays_while_nobody_takes_its_copy if {
	testing.expect(on("excluded", {"type": "scale-in", "pod": "db-2"}), "defer", {"drained.not_empty"})
}

test_the_last_copy_of_a_yellow_cluster_stays if "shards.last_copy" in on("yellow", {"type": "deployment", "pod": "db-1"}).codes

test_a_node_that_is_down_in_a_red_cluster_is_restarted_and_not_removed if {
	testing.expect(on("red", {"type": "deployment", "pod": "db-1"}), "approve", set())
	"drained.leaderless" in on("red", {"type": "scale-in", "pod": "db-1"}).codes
}

test_an_excluded_node_stays_while_a_copy_moves_to_it if "drained.not_empty" in on("moving", {"type": "scale-in", "pod": "db-2"}).codes

test_the_master_stays_while_a_voting_exclusion_leaves_it_the_only_voter if {
	master := data.apps.elasticsearch_test.real.voting_exclusion.facts.election.leader
	testing.expect(on("voting_exclusion", {"type": "deployment", "pod": master}), "deny", {"elasticsearch.voting_exclusion", "quorum.single"})
}
