package copies

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/copies"
)

// A backup that is restored inside a PVC changes neither its UID nor the ID of its history. Only the member's position shows it.

// notePositions gives each holder of a stopped member's proof the position that it has now, unless it has one.
// Once is enough, since the stopped member gets no more data.
func (p *planner) notePositions(group []copies.Holder) {
	for i, h := range group {
		if h.Position == 0 && p.stillHas(h) {
			group[i].Position = p.Statements[h.Pod].Position
		}
	}
}

// withoutRestoredProofs returns the writes that end each proof of which a holder has gone back.
func (p *planner) withoutRestoredProofs() (plan Plan) {
	for i := range p.StatefulPods {
		s := &p.StatefulPods[i]
		if r := copies.RecordOf(s); p.endRestoredProofs(r) {
			plan.StatefulPods = append(plan.StatefulPods, Write[v1alpha1.StatefulPod]{s, r})
		}
	}
	for i := range p.PVCs {
		pvc := &p.PVCs[i]
		if r := copies.OfPVC(pvc); p.endRestoredProofs(r) {
			plan.PVCs = append(plan.PVCs, Write[corev1.PersistentVolumeClaim]{pvc, r})
		}
	}
	return plan
}

// endRestoredProofs reports whether it has changed the record, which may be nil. A proof ends whole: a holder states its position only
// while it leads or has caught up, so the other holders have as little, or are about to copy from it.
func (p *planner) endRestoredProofs(r *copies.Record) (hasEnded bool) {
	if r == nil {
		return false
	}
	for i := range r.Proofs {
		proof := &r.Proofs[i]
		holders := slices.Concat(proof.Groups...)
		if at := slices.IndexFunc(holders, p.hasGoneBack); at >= 0 {
			proof.Groups = nil
			proof.Problem = holders[at].Pod + " has less data than it had, as after the restore of a backup"
			hasEnded = true
		}
	}
	return hasEnded
}

// hasGoneBack reports whether the holder has less of the same history than it had.
func (p *planner) hasGoneBack(h copies.Holder) bool {
	now := p.Statements[h.Pod]
	return now.Position > 0 && now.Position < h.Position && p.stillHas(h) && slices.Contains(now.History, p.members[h.Pod].record.History)
}
