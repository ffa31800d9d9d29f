package agent

import (
	"context"
	"time"

	"assent.dev/assent/acm/internal/agent"
	"assent.dev/assent/acm/internal/system/redis/client"
)

const (
	// callTimeout bounds every call to a server or Sentinel.
	callTimeout = time.Second
	// lookEvery is the time between two looks at the servers during a failover.
	lookEvery = 20 * time.Millisecond
)

// Options are what both agents need. All fields but Secrets are required.
type Options struct {
	agent.Loop
	// Pod is the pod's name. Server is the address of its Redis server.
	Pod, Server string
	Secrets     client.Secrets
}

// ask puts a question to a server or Sentinel, within callTimeout.
func ask[T any](ctx context.Context, c *client.Client, question func(context.Context, *client.Client) (*T, error)) (*T, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return question(ctx, c)
}
