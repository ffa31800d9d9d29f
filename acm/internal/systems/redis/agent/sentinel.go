package agent

import (
	"context"
	"errors"
	"fmt"

	"assent.dev/assent/acm/internal/systems/common/agent"
	"assent.dev/assent/acm/internal/systems/redis/client"
)

// RunWithSentinels moves the master away from the pod when a need asks for it, until ctx ends. It takes the addresses
// of some Sentinels.
func RunWithSentinels(ctx context.Context, o Options, sentinels []string) {
	transfer := func(ctx context.Context) (string, error) { return handOver(ctx, o, sentinels) }
	agent.Run(ctx, o.Loop, agent.Actions{agent.TransferLeader: transfer}.For(o.Pod), nil)
}

// newestSentinelView asks each Sentinel, and returns the address and the view of the one with the highest epoch.
// It fails if none names a master.
func newestSentinelView(ctx context.Context, secrets client.Secrets, name string, sentinels []string) (sentinel string, best *client.Watch, err error) {
	failures := []error{errors.New("no Sentinel reports a master")}
	for _, address := range sentinels {
		c := secrets.Sentinel(address)
		seen, err := queryWithTimeout(ctx, c, func(ctx context.Context, c *client.Client) (*client.Watch, error) {
			return client.AskSentinel(ctx, c, name)
		})
		_ = c.Close() // it was only asked
		switch {
		case err != nil:
			failures = append(failures, fmt.Errorf("%s: %w", address, err))
		case seen.Name == "":
			failures = append(failures, fmt.Errorf("%s: it watches no master", address))
		case best == nil || seen.Epoch > best.Epoch:
			sentinel, best = address, seen
		}
	}
	if best == nil {
		return "", nil, errors.Join(failures...)
	}
	return sentinel, best, nil
}
