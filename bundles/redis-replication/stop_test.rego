package apps.redis_replication_test.stop

import data.acm.testing
import data.apps.redis_replication_test as policy

steady := object.union({"application": "db", "policy": "redis_replication"}, testing.recorded(data.apps.redis_replication_test.recorded.steady))

test_all_can_be_stopped_and_come_back if {
	count(testing.stops(steady)) == count(steady.pods)
	every w in array.concat(testing.stops(steady), testing.returns(steady)) {
		testing.expect(policy.judge(w), "approve", set())
	}
}
