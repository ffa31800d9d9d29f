package statefulpod

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/approval"
)

// planPVCDeletion plans the approved deletion of a StatefulPod's PVCs, unless the set retains them. If the approval is no longer
// usable, it abandons the deletion: it annotates the PVCs, so that a delete still in flight fails before the grant is revoked.
func planPVCDeletion(in Input, p *Plan) {
	g := openOwnGrant(in.StatefulPod)
	if g == nil || g.Stage != v1alpha1.StageRelease || in.StatefulPod.Status.Impossible == g.Decision {
		return
	}
	_, undeleted := pvcsToDelete(in)
	approvedInThisTerm := g.Session == in.Session && in.Approval != nil
	switch {
	case len(undeleted) == 0:
		// All PVCs are gone or terminating.
	case in.Retained:
		p.Wait = "the PVCs stay, because the set retains them after a scale-in (spec.retention.whenScaled)"
	case approvedInThisTerm && approvalIsUsable(in):
		p.Verb = DeletePVCs
		p.Decision = g.Decision
		p.PVCs = undeleted
	case g.Session != in.Session, approvedInThisTerm && in.Approval.Phase == approval.Unknown:
		// A delete may be in flight: from an earlier leader, or from a call whose outcome is unknown.
		for _, c := range undeleted {
			if c.Annotations[v1alpha1.AnnotationAbandoned] != g.Decision {
				p.PVCs = append(p.PVCs, c)
			}
		}
		if len(p.PVCs) == 0 {
			p.Impossible = fmt.Sprintf("decision %s was not acted on in time; the PVCs stay until there is a new approval", g.Decision)
			return
		}
		p.Verb = AbandonPVCDeletion
		p.Decision = g.Decision
	}
}

// pvcsToDelete lists the StatefulPod's existing PVCs, and those among them that are not terminating yet. It leaves
// out PVCs of another StatefulPod of the index, and of another set.
func pvcsToDelete(in Input) (exist, undeleted []*corev1.PersistentVolumeClaim) {
	for i := range in.PVCs {
		c := &in.PVCs[i]
		if usedBySibling(in, c.Name) || podOfOtherSet(in.StatefulPod, c) != "" {
			continue
		}
		exist = append(exist, c)
		if c.DeletionTimestamp == nil {
			undeleted = append(undeleted, c)
		}
	}
	return exist, undeleted
}

func usedBySibling(in Input, pvc string) bool {
	for i := range in.Siblings {
		if slices.Contains(PVCNames(&in.Siblings[i]), pvc) {
			return true
		}
	}
	for i := range in.SiblingPods {
		if usesPVC(&in.SiblingPods[i], pvc) {
			return true
		}
	}
	return false
}
