package galera

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/galera/client"
)

// States of a member and its component.
const (
	synced  = "Synced"
	primary = "Primary"
	on      = "ON"
)

// buildFacts converts the answers to facts, and updates the history. arbitrators has the pods that run garbd.
func (p *collectorHistory) buildFacts(answers map[string]ask.Answer[member], arbitrators map[string]bool, now float64) *facts.Facts {
	f := &facts.Facts{Replace: true, Members: arbitratorRows(answers, arbitrators)}
	withData := map[string]ask.Answer[member]{}
	for pod, a := range answers {
		if !arbitrators[pod] {
			withData[pod] = a
			f.Members[pod] = buildMember(a)
		}
	}
	component := componentOf(withData)
	for pod, a := range withData {
		f.Members[pod].Condition = component.conditionOf(a)
	}
	maps.Copy(f.Members, p.missingMemberRows(withData, now))
	raw := rawFacts(withData)
	for pod, m := range ask.Values(withData) {
		if raw["split"] == true && isServing(m.status) {
			f.Members[pod].Unshared = "is in one of several primary components"
		}
	}
	raw["synced_since"] = p.syncedSince(withData, now)
	f.Raw = raw
	return f
}

// buildMember returns the member of one pod with data.
func buildMember(a ask.Answer[member]) *facts.Member {
	m := &facts.Member{Voter: new(true), Unknown: map[string]string{}}
	switch {
	case a.Value == nil:
		a.FillUnanswered(m, "lag")
	case a.Value.agentReport != nil:
		m.Healthy = new(false)
		m.CaughtUp = new(false)
		m.SetUnknown("the member does not run; its agent waits", "lag")
	case a.Value.joining:
		m.CaughtUp = new(false)
		m.SetUnknown("the server runs and takes no clients yet: it joins; if it is garbd, its pod needs the annotation "+arbitratorAnnotation+`: "true"`, "healthy", "lag")
	default:
		setStatus(m, a.Value.status)
	}
	return m
}

// setStatus sets the health, lag and connections of a member that takes clients.
func setStatus(m *facts.Member, status map[string]string) {
	if status["wsrep_cluster_status"] == "" {
		m.SetUnknown("the server reports no wsrep_cluster_status; is wsrep_on set?", "healthy", "caught_up", "lag")
		return
	}
	serves := isServing(status)
	m.Healthy = &serves
	if serves { // a cluster that begins without data gets a new state UUID
		m.History = []string{status["wsrep_cluster_state_uuid"]}
		m.Position = int64(*cmp.Or(ask.Number(status["wsrep_last_committed"]), new(0.0)))
	}
	m.CaughtUp = new(serves && status["wsrep_local_state_comment"] == synced && !rejectsClients(status))
	m.Lag = ask.Number(status["wsrep_local_recv_queue"])
	m.Connections = ask.Number(status["Threads_connected"])
	if m.Lag == nil {
		m.SetUnknown("the server does not report wsrep_local_recv_queue", "lag")
	}
}

// isServing reports whether the member is ready in a primary component that has a history. Members that formed a cluster
// without knowing their positions look ready, too, but their history has no UUID.
func isServing(status map[string]string) bool {
	return status["wsrep_cluster_status"] == primary && status["wsrep_ready"] == on && status["wsrep_connected"] == on &&
		status["wsrep_cluster_state_uuid"] != client.NoHistory
}

// rejectsClients reports whether wsrep_reject_queries is set. Such a member votes and has all rows, but the others must serve its clients.
func rejectsClients(status map[string]string) bool {
	setting := status["wsrep_reject_queries"]
	return setting != "" && setting != "NONE"
}

// rawFacts returns the members' status and positions, for a bundle's own rules.
func rawFacts(answers map[string]ask.Answer[member]) map[string]any {
	members := map[string]any{}
	positions := map[string]any{}
	lastErrors := map[string]any{}
	inPrimary := []any{}
	withoutPosition := []any{}
	largestComponent := 0.0
	anyAnswered := false
	for _, pod := range slices.Sorted(maps.Keys(answers)) {
		m := answers[pod].Value
		anyAnswered = anyAnswered || m != nil
		hasPosition := m != nil && m.agentReport != nil && m.agentReport.Position != nil
		if !hasPosition {
			withoutPosition = append(withoutPosition, pod)
		}
		switch {
		case m == nil:
		case m.status != nil:
			members[pod] = rawStatus(m.status)
			size := ask.Number(m.status["wsrep_cluster_size"])
			if m.status["wsrep_cluster_status"] == primary && size != nil {
				inPrimary = append(inPrimary, pod)
				largestComponent = max(largestComponent, *size-float64(arbitratorsIn(m.status)))
			}
		case hasPosition:
			positions[pod] = rawPosition(*m.agentReport.Position)
		case m.agentReport != nil:
			lastErrors[pod] = m.agentReport.LastError
		}
	}
	found := map[string]any{"members": members, "positions": positions, "untold": withoutPosition, "troubles": lastErrors}
	if anyAnswered {
		found["primary"] = inPrimary
		// Members of one component count each other. If more pods are primary than any member counts, there are several
		// components.
		found["split"] = float64(len(inPrimary)) > largestComponent || hasDisjointComponents(answers)
	}
	return found
}

// hasDisjointComponents reports whether the serving members have different histories, or list no member in common. The sizes of the
// components do not show that if members without a pod fill them up.
func hasDisjointComponents(answers map[string]ask.Answer[member]) bool {
	histories := map[string]bool{}
	listedBy := map[string]int{} // how many members list each address
	membersWithList := 0
	for _, m := range ask.Values(answers) {
		if !isServing(m.status) {
			continue
		}
		histories[m.status["wsrep_cluster_state_uuid"]] = true
		addresses := strings.FieldsFunc(m.status["wsrep_incoming_addresses"], func(r rune) bool { return r == ',' })
		slices.Sort(addresses)
		for _, address := range slices.Compact(addresses) {
			listedBy[address]++
		}
		if len(addresses) > 0 {
			membersWithList++
		}
	}
	noCommonAddress := membersWithList > 0 && slices.Max(slices.Collect(maps.Values(listedBy))) < membersWithList
	return len(histories) > 1 || noCommonAddress
}

// rawStatus returns some of a member's status variables, under their names in the raw facts.
func rawStatus(status map[string]string) map[string]any {
	texts := map[string]string{
		"state": "wsrep_local_state_comment", "status": "wsrep_cluster_status", "ready": "wsrep_ready", "uuid": "wsrep_cluster_state_uuid",
	}
	numbers := map[string]string{
		"size": "wsrep_cluster_size", "committed": "wsrep_last_committed", "weight": ownWeight, "cluster_weight": "wsrep_cluster_weight",
	}
	raw := map[string]any{}
	for name, variable := range texts {
		if status[variable] != "" {
			raw[name] = status[variable]
		}
	}
	for name, variable := range numbers {
		if n := ask.Number(status[variable]); n != nil {
			raw[name] = *n
		}
	}
	if rejectsClients(status) {
		raw["refuses"] = true
	}
	return raw
}

// rawPosition returns a position for the raw facts. Its key text has all digits of the seqno, which a float64 may lose.
func rawPosition(p client.Position) map[string]any {
	if p.Empty() {
		return map[string]any{"empty": true}
	}
	return map[string]any{"empty": false, "uuid": p.UUID, "seqno": float64(p.Seqno), "text": p.String()}
}
