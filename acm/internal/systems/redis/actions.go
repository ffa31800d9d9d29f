package redis

import (
	"context"

	"assent.dev/assent/acm/internal/systems/common/agent"
	own "assent.dev/assent/acm/internal/systems/redis/agent"
)

// Act lets the Sentinels promote a replica, without an agent.
func Act(ctx context.Context, r agent.Remote) error {
	port := r.Port(defaultPort)
	return own.ActWithSentinels(ctx, r, r.SubjectSidecar(portAnnotation, port), r.Addresses(portAnnotation, port), r.Addresses(sentinelAnnotation, defaultSentinelPort))
}

// ClusterAct lets a replica take over from a master and takes a node out of its cluster, without an agent.
func ClusterAct(ctx context.Context, r agent.Remote) error {
	port := r.Port(defaultPort)
	return own.ActInCluster(ctx, r, r.SubjectSidecar(portAnnotation, port), r.Addresses(portAnnotation, port))
}
