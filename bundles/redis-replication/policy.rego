# METADATA
# title: Redis or Valkey without Sentinels
# description: >
#   A primary and its replicas, and nothing that fails over. Thresholds are in data.json; what the checks do is in
#   docs/reference/checks.md.
package apps.redis_replication

import data.acm

# METADATA
# title: Why not in this form
# description: What the checks deny.
deny contains r if some r in acm.deny

# METADATA
# title: A primary that writes nothing to disk does not restart
# description: It would come back empty, and its replicas would copy that. This holds while it is down, too.
# custom:
#   codes: [redis_replication.not_on_disk] # The primary has no persistence. It would restart empty, and its replicas would copy that.
# related_resources:
#   - ref: https://redis.io/docs/latest/operate/oss_and_stack/management/replication/
#     description: safety of replication when the master has persistence turned off
deny contains r if {
	input.operation.takes_down == true
	not input.options.own.cache == true
	data.facts.raw["redis-replication"].volatile == true
	primary := data.facts.raw["redis-replication"].primary
	empties(primary)
	r := {
		"code": "redis_replication.not_on_disk",
		"message": sprintf(
			"%s writes nothing to disk, so it would come back empty and replicas would copy that; turn appendonly on, in the running server and in its configuration, or promote a replica; if the data may go, set checks.own.cache",
			[primary],
		),
		"retry_after": 30,
	}
}

# METADATA
# title: The step costs the data
# description: The primary goes, unless it has lost them already. A stop is denied before its first pod goes.
empties(primary) if {
	input.operation.pod == primary
	not lost
}

empties(_) if data.acm.checks.stop.whole

# METADATA
# title: A single instance that is down
# description: It has no replica that could copy its emptiness.
lost if {
	input.target.member.healthy == false
	count(data.facts.members) == 1
}

# METADATA
# title: Why not now
# description: What the checks defer.
defer contains r if some r in acm.defer

# METADATA
# title: Go
# description: Every check has answered and none objects.
approve if acm.clear

# METADATA
# title: What is worth knowing
# description: Notes of the checks.
warn contains r if some r in acm.warn
