package agent

import (
	"context"

	"assent.dev/assent/acm/internal/systems/common/agent"
	"assent.dev/assent/acm/internal/systems/redis/client"
)

func optionsOf(r agent.Remote, s agent.Sidecar, servers []string) Options {
	return Options{
		Loop: s.Loop, Pod: s.Pod, Server: s.Server, Secrets: client.Secrets{Folder: s.Secrets, Namespace: s.Namespace},
		servers: servers, application: r.Application.Name,
	}
}

// ActWithSentinels moves the master from the ACM.
func ActWithSentinels(ctx context.Context, r agent.Remote, s agent.Sidecar, servers, sentinels []string) error {
	transfer := func(ctx context.Context) (string, error) { return handOver(ctx, optionsOf(r, s, servers), sentinels) }
	return r.RunAction(ctx, s, agent.Actions{agent.TransferLeader: transfer})
}

// ActInCluster moves a master or removes a node, from the ACM. Joining is left to the agent, or to the chart's own script.
func ActInCluster(ctx context.Context, r agent.Remote, s agent.Sidecar, servers []string) error {
	a := &clusterAgent{o: ClusterOptions{Options: optionsOf(r, s, servers)}}
	return r.RunAction(ctx, s, agent.Actions{agent.TransferLeader: a.handOver, agent.RemoveMember: a.leaveCluster})
}
