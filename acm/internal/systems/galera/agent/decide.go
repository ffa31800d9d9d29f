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
	// runs: its server takes clients. off: it does not run for sure. Neither: it starts, or it cannot be told.
	runs, off bool
	// joins: its server listens for the group, and takes no clients yet.
	joins bool
	// pod and position as its agent tells; nil when it does not.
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

// decide says what to do and why. A member whose position could not be recovered can only join. bootstrap is the
// annotation's value. peers are by address.
func decide(me client.Report, bootstrap string, peers map[string]peer) (verb, string) {
	own := me.Position
	var unsure, ahead []string
	for _, address := range slices.Sorted(maps.Keys(peers)) {
		switch p := peers[address]; {
		case p.runs:
			return join, "a member runs at " + address
		case !p.off:
			unsure = append(unsure, address)
		case own != nil && p.position != nil && (further(*p.position, *own) || !further(*own, *p.position) && p.pod < me.Pod):
			ahead = append(ahead, address+" at "+p.position.String())
		}
	}
	switch {
	case own == nil:
		return wait, "no member runs, and it is not known how far this one's data is"
	case len(ahead) > 0:
		return wait, "no member runs, and others go before this one: " + strings.Join(ahead, ", ")
	case bootstrap != bootstrapFor(*own):
		return askToBegin, fmt.Sprintf("no member runs; it waits for the order to begin the cluster at %s", own)
	case len(unsure) > 0:
		return wait, "it cannot be told whether a member runs at " + strings.Join(unsure, ", ")
	}
	return begin, "it was ordered, and no member runs"
}

// bootstrapFor returns the annotation's value that lets a member with this position begin.
func bootstrapFor(p client.Position) string {
	if p.Empty() {
		return First
	}
	return p.String()
}

// further says whether a has more than b.
func further(a, b client.Position) bool {
	if a.Empty() || b.Empty() {
		return !a.Empty() && b.Empty()
	}
	return a.Seqno > b.Seqno
}
