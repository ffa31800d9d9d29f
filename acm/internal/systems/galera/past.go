package galera

import (
	"fmt"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/bound"
	"assent.dev/assent/acm/internal/systems/common/match"
)

// lingerSeconds is how long Galera may go on counting the member of a pod that is gone: twice the default of evs.inactive_timeout.
const lingerSeconds = 30

// past is what earlier collections saw, and no server tells. The zero value has seen nothing.
type past struct {
	synced map[string]spell
	// pods is the last number of pods with data. No member without a pod is noted before the time lingersUntil.
	pods         int
	lingersUntil float64
	// outside is how many members without a pod there were at the time completeAt, and missed how many have left since.
	outside, missed int
	completeAt      float64
}

// spell is the time for which one process has been Synced.
type spell struct {
	process string
	since   float64
}

// syncedSince returns since when each pod has been Synced in every collection.
func (p *past) syncedSince(answers map[string]ask.Answer[member], now float64) map[string]any {
	spells, since := map[string]spell{}, map[string]any{}
	for pod, m := range ask.Values(answers) {
		if !serving(m.status) || m.status["wsrep_local_state_comment"] != synced {
			continue
		}
		// A server has another id in the group after each start.
		s, was := p.synced[pod]
		if process := m.status["wsrep_gcomm_uuid"]; !was || s.process != process {
			s = spell{process, now}
		}
		spells[pod], since[pod] = s, s.since
	}
	p.synced = spells
	return since
}

// missing returns a row for each member without a pod that has left lately. Those that are there get none: nothing
// tells whether they are Synced, so no approval may rest on them.
func (p *past) missing(answers map[string]ask.Answer[member], now float64) map[string]*facts.Member {
	if len(answers) < p.pods {
		p.lingersUntil = now + lingerSeconds
	}
	// A new pod may run a member that was there before, and has got the label.
	p.outside, p.pods = max(0, p.outside-max(0, len(answers)-p.pods)), len(answers)
	outside, told := withoutPod(answers)
	switch {
	case told && outside >= p.outside && now < p.lingersUntil:
		p.missed, p.completeAt = 0, now
	case told && outside >= p.outside, now-p.completeAt >= match.MissedSeconds:
		p.outside, p.missed, p.completeAt = outside, 0, now
	case told:
		p.missed = p.outside - outside
	}
	rows := map[string]*facts.Member{}
	for i := range p.missed {
		rows[fmt.Sprintf("missing-member-%d", i+1)] = &facts.Member{
			Voter: new(true), Healthy: new(false), CaughtUp: new(false), Unknown: map[string]string{"lag": "no pod runs this member, and it has left the cluster"},
		}
	}
	return rows
}

// withoutPod counts the members with data that no pod runs. That is told only while all pods serve and count alike.
func withoutPod(answers map[string]ask.Answer[member]) (count int, told bool) {
	sizes := map[float64]bool{}
	for _, a := range answers {
		if a.Value == nil || !serving(a.Value.status) {
			return 0, false
		}
		size := ask.Number(a.Value.status["wsrep_cluster_size"])
		if size == nil || *size < float64(len(answers)) || *size > bound.MaxMembers {
			return 0, false
		}
		sizes[*size], count = true, int(*size)-arbitratorsIn(a.Value.status)-len(answers)
	}
	if len(sizes) != 1 || count < 0 {
		return 0, false
	}
	return count, true
}
