package kafka

import (
	"fmt"
	"time"

	"assent.dev/assent/acm/internal/model/facts"
)

// The conditions of a node, from the chapters "KRaft" and "Monitoring" of Kafka's documentation, and from KIP-112, KIP-631 and KIP-853.
// None says whether copies and votes count: the controllers report both.
var (
	volumeHangs = facts.Condition{
		Name: "volume_hangs", Message: "does not list its log directories, so a volume probably hangs", Ends: facts.EndsWithRestart,
		Repair: "check its volumes and its node, and restart it",
	}
	diskOffline = facts.Condition{
		Name: "disk_offline", Message: "has an offline log directory", Ends: facts.EndsWithConfiguration,
		Repair: "enlarge or repair that volume, and then restart the broker",
	}
	newDisk = facts.Condition{Name: "new_disk", Message: "has a new disk, and its old one still has the vote", Ends: facts.EndsWithCommand}
	fenced  = facts.Condition{
		Name: "fenced", Message: "is fenced, and does not reach the controllers", Ends: facts.EndsWithConfiguration,
		Repair: "correct the controllers' addresses, the login for their listener, or the NetworkPolicy",
	}
	recovering = facts.Condition{Name: "recovering", Message: "is starting, and recovers its logs", Ends: facts.EndsByItself}
	catchingUp = facts.Condition{Name: "catching_up", Message: "is catching up with the leaders of its partitions", Ends: facts.EndsByItself}
)

// conditionOf returns the most important condition of a pod's node, or nil. t may be nil.
func (k *cluster) conditionOf(pod string, m *facts.Member, t *partitionTable) *facts.Condition {
	node, placed := k.nodeOf[pod]
	switch {
	case k.hungVolumes[pod]:
		return volumeHangs.With("")
	case m.DiskError != "":
		return diskOffline.With("")
	case !placed || k.quorum == nil:
		return nil
	case k.quorum.replaced[node] != "":
		c := newDisk.With("")
		c.Repair = fmt.Sprintf("remove controller %d with the directory ID %s from the quorum, and add it again; see %s",
			node, k.quorum.replaced[node], "https://kafka.apache.org/documentation/#kraft")
		return c
	case k.pods.Get(pod).Terminating:
		return nil
	case k.reading[pod]:
		return recovering.With("")
	case t != nil && k.answers[pod].Value.isBroker() && !t.brokers[node] && !k.quorum.nodes[node].fetchedRecently:
		return fenced.With("")
	}
	return nil
}

// progressLasts is how long a broker counts as catching up after one of its replicas has come into sync.
const progressLasts = time.Minute

// backlog is how many replicas of a broker are not in sync, and when that number last fell.
type backlog struct {
	replicas float64
	shrankAt time.Time
}

// nameCatchingUp gives each broker whose backlog shrinks that condition. A broker whose fetches fail is behind too, and waiting does not help it.
func (c *Collector) nameCatchingUp(f *facts.Facts, now time.Time) {
	raw, _ := f.Raw.(map[string]any)
	behind, known := raw["behind"].(map[string]any)
	if !known {
		return
	}
	backlogs := map[string]backlog{}
	for pod, m := range f.Members {
		replicas, isBehind := behind[pod].(float64)
		if !isBehind || m.Healthy == nil || !*m.Healthy {
			continue
		}
		b := c.backlogs[pod]
		if replicas < b.replicas {
			b.shrankAt = now
		}
		b.replicas = replicas
		backlogs[pod] = b
		if m.Condition == nil && now.Sub(b.shrankAt) <= progressLasts {
			m.Condition = catchingUp.With("")
		}
	}
	c.backlogs = backlogs
}
