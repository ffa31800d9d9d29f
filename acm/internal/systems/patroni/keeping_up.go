package patroni

import (
	"cmp"
	"strconv"

	"assent.dev/assent/acm/internal/systems/common/lag"
)

// usualLag is the default of Patroni's maximum_lag_on_failover, and of the bundle's max_lag_bytes. A replica within it needs no watching.
const usualLag = 1 << 20

// findReplicasThatKeepUp sets k.keepsUp for the replicas that lack more than usualLag, and yet have what the leader had some seconds ago.
func (k *cluster) findReplicasThatKeepUp(positions *lag.Meter[float64]) {
	k.keepsUp = map[string]bool{}
	leader := k.members[k.leader]
	if leader == nil {
		return
	}
	end := cmp.Or(leader.Log.Written, leader.Log.Replayed)
	if end == nil {
		return
	}
	goal := positions.Goal(strconv.FormatInt(leader.Timeline, 10), *end)
	for pod, m := range k.members {
		position := m.Log.Replayed
		if k.mayBeDelayed(pod) && m.Log.Received != nil {
			position = m.Log.Received
		}
		if k.followsLeader(pod) && position != nil && *end-*position > usualLag {
			k.keepsUp[pod] = goal.CaughtUp(*position >= goal.Position, false)
		}
	}
}

// mayBeDelayed reports whether a replica may lag on purpose. Patroni does not report recovery_min_apply_delay.
// A delayed replica is one that must never lead.
func (k *cluster) mayBeDelayed(pod string) bool {
	return !k.members[pod].mayLead() && !k.isSynchronous(pod)
}
