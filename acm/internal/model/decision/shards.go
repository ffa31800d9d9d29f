package decision

import (
	"cmp"
	"maps"
	"slices"

	"assent.dev/assent/acm/internal/model/facts"
)

// A target with more than maxListedShards shards gets two selections of shardsPerExtreme in its input; see worstShards.
const (
	maxListedShards  = 20
	shardsPerExtreme = 10
)

// shardView sums up the shards of one snapshot, without the steps in flight.
type shardView struct {
	*facts.Placement
	snapshot *facts.Snapshot
	// unknownPods are named by a shard, but have neither a Pod nor a Missing entry.
	unknownPods []string
	// expected counts the shards that should have a leader, and up those whose leader is available.
	expected, up int
	leaderless   []string
	// downWithCopy are the pods that have a copy of a shard, and are unavailable or unknown.
	downWithCopy []string
}

// newShardView counts the shards without an available leader. It visits only the pods that are not available. previous may be nil.
func newShardView(s *facts.Snapshot, previous *shardView) *shardView {
	v := &shardView{Placement: s.Placement(), snapshot: s, expected: s.Shards().Len()}
	if v.Placement == nil {
		v.Placement = &facts.Placement{}
	}
	if previous != nil && previous.Placement == v.Placement && previous.snapshot.Names() == s.Names() {
		v.unknownPods = previous.unknownPods
	} else {
		v.unknownPods = podsKnownOnlyFromShards(s, v.Placement)
	}
	v.leaderless = slices.Clone(v.Headless())
	count := func(pod string) {
		v.leaderless = append(v.leaderless, v.Leads(pod)...)
		if len(v.Holds(pod)) > 0 {
			v.downWithCopy = append(v.downWithCopy, pod)
		}
	}
	for pod := range s.Down().All() {
		count(pod)
	}
	for _, pod := range v.unknownPods {
		count(pod)
	}
	slices.Sort(v.leaderless)
	v.up = v.expected - len(v.leaderless)
	return v
}

