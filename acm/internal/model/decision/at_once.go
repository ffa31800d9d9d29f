package decision

import (
	"fmt"
	"maps"
	"slices"

	"assent.dev/assent/acm/internal/model/facts"
)

// targetAtOnce returns input.target.at_once. Only a step after which the pod comes back with its data has it.
func (d *derivation) targetAtOnce() *AtOnce {
	zone := d.State.Zones[d.step.Pod]
	restarts := d.step.Type == Deployment || d.step.Type == Disruption
	if zone == "" || !restarts {
		return nil
	}
	a := &AtOnce{Zone: zone, Pods: removeSorted(slices.Clone(d.podsIn(zone)), d.step.Pod), Behind: []string{}}
	if d.snapshot.Shards() == nil {
		return a
	}
	for _, pod := range d.snapshot.Classes().PodsBehind() {
		if pod != d.step.Pod && d.snapshot.Pods().Get(pod) != nil {
			a.Behind = append(a.Behind, pod)
		}
	}
	return a
}

// podsIn returns the pods of a zone, sorted.
func (b *Batch) podsIn(zone string) []string {
	if b.podsByZone == nil {
		b.podsByZone = map[string][]string{}
		for _, pod := range slices.Sorted(maps.Keys(b.State.Zones)) {
			b.podsByZone[b.State.Zones[pod]] = append(b.podsByZone[b.State.Zones[pod]], pod)
		}
	}
	return b.podsByZone[zone]
}

// ZoneUsage tracks which pods are down while one request is decided, where a zone may go at once. Like CapUsage, it only keeps the ACM
// from giving an approval that the operator would not act on.
type ZoneUsage struct {
	zones map[string]string
	// down are the pods that are unavailable or going down, sorted.
	down []string
}

// NewZoneUsage returns the usage before the request's first approval.
func NewZoneUsage(s *State, snapshot *facts.Snapshot, flight *Flight) *ZoneUsage {
	u := &ZoneUsage{zones: s.Zones}
	if len(s.Zones) > 0 {
		eachDownPod(snapshot, flight, func(pod, _ string, _ int) { u.down = insertSorted(u.down, pod) })
	}
	return u
}

// Take counts an approved step.
func (u *ZoneUsage) Take(i *Instance) {
	if len(u.zones) > 0 && i.CapUnit != "" {
		u.down = insertSorted(u.down, i.Pod)
	}
}

// Blocks returns why the pods that are down keep the step waiting, or "".
func (u *ZoneUsage) Blocks(i *Instance, caps CapUsage) string {
	if i.CapUnit == "" || i.CapExempt || caps.countsOnly(i.CapUnit) {
		return ""
	}
	own := u.zones[i.Pod]
	for _, pod := range u.down {
		other := u.zones[pod]
		switch {
		case pod == i.Pod:
		case own == "":
			return "this pod goes alone, since it has no known zone or gives up its data, and another pod is down"
		case other == "":
			return fmt.Sprintf("%s is down, and goes alone: it has no single zone, or gives up its data", pod)
		case other != own:
			return fmt.Sprintf("zone %s has pods down, and zone %s waits until they are back", other, own)
		}
	}
	return ""
}
