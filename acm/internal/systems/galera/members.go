package galera

import (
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

// facts makes the normal form of the answers. Arbitrators are the pods that run garbd.
func (p *past) facts(answers map[string]ask.Answer[member], arbitrators map[string]bool, now float64) *facts.Facts {
	f := &facts.Facts{Replace: true, Members: arbitratorRows(answers, arbitrators)}
	withData := map[string]ask.Answer[member]{}
	for pod, a := range answers {
		if !arbitrators[pod] {
			withData[pod], f.Members[pod] = a, row(a)
		}
	}
	maps.Copy(f.Members, p.missing(withData, now))
	said := raw(withData)
	said["synced_since"] = p.syncedSince(withData, now)
	f.Raw = said
	return f
}

// row is the member of one pod.
func row(a ask.Answer[member]) *facts.Member {
	m := &facts.Member{Voter: new(true), Unknown: map[string]string{}}
	switch {
	case a.Value == nil:
		a.Unanswered(m, "lag")
	case a.Value.waits != nil:
		m.Healthy, m.CaughtUp = new(false), new(false)
		m.SetUnknown("the member does not run; its agent waits", "lag")
	case a.Value.joins:
		m.CaughtUp = new(false)
		m.SetUnknown("the server runs and takes no clients yet: it joins; if it is garbd, its pod needs the annotation "+arbitratorAnnotation+`: "true"`, "healthy", "lag")
	default:
		describe(m, a.Value.status)
	}
	return m
}

// describe tells of a member that takes clients.
func describe(m *facts.Member, status map[string]string) {
	if status["wsrep_cluster_status"] == "" {
		m.SetUnknown("the server says nothing of Galera; is wsrep_on set?", "healthy", "caught_up", "lag")
		return
	}
	serves := serving(status)
	m.Healthy, m.CaughtUp = &serves, new(serves && status["wsrep_local_state_comment"] == synced && !refuses(status))
	m.Lag, m.Connections = ask.Number(status["wsrep_local_recv_queue"]), ask.Number(status["Threads_connected"])
	if m.Lag == nil {
		m.SetUnknown("the server does not tell wsrep_local_recv_queue", "lag")
	}
}

// serving says whether the member is ready in a primary component that has a history. Members that formed a cluster
// without knowing their positions look ready, too, but their history has no UUID.
func serving(status map[string]string) bool {
	return status["wsrep_cluster_status"] == primary && status["wsrep_ready"] == on && status["wsrep_connected"] == on &&
		status["wsrep_cluster_state_uuid"] != client.NoHistory
}

// refuses: a person lets the member refuse its clients. It votes and has all rows, and the others have to serve for it.
func refuses(status map[string]string) bool {
	setting := status["wsrep_reject_queries"]
	return setting != "" && setting != "NONE"
}

// raw is what the members said, for a bundle's own rules.
func raw(answers map[string]ask.Answer[member]) map[string]any {
	members, positions, lastErrors := map[string]any{}, map[string]any{}, map[string]any{}
	inPrimary, untold, largest, told := []any{}, []any{}, 0.0, false
	for _, pod := range slices.Sorted(maps.Keys(answers)) {
		says := answers[pod].Value
		told = told || says != nil
		if says == nil || says.waits == nil || says.waits.Position == nil {
			untold = append(untold, pod)
		}
		switch {
		case says == nil:
		case says.status != nil:
			members[pod] = summary(says.status)
			if size := ask.Number(says.status["wsrep_cluster_size"]); says.status["wsrep_cluster_status"] == primary && size != nil {
				inPrimary, largest = append(inPrimary, pod), max(largest, *size-float64(arbitratorsIn(says.status)))
			}
		case says.waits != nil && says.waits.Position != nil:
			positions[pod] = position(*says.waits.Position)
		case says.waits != nil:
			lastErrors[pod] = says.waits.LastError
		}
	}
	found := map[string]any{"members": members, "positions": positions, "untold": untold, "troubles": lastErrors}
	if told {
		// Members of one component count each other. If more pods are primary than any member counts, there are several
		// components.
		found["primary"], found["split"] = inPrimary, float64(len(inPrimary)) > largest || apart(answers)
	}
	return found
}

// apart says whether primary members have different histories, or list no member in common. Their sizes do not show
// that where members without a pod fill the components up.
func apart(answers map[string]ask.Answer[member]) bool {
	histories, listedBy, listing := map[string]bool{}, map[string]int{}, 0
	for _, m := range ask.Values(answers) {
		if !serving(m.status) {
			continue
		}
		histories[m.status["wsrep_cluster_state_uuid"]] = true
		addresses := strings.FieldsFunc(m.status["wsrep_incoming_addresses"], func(r rune) bool { return r == ',' })
		slices.Sort(addresses)
		for _, address := range slices.Compact(addresses) {
			listedBy[address]++
		}
		listing += min(1, len(addresses))
	}
	return len(histories) > 1 || listing > 0 && slices.Max(slices.Collect(maps.Values(listedBy))) < listing
}

// summary are some of the status variables, as the member says them.
func summary(status map[string]string) map[string]any {
	said := map[string]any{}
	for name, variable := range map[string]string{
		"state": "wsrep_local_state_comment", "status": "wsrep_cluster_status", "ready": "wsrep_ready", "uuid": "wsrep_cluster_state_uuid",
	} {
		if status[variable] != "" {
			said[name] = status[variable]
		}
	}
	for name, variable := range map[string]string{
		"size": "wsrep_cluster_size", "committed": "wsrep_last_committed", "weight": ownWeight, "cluster_weight": "wsrep_cluster_weight",
	} {
		if n := ask.Number(status[variable]); n != nil {
			said[name] = *n
		}
	}
	if refuses(status) {
		said["refuses"] = true
	}
	return said
}

// position tells how far a member's data is. Text has all digits.
func position(p client.Position) map[string]any {
	if p.Empty() {
		return map[string]any{"empty": true}
	}
	return map[string]any{"empty": false, "uuid": p.UUID, "seqno": float64(p.Seqno), "text": p.String()}
}
