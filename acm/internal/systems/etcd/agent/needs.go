package agent

import "assent.dev/assent/acm/internal/systems/common/agent"

// Actions that this agent knows.
const (
	addMember      = "member.add"
	removeMember   = agent.RemoveMember
	transferLeader = agent.TransferLeader
)

// need is what the operator tells, with the parameters that a member has.
type need = agent.Need[parameters]

type parameters struct {
	Name    string `json:"name"`
	PeerURL string `json:"peer_url"`
	// ID of the member in hexadecimal; empty when the name tells enough.
	ID string `json:"id"`
}
