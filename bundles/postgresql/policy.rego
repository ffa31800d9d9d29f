# METADATA
# title: PostgreSQL with streaming replication
# description: >
#   A primary and its replicas, and nothing that fails over. Thresholds are in data.json; what the checks do is in
#   docs/reference/checks.md.
package apps.postgresql

import data.acm

# METADATA
# title: Why not in this form
# description: What the checks deny.
deny contains r if some r in acm.deny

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
