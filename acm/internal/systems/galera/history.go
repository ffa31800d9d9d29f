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

// collectorHistory is what the collector remembers of earlier collections, because no server reports it. The zero value is empty.
type collectorHistory struct {
	synced map[string]syncedPeriod
	// podCount is the last number of pods with data. After it falls, no new member without a pod is counted before lingersUntil.
	podCount     int
	lingersUntil float64
	// podless is how many members without a pod there were at the time completeAt, and missed how many of them have left since.
	podless, missed int
	completeAt      float64
}

// syncedPeriod records since when one server process has been Synced.
type syncedPeriod struct {
	process string
	since   float64
}

// syncedSince returns since when each pod has been Synced in every collection.
func (p *collectorHistory) syncedSince(answers map[string]ask.Answer[member], now float64) map[string]any {
	periods := map[string]syncedPeriod{}
	since := map[string]any{}
	for pod, m := range ask.Values(answers) {
		if !isServing(m.status) || m.status["wsrep_local_state_comment"] != synced {
			continue
		}
		// A server has another id in the group after each start.
		process := m.status["wsrep_gcomm_uuid"]
		period, wasSynced := p.synced[pod]
		if !wasSynced || period.process != process {
			period = syncedPeriod{process, now}
		}
		periods[pod] = period
		since[pod] = period.since
	}
	p.synced = periods
	return since
}

// missingMemberRows returns a row for each member without a pod that has left recently. Those that are still in the cluster get none:
// it is unknown whether they are Synced, so no approval may depend on them.
func (p *collectorHistory) missingMemberRows(answers map[string]ask.Answer[member], now float64) map[string]*facts.Member {
	if len(answers) < p.podCount {
		p.lingersUntil = now + lingerSeconds
	}
	// A new pod may run a member that was there before, and has got the label.
	newPods := max(0, len(answers)-p.podCount)
	p.podless = max(0, p.podless-newPods)
	p.podCount = len(answers)
	podless, known := countPodlessMembers(answers)
	noneMissing := known && podless >= p.podless
	missedLongEnough := now-p.completeAt >= match.MissedSeconds
	switch {
	case noneMissing && now < p.lingersUntil:
		p.missed = 0
		p.completeAt = now
	case noneMissing, missedLongEnough:
		p.podless = podless
		p.missed = 0
		p.completeAt = now
	case known:
		p.missed = p.podless - podless
	}
	rows := map[string]*facts.Member{}
	for i := range p.missed {
		rows[fmt.Sprintf("missing-member-%d", i+1)] = &facts.Member{
			Voter: new(true), Healthy: new(false), CaughtUp: new(false), Unknown: map[string]string{"lag": "no pod runs this member, and it has left the cluster"},
		}
	}
	return rows
}

// countPodlessMembers counts the members with data that no pod runs. The count is known only while all pods serve and report the same size.
func countPodlessMembers(answers map[string]ask.Answer[member]) (count int, known bool) {
	sizes := map[float64]bool{}
	for _, a := range answers {
		if a.Value == nil || !isServing(a.Value.status) {
			return 0, false
		}
		size := ask.Number(a.Value.status["wsrep_cluster_size"])
		if size == nil || *size < float64(len(answers)) || *size > bound.MaxMembers {
			return 0, false
		}
		sizes[*size] = true
		count = int(*size) - arbitratorsIn(a.Value.status) - len(answers)
	}
	if len(sizes) != 1 || count < 0 {
		return 0, false
	}
	return count, true
}
