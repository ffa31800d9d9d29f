package galera

import (
	"maps"
	"slices"
	"strings"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/galera/client"
	mysql "assent.dev/assent/acm/internal/systems/mysql/client"
)

// The conditions of a member, from Galera's documentation on node states, state transfers, inconsistency voting and resetting the quorum.
//
// None says that the member serves nobody, because a restart is no cure. A restarted member no longer reports its position over SQL, and
// a start script may bootstrap a cluster on a member that is behind.
var (
	joining    = facts.Condition{Name: "joining", Message: "is joining, and receives a state transfer", Ends: facts.EndsByItself}
	catchingUp = facts.Condition{Name: "catching_up", Message: "has joined, and applies the write sets in its queue", Ends: facts.EndsByItself}
	donating   = facts.Condition{Name: "donor", Message: "is the donor of a state transfer", Ends: facts.EndsByItself}

	desynced = facts.Condition{
		Name: "desynced", Message: "is desynced by wsrep_desync", Ends: facts.EndsWithCommand,
		Repair: "turn wsrep_desync off, unless a backup still runs; see " + variables + "#wsrep_desync",
	}
	rejectsQueries = facts.Condition{
		Name: "rejects_queries", Message: "rejects all queries by wsrep_reject_queries", Ends: facts.EndsWithCommand,
		Repair: "let it accept queries, unless its maintenance still runs; see " + variables + "#wsrep_reject_queries",
	}
	// A member never reconnects from this state. It gets a state transfer when it starts.
	disconnected = facts.Condition{
		Name: "disconnected", Message: "has left its cluster", Ends: facts.EndsWithRestart, Repair: "restart it",
		CopyCounts: new(false), VoteCounts: new(false),
	}
	cutOff = facts.Condition{
		Name: "cut_off", Message: "cannot reach the primary component", Ends: facts.EndsWithCommand,
		Repair:     "let it reach the other members at their group port, and restart it if it does not join then",
		CopyCounts: new(false), VoteCounts: new(false),
	}
	nonPrimary = facts.Condition{
		Name: "non_primary", Message: "is in no primary component, and refuses queries", Ends: facts.EndsWithCommand,
		Repair:     "reconnect the members, or reset the quorum once you know that no primary component runs; see " + resettingQuorum,
		VoteCounts: new(false),
	}
	// A member with another history gets a full copy when it joins, which replaces its rows.
	ownCluster = facts.Condition{
		Name: "own_cluster", Message: "is in another cluster than the most advanced member", Ends: facts.EndsWithCommand,
		Repair: "save the rows that only it has, and restart it with settings that make it join the others",
	}
	noHistory = facts.Condition{
		Name: "no_history", Message: "is in a cluster that has formed without knowing any position, and may lack rows", Ends: facts.EndsWithCommand,
		Repair:     "stop all members, set pc.recovery=FALSE, and bootstrap the most advanced one; see " + resettingQuorum,
		VoteCounts: new(false),
	}
)

const (
	resettingQuorum = "https://mariadb.com/docs/galera-cluster/high-availability/resetting-the-quorum-cluster-bootstrap"
	variables       = "https://mariadb.com/docs/galera-cluster/reference/galera-cluster-system-variables"
)

// component is what the pods with data report about the primary component.
type component struct {
	// serves is true if a pod serves in a primary component.
	serves bool
	// hasSilentMember is true if that component counts more members than there are pods that report being in it.
	hasSilentMember bool
	// hasJoiner is true if a pod tries to join.
	hasJoiner bool
	// history is the state UUID of the serving member that has committed most.
	history string
}

// componentOf combines the answers of the pods with data.
func componentOf(answers map[string]ask.Answer[member]) (c component) {
	c.history = longestHistory(answers)
	var reporting, counted float64
	for _, m := range ask.Values(answers) {
		c.serves = c.serves || isServing(m.status)
		c.hasJoiner = c.hasJoiner || m.joining || receivesState(m.status)
		size := ask.Number(m.status["wsrep_cluster_size"])
		if m.status["wsrep_cluster_status"] == primary && size != nil {
			reporting++
			counted = max(counted, *size-float64(arbitratorsIn(m.status)))
		}
	}
	c.hasSilentMember = counted > reporting
	return c
}

// longestHistory returns the state UUID of the serving member that has committed most, or "". Of equal ones, the first pod counts.
func longestHistory(answers map[string]ask.Answer[member]) (uuid string) {
	maxCommitted := -1.0
	for _, pod := range slices.Sorted(maps.Keys(answers)) {
		m := answers[pod].Value
		if m == nil || !isServing(m.status) {
			continue
		}
		if committed := ask.Number(m.status["wsrep_last_committed"]); committed != nil && *committed > maxCommitted {
			maxCommitted = *committed
			uuid = m.status["wsrep_cluster_state_uuid"]
		}
	}
	return uuid
}

// receivesState reports whether a server that takes clients is in the state JOINER. MariaDB calls its component non-Primary meanwhile
// (Wsrep_server_service::log_state_change).
func receivesState(status map[string]string) bool {
	state := status["wsrep_local_state_comment"]
	return (strings.HasPrefix(state, "Joining") || state == "Joiner") && !transferHasFailed(status)
}

// transferHasFailed reports whether a state transfer, or its request, has failed. Such a state begins with "Joining" too (Galera, replicator_smm_stats.cpp).
func transferHasFailed(status map[string]string) bool {
	return strings.HasSuffix(status["wsrep_local_state_comment"], " failed")
}

// conditionOf returns the most important condition of a pod's member, or nil.
func (c component) conditionOf(a ask.Answer[member]) *facts.Condition {
	switch {
	case a.Value == nil:
		return mysql.ConditionOfFailure(a.Failure)
	case a.Value.joining && c.hasSilentMember: // a server that finds no cluster also opens its group port, and waiting does not help it
		return joining.With("")
	case a.Value.status["wsrep_local_state_comment"] == "": // no server runs, or one without Galera
		return nil
	case receivesState(a.Value.status):
		return joining.With("")
	case a.Value.status["wsrep_cluster_status"] == primary && a.Value.status["wsrep_connected"] == on:
		return c.conditionInside(a.Value.status)
	case !c.serves:
		return nonPrimary.With("")
	case a.Value.status["wsrep_connected"] == on && !transferHasFailed(a.Value.status):
		return cutOff.With("")
	}
	return disconnected.With("its state is " + a.Value.status["wsrep_local_state_comment"])
}

// conditionInside returns the condition of a member of a primary component, or nil. A lock that somebody holds also desyncs a member, so
// a donor is named only while a pod joins.
func (c component) conditionInside(status map[string]string) *facts.Condition {
	state := status["wsrep_local_state_comment"]
	switch {
	case status["wsrep_cluster_state_uuid"] == client.NoHistory:
		return noHistory.With("")
	case isServing(status) && c.history != "" && status["wsrep_cluster_state_uuid"] != c.history:
		return ownCluster.With("")
	case rejectsClients(status):
		return mysql.WithSQL(rejectsQueries, status["server_uuid"], "SET GLOBAL wsrep_reject_queries = NONE").With("")
	case status["wsrep_desync"] == on:
		return mysql.WithSQL(desynced, status["server_uuid"], "SET GLOBAL wsrep_desync = OFF").With("")
	case state == "Joined":
		return catchingUp.With("")
	case strings.HasPrefix(state, "Donor") && c.hasJoiner:
		return donating.With("")
	}
	return nil
}
