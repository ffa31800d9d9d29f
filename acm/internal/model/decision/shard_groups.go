package decision

import (
	"encoding/binary"
	"slices"

	"assent.dev/assent/acm/internal/model/facts"
)

// maxListedShards is up to how many shards input.target.groups.shard lists all. Of more, it lists one of each kind.
const maxListedShards = 20

// shardMemberships returns input.target.groups.shard, sorted by name.
func (d *derivation) shardMemberships() []Membership {
	ids := d.View.countedShards().Holds(d.step.Pod)
	if len(ids) > maxListedShards {
		ids = d.firstShardOfEachKind()
	}
	disturbed := d.disturbedShards()
	all := make([]Membership, 0, len(ids))
	for _, id := range ids {
		m := Membership{Name: id}
		var down []string
		for _, pod := range d.snapshot.Shards().Get(id).Replicas {
			if d.isJoining(pod) {
				continue
			}
			m.Size++
			if pod != d.step.Pod && !d.staysUp(pod) {
				down = append(down, pod)
			}
		}
		slices.Sort(down)
		m.OthersDown = len(down)
		m.Others = facts.Examples(down)
		m.OtherGroupsDown = disturbed.count
		if len(down) > 0 {
			m.OtherGroupsDown--
		}
		m.OtherGroups = facts.Examples(removeSorted(slices.Clone(disturbed.first), id))
		all = append(all, m)
	}
	return all
}

// disturbedShards returns the shards with a copy on another pod that is down or going down.
func (d *derivation) disturbedShards() shardTally {
	var shards shardTally
	counted := map[*facts.Class]bool{}
	for _, pod := range slices.Concat(d.View.countedShards().down, d.takenDown) {
		if pod == d.step.Pod || d.isJoining(pod) {
			continue
		}
		for _, class := range d.snapshot.Classes().OfPod(pod) {
			shards.addClassIf(!counted[class], class)
			counted[class] = true
		}
	}
	return shards
}

// copyKind is what a rule about placement can ask of one copy, apart from its pod's name.
type copyKind struct {
	zone                             string
	isTarget, inSync, staysUp, joins bool
}

// firstShardOfEachKind returns one of the target's shards for each kind, sorted.
// Shards are of one kind if they have the same minimum, and equally many copies of each copyKind.
// So a rule about the number, state or zones of copies finds a shard that breaks it, however many shards there are.
func (d *derivation) firstShardOfEachKind() (ids []string) {
	numberOf := map[copyKind]int{}
	listed := map[string]bool{}
	var numbers []int
	var key []byte
	for _, class := range d.snapshot.Classes().OfPod(d.step.Pod) {
		numbers = numbers[:0]
		for _, pod := range class.Replicas {
			kind := d.kindOfCopy(class, pod)
			if numberOf[kind] == 0 {
				numberOf[kind] = len(numberOf) + 1
			}
			numbers = append(numbers, numberOf[kind])
		}
		slices.Sort(numbers)
		key = binary.AppendVarint(key[:0], int64(class.MinInSync))
		for _, number := range numbers {
			key = binary.AppendVarint(key, int64(number))
		}
		if !listed[string(key)] {
			listed[string(key)] = true
			ids = append(ids, class.Example)
		}
	}
	return ids
}

func (d *derivation) kindOfCopy(class *facts.Class, pod string) copyKind {
	kind := copyKind{isTarget: pod == d.step.Pod, inSync: slices.Contains(class.InSync, pod), staysUp: d.staysUp(pod), joins: d.isJoining(pod)}
	if p := d.snapshot.Pods().Get(pod); p != nil {
		kind.zone = p.Zone
	}
	return kind
}
