package decision

import (
	"cmp"
	"maps"
	"slices"

	"assent.dev/assent/acm/internal/model/facts"
)

// shardLimit is above how many shards the target's memberships are reduced to the two extremes.
const (
	shardLimit   = 20
	shardExtreme = 10
)

// shardView is what one snapshot's shards mean before any promise.
type shardView struct {
	*facts.Placement
	snapshot *facts.Snapshot
	// unseen have a shard, and no Pod and no Missing entry.
	unseen []string
	// expected should have a leader; up have one that is available as seen.
	expected, up int
	leaderless   []string
	// lost are the pods with a replica that are unavailable as seen, or not seen at all.
	lost []string
}

// newShardView looks only at pods that are not available. Previous may be nil.
func newShardView(s *facts.Snapshot, previous *shardView) *shardView {
	v := &shardView{Placement: s.Placement(), snapshot: s, expected: s.Shards().Len()}
	if v.Placement == nil {
		v.Placement = &facts.Placement{}
	}
	if previous != nil && previous.Placement == v.Placement && previous.snapshot.Names() == s.Names() {
		v.unseen = previous.unseen
	} else {
		v.unseen = unseen(s, v.Placement)
	}
	v.leaderless = slices.Clone(v.Headless())
	count := func(pod string) {
		v.leaderless = append(v.leaderless, v.Leads(pod)...)
		if len(v.Holds(pod)) > 0 {
			v.lost = append(v.lost, pod)
		}
	}
	for pod := range s.Down().All() {
		count(pod)
	}
	for _, pod := range v.unseen {
		count(pod)
	}
	slices.Sort(v.leaderless)
	v.up = v.expected - len(v.leaderless)
	return v
}

