package agent

import (
	"context"
	"time"

	"assent.dev/assent/acm/internal/systems/common/agent"
	"assent.dev/assent/acm/internal/systems/redis/client"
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

	// servers are the addresses of all pods' servers. A sidecar has none, and dials what the members announce. The ACM does not:
	// that may be a Service, or by now another pod.
	servers []string
	// application names the master where Sentinels watch several, as for the collector.
	application string
}

// locate gives the address of each member by its ID. It is nil in a sidecar.
func (o Options) locate(ctx context.Context, idAt func(context.Context, string) (string, error)) map[string]string {
	if o.servers == nil {
		return nil
	}
	found := map[string]string{}
	for _, address := range o.servers {
		if id, err := idAt(ctx, address); err == nil && id != "" {
			found[id] = address
		}
	}
	return found
}

// ask puts a question to a server or Sentinel, within callTimeout.
func ask[T any](ctx context.Context, c *client.Client, question func(context.Context, *client.Client) (*T, error)) (*T, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return question(ctx, c)
}
