package copies

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/copies"
	"assent.dev/assent/operator/internal/model/podstate"
	"assent.dev/assent/operator/internal/model/storage"
)

// identify notes which volumes the member has, and which history is on them. A member gets its first record from its PVCs, or else with
// the ACM's first statement about it.
func (p *planner) identify(m *member) {
	statement, isStated := p.Statements[m.statefulPod.Name]
	volumes := copies.Volumes{PVCs: p.ownPVCs(m)}
	if m.record == nil {
		m.record = p.recordOnPVCs(m, volumes)
	}
	switch {
	case m.record == nil && (!m.runs || !isStated):
		return
	case m.record == nil:
		m.record = &copies.Record{}
	case m.runs && p.Answered && len(p.Statements) == 0 && m.record.History == "":
		m.record = m.record.WithoutPresent() // the team has withdrawn its declaration
		m.isUndeclared = true
		return
	}
	r := m.record
	if !m.runs {
		if hasReplacedPVC(r.Volumes, volumes) {
			r.Volumes = volumes
			r.History = ""
		}
		p.inheritAfterRollback(m)
		return
	}
	if storage.MayLoseData(m.statefulPod) {
		volumes.Node = m.pod.Spec.NodeName
		volumes.NodeUID = p.Nodes[volumes.Node].UID
	}
	if !volumes.IsSamePlace(r.Volumes) {
		// A proof that was inherited before the member ran names no node yet.
		if proof := r.Present(); proof != nil && r.Volumes.Node == "" && maps.Equal(r.Volumes.PVCs, volumes.PVCs) {
			proof.Of = volumes
		}
		r.Volumes = volumes
		r.History = ""
	}
	if len(statement.History) > 0 {
		if r.History != "" && !slices.Contains(statement.History, r.History) {
			r.Volumes.Origin = statement.History[0]
		}
		r.History = statement.History[0]
	}
}

// recordOnPVCs returns the record that the PVCs have kept, or nil. If that has no proof, the member has run on them unseen.
// So it may have if its Pod has started before it has a record.
func (p *planner) recordOnPVCs(m *member, volumes copies.Volumes) *copies.Record {
	for _, name := range slices.Sorted(maps.Keys(volumes.PVCs)) {
		if r := copies.OfPVC(p.pvcs[name]); r != nil {
			if podstate.HasStarted(m.pod) {
				r.Proofs = nil
			}
			r.Stop()
			return r
		}
	}
	return nil
}

// inheritAfterRollback gives new PVCs the proof of the old ones if a canceled rebuild has bound the same PVs to them. The member may
// be unable to start there, so that it would never get another proof.
func (p *planner) inheritAfterRollback(m *member) {
	r := m.record
	status := m.statefulPod.Status.Rebuild
	if status == nil || len(status.OldVolumes) == 0 || r.Present() != nil {
		return
	}
	for _, old := range status.OldVolumes {
		pvc := p.pvcs[old.Claim]
		if pvc == nil || old.Volume == "" || pvc.Spec.VolumeName != old.Volume || r.Volumes.PVCs[old.Claim] != pvc.UID {
			return
		}
	}
	if proof := r.AboutPVC(types.UID(status.OldVolumes[0].ClaimUID)); proof != nil {
		r.Prove(copies.Proof{Groups: slices.Clone(proof.Groups), Problem: proof.Problem, Leader: proof.Leader})
	}
}

// hasReplacedPVC reports whether a PVC has another UID than before. A missing one proves nothing, since the cache may lack it.
func hasReplacedPVC(before, now copies.Volumes) bool {
	for name, uid := range now.PVCs {
		if was, existed := before.PVCs[name]; existed && was != uid {
			return true
		}
	}
	return false
}

// memberNamed returns a member as it will be once its next record is stored.
func (p *planner) memberNamed(name string) copies.Member {
	m := p.members[name]
	if m == nil || !m.runs {
		return copies.Member{}
	}
	next := &v1alpha1.StatefulPod{}
	m.record.Store(&next.ObjectMeta)
	return copies.MemberOf(next, m.pod)
}