func unseen(s *facts.Snapshot, p *facts.Placement) []string {
	var names []string
	for pod := range p.Pods() {
		if s.Pods().Get(pod) == nil {
			names = append(names, pod)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// ledBy lists the shards that an available pod leads, sorted.
func (v *shardView) ledBy(pod string) []string {
	if p := v.snapshot.Pods().Get(pod); p != nil && p.Available {
		return v.Leads(pod)
	}
	return nil
}

// ledByDown lists the shards that a pod would lead if it were available.
func (v *shardView) ledByDown(pod string) []string {
	if p := v.snapshot.Pods().Get(pod); p != nil && !p.Available && !p.Missing() {
		return v.Leads(pod)
	}
	return nil
}

// holds says whether a pod is available as seen and not going down.
func (d *derivation) holds(pod string) bool {
	p := d.snapshot.Pods().Get(pod)
	return p != nil && d.up(pod, p) && !d.goingDown(pod)
}

// joins says whether a pod is just joining, so that it counts nowhere.
func (d *derivation) joins(pod string) bool {
	_, found := slices.BinarySearch(d.joining, pod)
	return found
}

// leaderless are the shards without a leader that is available and not going down, sorted.
func (d *derivation) leaderless() []string {
	v := d.View.shards()
	ids := slices.Clone(v.leaderless)
	if d.outOfService {
		ids = slices.DeleteFunc(ids, func(id string) bool { return slices.Contains(v.ledByDown(d.step.Pod), id) })
	}
	for _, pod := range d.gone {
		ids = append(ids, v.ledBy(pod)...)
	}
	slices.Sort(ids)
	return ids
}

func (d *derivation) shards() (*TargetLeaders, *TargetShards) {
	v := d.View.shards()
	l := &TargetLeaders{}
	l.Expected, l.Up, l.Needed = v.expected, v.up, quorumNeeded(v.expected)
	for _, pod := range d.gone {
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

func (d *derivation) targetShards(v *shardView) *TargetShards {
	pod := d.step.Pod
	ids := v.Holds(pod)
	t := &TargetShards{Count: len(ids)}
	t.Behind.Examples, t.BelowMin.Examples, t.LastCopy.Examples = []ShardExample{}, []ShardExample{}, []ShardExample{}
	t.OthersBehind.Examples, t.Unsatisfiable.Examples = []ShardExample{}, []ShardExample{}
	peers := map[string]bool{}
	for _, id := range ids {
		shard := d.snapshot.Shards().Get(id)
		here := slices.Contains(shard.InSync, pod)
		ex := ShardExample{Shard: id, InSync: len(shard.InSync), MinInSync: shard.MinInSync, After: d.inSyncAfter(shard), Replicas: len(shard.Replicas)}
		below := here && ex.After > 0 && ex.After < shard.MinInSync
		t.Behind.add(!here, ex)
		t.Unsatisfiable.add(ex.Replicas < ex.MinInSync || below && ex.Replicas == ex.MinInSync, ex)
		t.BelowMin.add(below && ex.Replicas > ex.MinInSync, ex)
		t.LastCopy.add(here && ex.After == 0 && ex.Replicas > 1, ex)
		t.OthersBehind.add(here && slices.ContainsFunc(shard.Replicas, func(r string) bool { return r != pod && !slices.Contains(shard.InSync, r) }), ex)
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

func (e *ShardEffect) add(concerned bool, example ShardExample) {
	if !concerned {
		return
	}
	e.Count++
	if len(e.Examples) < facts.MaxExamples {
		e.Examples = append(e.Examples, example)
	}
}

// inSyncAfter counts the copies that are in sync without this pod (unless the step adds it), those
// that are down and those in flight.
func (d *derivation) inSyncAfter(shard *facts.Shard) int {
	n := 0
	for _, pod := range shard.InSync {
		if d.holds(pod) && (pod != d.step.Pod || d.step.Joins()) {
			n++
		}
	}
	return n
}

// shardMemberships are the shards of which the target has a replica: all, or above shardLimit those
// with the most others down and those with the fewest left.
func (d *derivation) shardMemberships() []Membership {
	v := d.View.shards()
	disturbed := d.disturbedShards(v)
	all := make([]Membership, 0, len(v.Holds(d.step.Pod)))
	for _, id := range v.Holds(d.step.Pod) {
		m := Membership{Name: id}
		var down []string
		for _, pod := range d.snapshot.Shards().Get(id).Replicas {
			if d.joins(pod) {
				continue
			}
			m.Size++
			if pod != d.step.Pod && !d.holds(pod) {
				down = append(down, pod)
			}
		}
		slices.Sort(down)
		m.OthersDown, m.Others = len(down), facts.Examples(down)
		rest := without(slices.Clone(disturbed), id)
		m.OtherGroupsDown, m.OtherGroups = len(rest), facts.Examples(rest)
		all = append(all, m)
	}
	if len(all) <= shardLimit {
		return all
	}
	return extremes(all)
}

// disturbedShards are the shards with another pod down, sorted.
func (d *derivation) disturbedShards(v *shardView) []string {
	set := map[string]bool{}
	for _, pod := range slices.Concat(v.lost, d.gone) {
		if pod == d.step.Pod || d.joins(pod) {
			continue
		}
		for _, id := range v.Holds(pod) {
			set[id] = true
		}
	}
	return slices.Sorted(maps.Keys(set))
}

func extremes(all []Membership) []Membership {
	pick := map[string]Membership{}
	by := func(order func(a, b Membership) int) {
		slices.SortFunc(all, func(a, b Membership) int { return cmp.Or(order(a, b), cmp.Compare(a.Name, b.Name)) })
		for _, m := range all[:shardExtreme] {
			pick[m.Name] = m
		}
	}
	by(func(a, b Membership) int { return cmp.Compare(b.OthersDown, a.OthersDown) })
	by(func(a, b Membership) int { return cmp.Compare(a.Size-a.OthersDown, b.Size-b.OthersDown) })
	return slices.SortedFunc(maps.Values(pick), func(a, b Membership) int { return cmp.Compare(a.Name, b.Name) })
}
