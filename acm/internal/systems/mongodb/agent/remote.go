package agent

import (
	"context"

	"assent.dev/assent/acm/internal/systems/common/agent"
	"assent.dev/assent/acm/internal/systems/mongodb/client"
)

// Act does from the ACM what the needs ask for. The user needs the role clusterManager.
func Act(ctx context.Context, r agent.Remote, o Options) error {
	m := &member{Options: o, servers: client.NewServers(o.Secrets, o.Namespace)}
	defer m.servers.Close()
	if r.Need.Action != agent.RemoveMember || r.Undo {
		return r.RunAction(ctx, o.Sidecar, agent.Actions{agent.TransferLeader: m.stepDown})
	}
	// The pod may be down, and the application may have several replica sets. So the primary is the one that lists the member.
	host, v := r.Parameter("host"), view{}
	for _, address := range o.Peers {
		status, err := m.status(ctx, address)
		if err == nil && status.State == client.Primary && status.Sees(host).Host != "" && (v.status == nil || status.Term > v.status.Term) {
			v.primary, v.status = address, status
		}
	}
	_, err := m.removeAt(ctx, v, host)
	return err
}
