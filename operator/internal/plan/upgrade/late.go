package upgrade

import (
	"fmt"
	"time"
)

// lateEffectWithin is how long after its command a node's reboot or deletion may still be that command's doing.
const lateEffectWithin = 15 * time.Minute

// LateEffectWatch records a node that counts as back only because its command has ended, without a reboot or a deletion.
// The zero value means that the node is not watched.
type LateEffectWatch struct {
	Since time.Time `json:"since"`
	// BootID is the node's boot ID when the watch began.
	BootID string `json:"bootID,omitempty"`
}

// watchForLateEffect starts the watch for a node that is back, unless the node has rebooted since its command began.
func (p *planner) watchForLateEffect(m *member) {
	hasRebooted := m.node.Status.NodeInfo.BootID != m.BootID
	if !hasRebooted {
		m.Watch = LateEffectWatch{Since: p.in.Now, BootID: m.BootID}
	}
}

// failOnLateEffects fails the run if a watched node has rebooted or was deleted, and the flag for that effect is not set. The command
// then seems to end before its effect, so each further node would go down with pods on it. It also ends the watches that are over.
func (p *planner) failOnLateEffects() {
	for _, m := range p.members {
		isWatched := p.in.Now.Sub(m.Watch.Since) <= lateEffectWithin // false for the zero Watch
		if m.Skipped || !isWatched {
			m.Watch = LateEffectWatch{}
			continue
		}
		var effect, flag string
		var hasFlag bool
		switch {
		case m.node == nil || m.node.DeletionTimestamp != nil:
			effect = "was deleted"
			flag = "--replaces"
			hasFlag = p.State.Replaces
		case m.node.Status.NodeInfo.BootID != m.Watch.BootID:
			effect = "has rebooted"
			flag = "--reboots"
			hasFlag = p.State.Reboots
		default:
			continue
		}
		m.Watch = LateEffectWatch{}
		if !hasFlag {
			p.failRun(m, fmt.Sprintf("%s %s after its command had ended; if the command does that, resume with %s, and otherwise as before", m.Name, effect, flag))
		}
	}
}