// prove updates the proof about the member's present volumes.
func (p *planner) prove(m *member) {
	r := m.record
	if r == nil || m.isUndeclared {
		return
	}
	statement, isStated := p.Statements[m.statefulPod.Name]
	present := r.Present()
	switch {
	case !m.runs:
		if present != nil {
			p.noteUnseenLead(m, present)
			present.Stopped = true
			p.noteDoubt(m, present)
		}
	case isStated:
		proof := copies.Members(p.memberNamed).Resolve(statement)
		if statement.Ahead {
			proof.Leader = m.statefulPod.Name
		}
		r.Prove(proof)
		m.isFresh = proof.Problem == ""
	case present == nil || !present.Of.Equal(r.Volumes):
		r.Prove(copies.Proof{Problem: "the ACM has not seen its data yet"})
	default:
		if p.Answered {
			p.noteUnseenLead(m, present)
		}
		r.Prove(p.proofInSilence(*present))
	}
}

// noteDoubt suspends the proof of a member that waits for a node, for as long as the ACM says that it may have the last copy. Its holders
// may have passed a shard on, which their volumes do not show.
func (p *planner) noteDoubt(m *member, proof *copies.Proof) {
	if m.pod == nil || !p.Answered {
		return
	}
	proof.Doubt = ""
	if !m.isOnNode() && proof.Problem == "" {
		proof.Doubt = p.Statements[m.statefulPod.Name].Problem
	}
}

// endDoubtAboutRebuilt ends the doubt about the volumes that a rebuild has replaced. No statement is about those, so none could end it.
// They stay until the policy approves their release. Other earlier volumes have no such stage, and keep their doubt.
func (m *member) endDoubtAboutRebuilt() {
	status := m.statefulPod.Status.Rebuild
	if status == nil {
		return
	}
	for _, old := range status.OldVolumes {
		if proof := m.record.AboutPVC(types.UID(old.ClaimUID)); proof != nil && proof != m.record.Present() {
			proof.Doubt = ""
		}
	}
}

// passOn adds to the proofs about stopped volumes whoever has all the data of one of their holders now. So such a proof outlasts the
// volumes that it first named, as when all nodes are replaced in turn. The record may be nil.
func (p *planner) passOn(r *copies.Record) {
	if r == nil {
		return
	}
	for i := range r.Proofs {
		proof := &r.Proofs[i]
		proof.Stopped = proof.Stopped || !proof.Of.IsSamePlace(r.Volumes)
		if !proof.Stopped {
			continue
		}
		for n, group := range proof.Groups {
			p.renewByPosition(group)
			proof.Groups[n] = p.withHeirs(group)
			p.notePositions(proof.Groups[n])
		}
	}
}

// recordOfUnused returns the next record of a PVC that no member has, or nil.
func (p *planner) recordOfUnused(pvc *corev1.PersistentVolumeClaim) *copies.Record {
	r := copies.OfPVC(pvc)
	if r == nil {
		return nil
	}
	index, _, _ := v1alpha1.IdentityOf(pvc.Labels)
	hasItsIndex := func(s v1alpha1.StatefulPod) bool {
		return s.Spec.Set == pvc.Labels[v1alpha1.LabelSet] && s.Spec.Index == index
	}
	if r.Present() == nil && slices.ContainsFunc(p.StatefulPods, hasItsIndex) {
		r.Stop()
	}
	p.passOn(r)
	return r
}

func (p *planner) withHeirs(group []copies.Holder) []copies.Holder {
	all := slices.Clone(group)
	for _, h := range group {
		m := p.members[h.Pod]
		if !p.stillHas(h) {
			continue
		}
		proof := m.record.Present()
		isCurrent := m.isFresh || proof.IsFinal()
		if !isCurrent || len(proof.Groups) != 1 {
			continue
		}
		for _, heir := range proof.Groups[0] {
			isHeir := func(known copies.Holder) bool { return known.Pod == heir.Pod && known.Equal(heir.Volumes) }
			if p.stillHas(heir) && !slices.ContainsFunc(all, isHeir) {
				all = append(all, heir)
			}
		}
	}
	if len(all) > maxHolders {
		all = slices.DeleteFunc(all, func(h copies.Holder) bool { return !p.stillHas(h) })
	}
	return all[:min(len(all), maxHolders)]
}

// stillHas reports whether the holder's pod has the same volumes, with the data that they had.
func (p *planner) stillHas(h copies.Holder) bool {
	m := p.members[h.Pod]
	return m != nil && m.record != nil && m.record.Volumes.Equal(h.Volumes)
}
