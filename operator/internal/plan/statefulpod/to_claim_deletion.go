package statefulpod

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/approval"
)

// deleteClaims deletes the claims of a StatefulPod without a Pod, as approved, and only while the set wants that.
// Before the grant is taken back, a delete that may still be on its way is made to fail.
func deleteClaims(in Input, p *Plan) {
	g := inHand(in.StatefulPod)
	if g == nil || g.Stage != v1alpha1.StageRelease || in.StatefulPod.Status.Impossible == g.Decision {
		return
	}
	_, left := claimsToDelete(in)
	mine := g.Session == in.Session && in.Approval != nil
	switch {
	case len(left) == 0:
	case in.Retained:
		p.Wait = "the set keeps the PVCs of what is scaled in (spec.retention.whenScaled), so they stay"
	case mine && usable(in):
		p.Verb, p.Decision, p.Claims = DeleteClaims, g.Decision, left
	case g.Session != in.Session, mine && in.Approval.Phase == approval.Unknown:
		for _, c := range left {
			if c.Annotations[v1alpha1.AnnotationAbandoned] != g.Decision {
				p.Claims = append(p.Claims, c)
			}
		}
		if len(p.Claims) == 0 {
			p.Impossible = fmt.Sprintf("decision %s was not acted on in time; PVCs are left as they are until asked again", g.Decision)
			return
		}
		p.Verb, p.Decision = AbandonClaimDeletion, g.Decision
	}
}

// claimsToDelete lists the StatefulPod's existing claims, and those among them that are not terminating yet. It leaves
// out claims of another StatefulPod of the index, and of another set.
func claimsToDelete(in Input) (exist, left []*corev1.PersistentVolumeClaim) {
	for i := range in.Claims {
		c := &in.Claims[i]
		if usedBySibling(in, c.Name) || ofAnother(in.StatefulPod, c) != "" {
			continue
		}
		exist = append(exist, c)
		if c.DeletionTimestamp == nil {
			left = append(left, c)
		}
	}
	return exist, left
}

func usedBySibling(in Input, claim string) bool {
	for i := range in.Siblings {
		if slices.Contains(ClaimNames(&in.Siblings[i]), claim) {
			return true
		}
	}
	for i := range in.SiblingPods {
		if uses(&in.SiblingPods[i], claim) {
			return true
		}
	}
	return false
}
