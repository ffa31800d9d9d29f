package copies

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/copies"
)

// A backup that is restored inside a PVC changes neither its UID nor the ID of its history. So a member that has restarted is another
// copy than before, unless it has caught up with copies that have run on, or has returned at its position.

// maxPositionAge is for how long after a start the position shows what was on the volumes. Later, new writes may have raised it.
const maxPositionAge = 15 * time.Second

// confirmRun lets a running member count as a copy, once it is known whether that is the copy that it was.
func (p *planner) confirmRun(m *member) {
	r := m.record
	statement, isStated := p.Statements[m.statefulPod.Name]
	if r == nil || !m.runs || !isStated {
		return
	}
	hasCaughtUp := len(statement.History) > 0
	switch {
	case m.hasRunOn:
	case r.History == "", !p.hasSources(r, hasCaughtUp), hasCaughtUp && !statement.Proven:
		r.Volumes.Since = copies.ProcessOf(m.pod)
	case !hasCaughtUp:
		m.isCatchingUp = true
		return
	}
	r.Process = copies.ProcessOf(m.pod)
	// A manager such as Patroni may empty the volume and copy it again without a restart of the container.
	if hasCaughtUp || r.History == "" {
		r.Run = copies.RunOf(m.pod)
	}
	r.Term = termOf(statement)
}

// hasSources reports whether each part of the data that a restarted member had is on a holder that has run on.
// With mustBeCurrent, that holder must lead or have caught up, which shows that the member has not caught up with another cluster.
func (p *planner) hasSources(r *copies.Record, mustBeCurrent bool) bool {
	proof := r.Present()
	if proof == nil || proof.Problem != "" || !proof.Of.Equal(r.Volumes) {
		return false
	}
	isSource := func(h copies.Holder) bool {
		isCurrent := len(p.Statements[h.Pod].History) > 0
		return p.stillHas(h) && p.members[h.Pod].hasRunOn && (isCurrent || !mustBeCurrent)
	}
	lacksSource := func(group []copies.Holder) bool { return !slices.ContainsFunc(group, isSource) }
	return !slices.ContainsFunc(proof.Groups, lacksSource)
}

// renewByPosition lets the holders count again that have restarted, and are at their position or beyond it.
func (p *planner) renewByPosition(group []copies.Holder) {
	for i, h := range group {
		if h.Position == 0 || !p.hasSameHistory(h) || p.stillHas(h) {
			continue
		}
		m := p.members[h.Pod]
		switch {
		case !m.runs, p.isSeenLate(m):
			group[i].Position = 0 // the position at a later start would include the writes of this run
		case p.Statements[h.Pod].Position >= h.Position:
			group[i].Since = m.record.Volumes.Since
		}
	}
}

// isSeenLate reports whether a running member may have taken many writes since its start.
func (p *planner) isSeenLate(m *member) bool { return p.FollowsGap || p.readyFor(m) > maxPositionAge }

func (p *planner) hasSameHistory(h copies.Holder) bool {
	m := p.members[h.Pod]
	return m != nil && m.record != nil && m.record.Volumes.HasSameHistory(h.Volumes)
}

// notePositions gives each holder of a stopped member's proof the position that it has now, unless it has one.
// Once is enough, since the stopped member gets no more data.
func (p *planner) notePositions(group []copies.Holder) {
	for i, h := range group {
		if h.Position == 0 && p.stillHas(h) {
			group[i].Position = p.Statements[h.Pod].Position
		}
	}
}

// withoutRestoredProofs returns the writes that end each proof of which a holder may have gone back.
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
		if at := slices.IndexFunc(holders, p.mayHaveGoneBack); at >= 0 {
			proof.Groups = nil
			proof.Problem = holders[at].Pod + " may have less data than it had, as after the restore of a backup"
			hasEnded = true
		}
	}
	return hasEnded
}

// mayHaveGoneBack reports whether the holder has less of the same history than it had. That is unknown for one that has restarted unseen,
// and leads: it may have made up the difference with new writes.
func (p *planner) mayHaveGoneBack(h copies.Holder) bool {
	now := p.Statements[h.Pod]
	m := p.members[h.Pod]
	if h.Position == 0 || now.Position == 0 || !p.hasSameHistory(h) || !slices.Contains(now.History, m.record.History) {
		return false
	}
	return now.Position < h.Position || (now.Ahead && m.runs && !m.hasRunOn && p.isSeenLate(m))
}
