package agent

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"assent.dev/assent/acm/internal/systems/mysql/client"
)

// peer is another server as seen from here.
type peer struct {
	// state is nil when it does not answer.
	state *client.State
	// off is true if it refuses connections, so it is in no group.
	off bool
}

// verb is what to do next.
type verb string

const (
	join       verb = "join"
	begin      verb = "begin"
	askToBegin verb = "ask"
	wait       verb = "wait"
)

// decideStart returns what a server outside the group does next, and why: see the package comment. peers are by address.
func decideStart(own *client.State, bootstrap string, peers map[string]peer) (verb, string) {
	var minority, ahead, mayBeInGroup, unanswered []string
	for _, address := range slices.Sorted(maps.Keys(peers)) {
		p := peers[address]
		switch {
		case p.off:
			unanswered = append(unanswered, address)
		case p.state == nil:
			mayBeInGroup = append(mayBeInGroup, address)
			unanswered = append(unanswered, address)
		case p.state.HasMajority():
			return join, "a member of the group is at " + address
		case p.state.Own().Votes():
			minority = append(minority, address)
		case p.state.GoesBefore(own):
			ahead = append(ahead, address+" at "+p.state.Position().Name())
		}
	}
	position := own.Position().Name()
	switch {
	case len(minority) > 0:
		return wait, "the group has lost its majority, and these have not left it yet: " + strings.Join(minority, ", ")
	case len(ahead) > 0:
		return wait, "there is no group, and others go before this server: " + strings.Join(ahead, ", ")
	case bootstrap == position && len(mayBeInGroup) > 0:
		return wait, "cannot determine whether there is a group at " + strings.Join(mayBeInGroup, ", ")
	case bootstrap == position:
		return begin, "the policy has approved it, and there is no group"
	case position == client.NoData && len(unanswered) > 0:
		// The first pod of a new set begins without being asked, and may only be slow.
		return wait, "there is no group, this server has no data, and these do not answer: " + strings.Join(unanswered, ", ")
	}
	return askToBegin, fmt.Sprintf("there is no group; it waits for the approval to begin one at %s", position)
}
