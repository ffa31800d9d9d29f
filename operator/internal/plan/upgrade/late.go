package upgrade

import (
	"fmt"
	"time"
)

// lateEffectWithin is how long after its command a node's reboot or deletion may still be that command's doing.
const lateEffectWithin = 15 * time.Minute

// LateEffectWatch notes a node that counts as back only because its command has ended.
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

// failOnLateEffects stops a run whose command seems to end before its effect. Each further node would go down with pods on it.
func (p *planner) failOnLateEffects() {
	for _, m := range p.members {
		if m.Skipped || p.in.Now.Sub(m.Watch.Since) > lateEffectWithin {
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
