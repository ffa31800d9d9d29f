package copies

import (
	"cmp"
	"slices"

	"assent.dev/assent/acm/internal/model/facts"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// ring has the pods that keep one part of the data, sorted. A group takes those that follow the member, so few proofs name any one pod.
type ring []place

type place struct {
	set   string
	index int
	name  string
}

func comparePlaces(a, b place) int {
	return cmp.Or(cmp.Compare(a.set, b.set), cmp.Compare(a.index, b.index), cmp.Compare(a.name, b.name))
}

func anyPlace(place) bool { return true }

// after returns the first other pods that follow the given one in the ring, and that fit. They are at most a group.
func (r ring) after(name string, pod *facts.Pod, fits func(place) bool) (group []string) {
	start, _ := slices.BinarySearchFunc(r, place{pod.Set, pod.Index, name}, comparePlaces)
	for n := 0; n < len(r) && len(group) < acmv1.MaxCopyGroupPods; n++ {
		if other := r[(start+n)%len(r)]; other.name != name && fits(other) {
			group = append(group, other.name)
		}
	}
	return group
}

// ringKey names the ring of a set or of a class. With neither, it names that of the leader's log.
type ringKey struct {
	set    string
	class  *facts.Class
	onDisk bool
}

// allPods returns the ring of all pods.
func (p *Prover) allPods() ring {
	if p.all == nil {
		for name, pod := range p.snapshot.Pods().All() {
			p.all = append(p.all, place{pod.Set, pod.Index, name})
		}
		slices.SortFunc(p.all, comparePlaces)
	}
	return p.all
}

// groupAmong is ring.after for the pods that belong to a ring. One statement visits only the next few pods. All statements would then
// visit all pods each if few belong, so OfAll selects those once.
func (p *Prover) groupAmong(key ringKey, belongs func(place) bool, name string, pod *facts.Pod, fits func(place) bool) []string {
	if !p.statesAll {
		return p.allPods().after(name, pod, func(other place) bool { return belongs(other) && fits(other) })
	}
	if _, known := p.rings[key]; !known {
		p.rings[key] = slices.DeleteFunc(slices.Clone(p.allPods()), func(other place) bool { return !belongs(other) })
	}
	return p.rings[key].after(name, pod, fits)
}

// groupOfSet returns a group of the available pods of the pod's set that have a lasting volume.
func (p *Prover) groupOfSet(name string, pod *facts.Pod, fits func(place) bool) []string {
	belongs := func(other place) bool {
		if other.set != pod.Set {
			return false
		}
		candidate := p.snapshot.Pods().Get(other.name)
		return candidate.Available && !candidate.Terminating && hasDisk(candidate, p.snapshot.Members().Get(other.name))
	}
	return p.groupAmong(ringKey{set: pod.Set}, belongs, name, pod, fits)
}

// groupOfLog returns a group of the members that lead, or have caught up with the leader or their peers.
func (p *Prover) groupOfLog(s subject, onDisk bool, fits func(place) bool) []string {
	belongs := func(other place) bool {
		m := p.snapshot.Members().Get(other.name)
		return p.keepsDataOn(other.name, onDisk) && replicatesLog(m) && (isTrue(m.CaughtUp) || m.Role == facts.RoleLeader)
	}
	return p.groupAmong(ringKey{onDisk: onDisk}, belongs, s.name, s.pod, fits)
}

// ringOfClass returns the members that keep a copy of the class in sync.
func (p *Prover) ringOfClass(class *facts.Class, onDisk bool) ring {
	key := ringKey{class: class, onDisk: onDisk}
	r, known := p.rings[key]
	if known {
		return r
	}
	for _, name := range slices.Compact(slices.Clone(class.InSync)) {
		if p.keepsDataOn(name, onDisk) {
			pod := p.snapshot.Pods().Get(name)
			r = append(r, place{pod.Set, pod.Index, name})
		}
	}
	slices.SortFunc(r, comparePlaces)
	p.rings[key] = r
	return r
}

// keepsDataOn is keepsData, and with onDisk also hasDisk.
func (p *Prover) keepsDataOn(name string, onDisk bool) bool {
	pod := p.snapshot.Pods().Get(name)
	m := p.snapshot.Members().Get(name)
	return p.keepsData(pod, m) && (!onDisk || hasDisk(pod, m))
}

// keepsData reports whether a proof may name the member. Either argument may be nil.
func (p *Prover) keepsData(pod *facts.Pod, m *facts.Member) bool {
	if pod == nil || m == nil || !pod.Available || pod.Terminating {
		return false
	}
	isCurrent := !isFalse(m.CaughtUp) && m.Unknown["caught_up"] == "" && !p.findLeaders().hasOtherHistory(m)
	return isCurrent && isTrue(m.Healthy) && m.Role != facts.RoleArbiter && m.DiskError == ""
}

// hasDisk reports whether the member writes to a lasting volume, as far as is known. m may be nil.
func hasDisk(pod *facts.Pod, m *facts.Member) bool {
	return !pod.Ephemeral && (m == nil || !isFalse(m.Persists))
}
