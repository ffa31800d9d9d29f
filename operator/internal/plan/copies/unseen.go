package copies

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/copies"
	"assent.dev/assent/operator/internal/model/nodestate"
	"assent.dev/assent/operator/internal/model/spodstate"
)

// maxSilence is how long the proof of a running member lasts while the ACM says nothing. Its holders may be Ready and far behind.
// It is longer than Kubernetes needs to notice a dead node, which may have had both the member and the ACM.
const maxSilence = 2 * time.Minute

// withoutUnseenHolders returns the records that an operator must correct when it first sees the application. While no operator ran, a
// member may have taken writes that a stopped holder has missed. So only those holders stay that have been Ready all the time.
func (p *planner) withoutUnseenHolders() (writes []Write[v1alpha1.StatefulPod]) {
	for i := range p.StatefulPods {
		m := p.members[p.StatefulPods[i].Name]
		record := copies.RecordOf(m.statefulPod)
		proof := record.Present()
		if proof == nil || (proof.Stopped && !m.isOnNode()) {
			continue
		}
		next := withHolders(*proof, p.hasRunThroughout, "it may have run while its copies and the operator were down")
		proof.Groups = next.Groups
		proof.Problem = next.Problem
		if record.Store(m.statefulPod.ObjectMeta.DeepCopy()) {
			writes = append(writes, Write[v1alpha1.StatefulPod]{m.statefulPod, record})
		}
	}
	return writes
}

// hasRunThroughout reports whether the holder's Pod has been Ready since its record was written.
func (p *planner) hasRunThroughout(h copies.Holder) bool {
	m := p.members[h.Pod]
	if m == nil || m.record == nil || m.record.Run == "" {
		return false
	}
	return m.record.Run == copies.RunOf(m.pod) && !nodestate.Lost(p.Nodes[m.pod.Spec.NodeName])
}

// proofInSilence returns the proof of a member that runs while the ACM says nothing about it. A member that the ACM cannot read may
// still take writes, and a holder that is down misses them.
func (p *planner) proofInSilence(old copies.Proof) copies.Proof {
	if len(old.Groups) > 0 && p.Silence > maxSilence {
		return copies.Proof{Problem: "it has run on while the ACM did not see its copies"}
	}
	runs := func(h copies.Holder) bool { return p.members[h.Pod] != nil && p.members[h.Pod].runs }
	next := withHolders(old, runs, "it has run on while its copies were down")
	next.Leader = old.Leader
	// The ACM leaves a leader out of an answer only once it is deposed. Its pod may still be Ready.
	next.Stopped = old.Leader != "" && (old.Stopped || p.Answered)
	return next
}

// leadMayHaveMoved reports whether a failover can lose writes here, and the ACM does not confirm the leaders of the last poll.
func leadMayHaveMoved(members map[string]*member, statements map[string]copies.Statement) bool {
	hasLeaders := false
	isConfirmed := false
	for name, m := range members {
		proof := m.record.Present()
		hasLed := proof != nil && proof.Leader != ""
		ledAtLastPoll := hasLed && !proof.Stopped
		leadsNow := statements[name].Ahead
		if ledAtLastPoll && !m.hasLedThroughout(statements[name]) {
			return true
		}
		hasLeaders = hasLeaders || hasLed || leadsNow
		isConfirmed = isConfirmed || ledAtLastPoll
	}
	return hasLeaders && !isConfirmed
}

// hasLedThroughout reports whether the member still leads, and has neither restarted nor taken over again since its record was written.
func (m *member) hasLedThroughout(s copies.Statement) bool {
	return s.Ahead && m.record.Term == termOf(s) && m.record.Run == copies.RunOf(m.pod)
}

func termOf(s copies.Statement) string {
	switch {
	case !s.Ahead:
		return ""
	case s.Term == 0:
		return strings.Join(s.History, " ")
	}
	return fmt.Sprint(strings.Join(s.History, " "), " term-", s.Term)
}

// noteUnseenLead takes a follower for a leader if it has stopped or fallen silent without an approval while the lead may have moved.
// Between two polls, it may have taken over, acknowledged writes and crashed.
func (p *planner) noteUnseenLead(m *member, proof *copies.Proof) {
	if p.leadMayHaveMoved && !proof.Stopped && !spodstate.GrantDisruptsPod(spodstate.OpenOwnGrant(m.statefulPod)) {
		proof.Leader = m.statefulPod.Name
	}
}

// withHolders returns a proof with only the holders that count. It has the problem instead if a part of the data is left without one.
func withHolders(old copies.Proof, counts func(copies.Holder) bool, problem string) copies.Proof {
	next := copies.Proof{Problem: old.Problem}
	for _, group := range old.Groups {
		group = slices.DeleteFunc(slices.Clone(group), func(h copies.Holder) bool { return !counts(h) })
		if len(group) == 0 {
			return copies.Proof{Problem: problem}
		}
		next.Groups = append(next.Groups, group)
	}
	return next
}
