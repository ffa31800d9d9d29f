# METADATA
# title: Vault
# description: >
#   The standbys one at a time, the next once it is unsealed and follows, and the active node last. A lag of 1000 is autopilot's max_trailing_logs.
#   Thresholds are in data.json; what the checks do is in docs/reference/checks.md.
# related_resources:
#   - ref: https://developer.hashicorp.com/vault/docs/upgrade/vault-ha-upgrade
package apps.vault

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