// podsKnownOnlyFromShards returns the pods that a shard names and the snapshot lacks, sorted.
func podsKnownOnlyFromShards(s *facts.Snapshot, p *facts.Placement) []string {
	var names []string
	for pod := range p.Pods() {
		if s.Pods().Get(pod) == nil {
			names = append(names, pod)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// ledBy returns the shards that the pod leads, sorted, or nil unless the pod is available.
func (v *shardView) ledBy(pod string) []string {
	if p := v.snapshot.Pods().Get(pod); p != nil && p.Available {
		return v.Leads(pod)
	}
	return nil
}

// ledByDown returns the shards that the pod leads, or nil unless the pod exists and is unavailable.
func (v *shardView) ledByDown(pod string) []string {
	if p := v.snapshot.Pods().Get(pod); p != nil && !p.Available && !p.Missing() {
		return v.Leads(pod)
	}
	return nil
}

// staysUp reports whether a pod counts as up, and no step in flight takes it down.
func (d *derivation) staysUp(pod string) bool {
	p := d.snapshot.Pods().Get(pod)
	return p != nil && d.countsAsUp(pod, p) && !d.goingDown(pod)
}

// isJoining reports whether a step in flight adds the pod. Such a pod is left out of all counts.
func (d *derivation) isJoining(pod string) bool {
	_, found := slices.BinarySearch(d.joining, pod)
	return found
}

// leaderlessShards returns the shards without a leader that is available and not going down, sorted.
func (d *derivation) leaderlessShards() []string {
	v := d.View.countedShards()
	ids := slices.Clone(v.leaderless)
	if d.outOfService {
		ids = slices.DeleteFunc(ids, func(id string) bool { return slices.Contains(v.ledByDown(d.step.Pod), id) })
	}
	for _, pod := range d.takenDown {
		ids = append(ids, v.ledBy(pod)...)
	}
	slices.Sort(ids)
	return ids
}

// targetLeadersAndShards returns input.target.leaders and input.target.shards.
func (d *derivation) targetLeadersAndShards() (*TargetLeaders, *TargetShards) {
	v := d.View.countedShards()
	l := &TargetLeaders{}
	l.Expected = v.expected
	l.Up = v.up
	l.Needed = quorumNeeded(v.expected)
	for _, pod := range d.takenDown {
		l.Up -= len(v.ledBy(pod))
	}
	led := len(v.ledBy(d.step.Pod))
	if d.outOfService {
		led += len(v.ledByDown(d.step.Pod))
		l.Up += len(v.ledByDown(d.step.Pod))
	}
	l.UpAfter = l.Up
	if d.step.TakesDown() {
		l.UpAfter -= led
	}
	return l, d.targetShards(v)
}

// targetShards returns the step's effect on each shard that the target has a copy of.
func (d *derivation) targetShards(v *shardView) *TargetShards {
	pod := d.step.Pod
	ids := v.Holds(pod)
	t := &TargetShards{Count: len(ids)}
	for _, effect := range [...]*ShardEffect{&t.Behind, &t.BelowMin, &t.LastCopy, &t.OthersBehind, &t.Unsatisfiable} {
		effect.Examples = []ShardExample{} // an empty list is not null in JSON
	}
	peers := map[string]bool{}
	for _, id := range ids {
		shard := d.snapshot.Shards().Get(id)
		inSync := slices.Contains(shard.InSync, pod)
		ex := ShardExample{Shard: id, InSync: len(shard.InSync), MinInSync: shard.MinInSync, After: d.inSyncAfter(shard), Replicas: len(shard.Replicas)}
		fallsBelowMin := inSync && ex.After > 0 && ex.After < shard.MinInSync
		tooFewReplicas := ex.Replicas < ex.MinInSync || (fallsBelowMin && ex.Replicas == ex.MinInSync)
		t.Behind.countIf(!inSync, ex)
		t.Unsatisfiable.countIf(tooFewReplicas, ex)
		t.BelowMin.countIf(fallsBelowMin && ex.Replicas > ex.MinInSync, ex)
		t.LastCopy.countIf(inSync && ex.After == 0 && ex.Replicas > 1, ex)
		t.OthersBehind.countIf(inSync && otherCopyIsBehind(shard, pod), ex)
		if shard.Leader == pod {
			t.Leading++
			for _, replica := range shard.Replicas {
				if _, waits := slices.BinarySearch(d.peers, replica); waits && replica != d.step.Pod {
					peers[replica] = true
				}
			}
		}
	}
	t.Peers = namesOf(slices.Sorted(maps.Keys(peers)))
	return t
}

// otherCopyIsBehind reports whether a replica of the shard on another pod is not in sync.
func otherCopyIsBehind(shard *facts.Shard, pod string) bool {
	return slices.ContainsFunc(shard.Replicas, func(replica string) bool {
		return replica != pod && !slices.Contains(shard.InSync, replica)
	})
}

// countIf counts the shard if it is concerned, and keeps the first ones as examples.
func (e *ShardEffect) countIf(concerned bool, example ShardExample) {
	if !concerned {
		return
	}
	e.Count++
	if len(e.Examples) < facts.MaxExamples {
		e.Examples = append(e.Examples, example)
	}
}

// inSyncAfter counts the shard's in-sync copies on pods that stay up. The target counts only if the step adds it.
func (d *derivation) inSyncAfter(shard *facts.Shard) int {
	n := 0
	for _, pod := range shard.InSync {
		if d.staysUp(pod) && (pod != d.step.Pod || d.step.Joins()) {
			n++
		}
	}
	return n
}

// shardMemberships returns a Membership for each shard that the target has a copy of.
// Above maxListedShards, it returns only the worst ones.
func (d *derivation) shardMemberships() []Membership {
	v := d.View.countedShards()
	disturbed := d.disturbedShards(v)
	all := make([]Membership, 0, len(v.Holds(d.step.Pod)))
	for _, id := range v.Holds(d.step.Pod) {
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
		m.OthersDown, m.Others = len(down), facts.Examples(down)
		otherShards := removeSorted(slices.Clone(disturbed), id)
		m.OtherGroupsDown, m.OtherGroups = len(otherShards), facts.Examples(otherShards)
		all = append(all, m)
	}
	if len(all) <= maxListedShards {
		return all
	}
	return worstShards(all)
}

// disturbedShards returns the shards with a copy on another pod that is down or going down, sorted.
func (d *derivation) disturbedShards(v *shardView) []string {
	set := map[string]bool{}
	for _, pod := range slices.Concat(v.downWithCopy, d.takenDown) {
		if pod == d.step.Pod || d.isJoining(pod) {
			continue
		}
		for _, id := range v.Holds(pod) {
			set[id] = true
		}
	}
	return slices.Sorted(maps.Keys(set))
}

// worstShards returns the shards with the most other copies down, and those with the fewest copies left, sorted by name.
// Of shards with equally many copies left, the smaller comes first. So a shard with only one copy is not cut for one whose other copies are down.
func worstShards(all []Membership) []Membership {
	pick := map[string]Membership{}
	pickFirstBy := func(order func(a, b Membership) int) {
		slices.SortFunc(all, func(a, b Membership) int { return cmp.Or(order(a, b), cmp.Compare(a.Name, b.Name)) })
		for _, m := range all[:shardsPerExtreme] {
			pick[m.Name] = m
		}
	}
	pickFirstBy(func(a, b Membership) int { return cmp.Compare(b.OthersDown, a.OthersDown) })
	pickFirstBy(func(a, b Membership) int {
		return cmp.Or(cmp.Compare(a.Size-a.OthersDown, b.Size-b.OthersDown), cmp.Compare(a.Size, b.Size))
	})
	return slices.SortedFunc(maps.Values(pick), func(a, b Membership) int { return cmp.Compare(a.Name, b.Name) })
}
