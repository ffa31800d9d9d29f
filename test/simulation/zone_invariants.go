package simulation

import (
	"cmp"
	"maps"

	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/test/simulation/apiserver"
)

// zoneOfNode returns the zone of a node, or "" if there is no such node.
func (w *World) zoneOfNode(name string) string {
	if n := w.machine(name); n != nil {
		return n.Labels[corev1.LabelTopologyZone]
	}
	return ""
}

func (v *invariants) goesByZone(spod *v1alpha1.StatefulPod) bool {
	set := v.w.setNamed(spod.Spec.Set)
	return set != nil && set.Spec.AtOnce == v1alpha1.AtOnceZone
}

func (v *invariants) noteZoneLeft(spod *v1alpha1.StatefulPod, pod *corev1.Pod) {
	if v.goesByZone(spod) && pod.Spec.NodeName != "" {
		v.leftZone[place{spod.Spec.Set, spod.Spec.Index}] = v.w.zoneOfNode(pod.Spec.NodeName)
	}
}

func (v *invariants) forgetZonesLeft() {
	maps.DeleteFunc(v.leftZone, func(at place, _ string) bool { return v.upAt(at) })
}

// oneZone: with atOnce, a Ready pod is deleted only if all others that are down were taken from its zone, or have failed there.
func (v *invariants) oneZone(wr apiserver.Write, spod *v1alpha1.StatefulPod, pod *corev1.Pod, down map[place]bool) {
	if !v.goesByZone(spod) {
		return
	}
	own := v.w.zoneOfNode(pod.Spec.NodeName)
	for _, other := range objects[*corev1.Pod](v.w, podKind) {
		s := v.statefulPod(other.Name)
		if s == nil {
			continue
		}
		at := place{s.Spec.Set, s.Spec.Index}
		if zone := cmp.Or(v.leftZone[at], v.w.zoneOfNode(other.Spec.NodeName)); down[at] && zone != "" && zone != own {
			v.fail("%s takes %s down in zone %s while %s is down in zone %s", wr.Actor, pod.Name, own, other.Name, zone)
		}
	}
	for at, zone := range v.leftZone {
		if down[at] && zone != own {
			v.fail("%s takes %s down in zone %s while index %d has not come back from zone %s", wr.Actor, pod.Name, own, at.index, zone)
		}
	}
}
