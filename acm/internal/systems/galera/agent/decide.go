package agent

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"assent.dev/assent/acm/internal/systems/galera/client"
)

// First is the value of the bootstrap annotation for a cluster without data.
const First = "new"

// peer is another member as seen from here.
type peer struct {
	// runs is true if its server takes clients, and off if it certainly does not run. If both are false, it starts or is unknown.
	runs, off bool
	// joins is true if its server listens on the group port, and takes no clients yet.
	joins bool
	// pod and position come from its agent's report. They are empty without one.
	pod      string
	position *client.Position
}

// verb is what to do next.
type verb string

const (
	// join the members that run.
	join verb = "join"
	// begin a cluster.
	begin verb = "begin"
	// askToBegin asks for a new Pod with the bootstrap annotation. The most advanced member asks; in a tie, the first
	// by name.
	askToBegin verb = "ask"
	// wait for another member.
	wait verb = "wait"
)

// decideStart returns what to do next, and why. A member whose position could not be recovered can only join. bootstrap is the
// annotation's value. peers are by address.
func decideStart(me client.Report, bootstrap string, peers map[string]peer) (verb, string) {
	own := me.Position
	var unsure, ahead []string
	for _, address := range slices.Sorted(maps.Keys(peers)) {
		p := peers[address]
		switch {
		case p.runs:
			return join, "a member runs at " + address
		case !p.off:
			unsure = append(unsure, address)
		case p.goesBefore(me):
			ahead = append(ahead, address+" at "+p.position.String())
		}
	}
	switch {
	case own == nil:
		return wait, "no member runs, and the position of this member's data could not be recovered"
	case len(ahead) > 0:
		return wait, "no member runs, and others go before this one: " + strings.Join(ahead, ", ")
	case bootstrap != bootstrapFor(*own):
		return askToBegin, fmt.Sprintf("no member runs; waiting for approval to begin the cluster at %s", own)
	case len(unsure) > 0:
		return wait, "cannot determine whether a member runs at " + strings.Join(unsure, ", ")
	}
	return begin, "the policy has approved the bootstrap, and no member runs"
}

// goesBefore reports whether the peer should begin the cluster in place of this member: its data is ahead, or equal and its pod's
// name sorts first. It returns false if either position is unknown.
func (p peer) goesBefore(me client.Report) bool {
	if me.Position == nil || p.position == nil {
		return false
	}
	if isAheadOf(*p.position, *me.Position) {
		return true
	}
	return !isAheadOf(*me.Position, *p.position) && p.pod < me.Pod
}

// bootstrapFor returns the annotation's value that lets a member with this position begin.
func bootstrapFor(p client.Position) string {
	if p.Empty() {
		return First
	}
	return p.String()
}

// isAheadOf reports whether position a has more data than b.
func isAheadOf(a, b client.Position) bool {
	if a.Empty() || b.Empty() {
		return !a.Empty() && b.Empty()
	}
	return a.Seqno > b.Seqno
}
