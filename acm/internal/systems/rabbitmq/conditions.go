package rabbitmq

import (
	"fmt"
	"strings"

	"assent.dev/assent/acm/internal/model/facts"
)

// The conditions of a node, from RabbitMQ's guides on alarms, partitions, clustering, upgrades and quorum queues.
// An alarm blocks the publishers of all nodes. The node still votes and replicates.
var (
	ownCluster = facts.Condition{
		Name: "own_cluster", Message: "runs a cluster of its own", Ends: facts.EndsWithCommand,
		Repair:     "reset it if it has lost its data, which deletes its queues, and let it join again; see https://www.rabbitmq.com/docs/clustering#removing-nodes",
		CopyCounts: new(false), VoteCounts: new(false),
	}
	partitioned = facts.Condition{
		Name: "partitioned", Message: "has seen a network partition", Ends: facts.EndsWithCommand,
		Repair:     "choose the side that you trust most, and restart the nodes of the other side, which loses its changes since the partition",
		VoteCounts: new(false),
	}
	diskAlarm = facts.Condition{
		Name: "disk_alarm", Message: "has a disk alarm, which blocks all publishers", Ends: facts.EndsWithConfiguration,
		Repair:     "enlarge its volume, or let consumers empty its queues",
		CopyCounts: new(true), VoteCounts: new(true), Serves: new(false),
	}
	memoryAlarm = facts.Condition{
		Name: "memory_alarm", Message: "has a memory alarm, which blocks all publishers", Ends: facts.EndsWithConfiguration,
		Repair:     "raise its memory limit or vm_memory_high_watermark, or let consumers empty its queues",
		CopyCounts: new(true), VoteCounts: new(true), Serves: new(false),
	}
	// A node that starts is still listed as drained for a moment, so this condition proves nothing.
	inMaintenance = facts.Condition{
		Name: "maintenance", Message: "is in maintenance mode", Ends: facts.EndsWithCommand,
		Repair: "revive it; see https://www.rabbitmq.com/docs/upgrade#maintenance-mode", Command: []string{"rabbitmq-upgrade", "revive"},
	}
	copying = facts.Condition{
		Name: "copying", Message: "is copying a queue", Ends: facts.EndsByItself,
		Repair: "if nobody writes to that queue, run rabbitmq-queues reclaim_quorum_memory for it",
	}
)

// addConditions gives each pod's member its most important condition.
func (k *cluster) addConditions(members map[string]*facts.Member) {
	drained := k.drainedPods()
	filling := k.podsCatchingUp()
	for pod, a := range k.answers {
		var self listedNode
		if a.Value != nil {
			self = a.Value.ownEntry()
		}
		lacks, isFilling := filling[pod].(map[string]any)
		m := members[pod]
		switch {
		case k.foreign[pod]:
			m.Condition = ownCluster.With("")
		case len(self.Partitions) > 0:
			m.Condition = partitioned.With("it lost " + strings.Join(self.Partitions, ", "))
		case self.Running && self.DiskAlarm:
			m.Condition = diskAlarm.With("")
		case self.Running && self.MemAlarm:
			m.Condition = memoryAlarm.With("")
		case drained[pod] && !k.terminating[pod]: // many preStop hooks drain the node
			m.Condition = inMaintenance.With("")
		case isFilling:
			m.Condition = copying.With(fmt.Sprintf("%s in virtual host %s", lacks["queue"], lacks["vhost"]))
		}
	}
}

// drainedPods returns the pods whose nodes some node lists as running and drained. A drained node may not answer itself.
func (k *cluster) drainedPods() map[string]bool {
	drained := map[string]bool{}
	for pod, a := range k.answers {
		if a.Value == nil || k.foreign[pod] {
			continue
		}
		for _, n := range a.Value.clusterNodes {
			if n.Running && n.Drained {
				drained[k.podOf[n.Name]] = true
			}
		}
	}
	return drained
}
