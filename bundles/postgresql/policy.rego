# METADATA
# title: PostgreSQL with streaming replication
# description: >
#   A primary and its replicas, and nothing that fails over. Thresholds are in data.json; what the checks do is in
#   docs/reference/checks.md.
package apps.postgresql

import data.acm

deny contains r if some r in acm.deny

defer contains r if some r in acm.defer

approve if acm.clear

warn contains r if some r in acm.warn

# METADATA
# title: A standby leaves its replication slot behind
# description: The slot keeps the log for a standby that never comes back, until the disk is full or max_slot_wal_keep_size is reached.
# custom:
#   codes: [postgresql.slot_stays] # The replication slot of a standby that is scaled in has to be dropped by hand.
# related_resources:
#   - ref: https://www.postgresql.org/docs/current/warm-standby.html#STREAMING-REPLICATION-SLOTS
warn contains r if {
	input.operation.type == "scale-in"
	not data.acm.checks.stop.whole
	slot := data.facts.raw.postgresql.slots[input.operation.pod]
	r := {
		"code": "postgresql.slot_stays",
		"message": sprintf(
			"the slot of %s keeps the log without limit; once the pod is gone, drop the slot %s on its primary: %s",
			[input.operation.pod, slot, "https://www.postgresql.org/docs/current/warm-standby.html#STREAMING-REPLICATION-SLOTS"],
		),
	}
}
