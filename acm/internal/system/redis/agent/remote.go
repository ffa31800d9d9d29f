package agent

import (
	"context"

	"assent.dev/assent/acm/internal/agent"
	"assent.dev/assent/acm/internal/system/redis/client"
)

func optionsOf(s agent.Sidecar) Options {
	return Options{Loop: s.Loop, Pod: s.Pod, Server: s.Server, Secrets: client.Secrets{Folder: s.Secrets, Namespace: s.Namespace}}
}

// ActWithSentinels moves the master from the ACM.
func ActWithSentinels(ctx context.Context, r agent.Remote, s agent.Sidecar, sentinels []string) error {
	transfer := func(ctx context.Context) (string, error) { return handOver(ctx, optionsOf(s), sentinels) }
	return r.Do(ctx, s, agent.Actions{agent.TransferLeader: transfer})
}

// ActInCluster does from the ACM what the needs ask for. Joining stays with the agent, or with the chart's own script.
func ActInCluster(ctx context.Context, r agent.Remote, s agent.Sidecar) error {
	a := &clusterAgent{o: ClusterOptions{Options: optionsOf(s)}}
	return r.Do(ctx, s, agent.Actions{agent.TransferLeader: a.handOver, agent.RemoveMember: a.leave})
}
