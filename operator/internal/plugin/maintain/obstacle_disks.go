package maintain

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// lostDisksOn returns a finding for each PVC whose data is lost if the command replaces the node, and those of boundGuardedPodsOn.
func (s *survey) lostDisksOn(node string) (findings []finding) {
	if !s.replaces {
		return nil
	}
	if s.volumesUnknown {
		return []finding{blockingFinding("Replacing node %s may lose local disks, and you may not list PersistentVolumes. Ask for the ClusterRole assent-maintain.", node)}
	}
	for i := range s.volumes {
		volume := &s.volumes[i]
		if volume.Spec.ClaimRef == nil || volume.Status.Phase != corev1.VolumeBound || !s.isOnDisksOf(volume, node) {
			continue
		}
		pvc := volume.Spec.ClaimRef.Namespace + "/" + volume.Spec.ClaimRef.Name
		at := slices.IndexFunc(s.on[node], func(r *resident) bool { return slices.Contains(r.volumes, volume) })
		if at < 0 {
			findings = append(findings, s.lostDiskOfAbsentPod(node, volume.Spec.ClaimRef))
			continue
		}
		findings = append(findings, lostDisk(node, pvc, s.on[node][at]))
	}
	return append(findings, s.boundGuardedPodsOn(node)...)
}

// boundGuardedPodsOn returns the guarded pods whose network disks fit no other node, as in a zone with one node.
// The operator keeps them on a node that goes for good.
func (s *survey) boundGuardedPodsOn(node string) (findings []finding) {
	for _, r := range s.on[node] {
		if r.member == nil || r.getsNewVolumes || !r.member.StatefulPod.Status.NodeBound {
			continue
		}
		hasLocalDisk := slices.ContainsFunc(r.volumes, func(v *corev1.PersistentVolume) bool { return s.isOnDisksOf(v, node) })
		if !hasLocalDisk {
			findings = append(findings, blockingFinding(
				"The operator does not let pod %s leave node %s for good, because no other node can use its volumes. Add such a node first.", nameOf(r), node))
		}
	}
	return findings
}

func lostDisk(node, pvc string, r *resident) finding {
	const begin = "Replacing node %s loses the data of PVC %s. "
	switch {
	case r.rebuilds:
		return noteFinding(begin+"Pod %s is rebuilt on another node first, if its policy says that an empty member rejoins.", node, pvc, nameOf(r))
	case r.getsNewVolumes:
		return noteFinding(begin+"A swap replaces pod %s with one that starts with empty volumes.", node, pvc, nameOf(r))
	case r.member != nil:
		return blockingFinding(begin+"Pod %s would stay Pending. Retire this node by hand, or have the pod rebuilt: annotate its StatefulSet with "+
			"assent.dev/disruption.lostDisk=Rebuild.", node, pvc, nameOf(r))
	case r.ownsPVC(pvc):
		return noteFinding(begin+"It is an ephemeral volume of pod %s, whose successor gets a new one.", node, pvc, nameOf(r))
	}
	return blockingFinding(begin+"Pod %s then stays Pending until the PVC is deleted. Move its data first, or upgrade this node in place.", node, pvc, nameOf(r))
}

// isOnDisksOf reports whether the volume's data is on the node's own disks.
func (s *survey) isOnDisksOf(volume *corev1.PersistentVolume, node string) bool {
	if volume.Spec.NodeAffinity == nil {
		// A hostPath volume need not name its node. Its data is where its pod runs.
		used := slices.ContainsFunc(s.on[node], func(r *resident) bool { return slices.Contains(r.volumes, volume) })
		return volume.Spec.HostPath != nil && used
	}
	n := s.byName[node]
	if n == nil { // the Node was deleted after the caller had chosen it
		return false
	}
	return statefulpod.IsLocalTo(volume, node) && canAttach(volume, n)
}
