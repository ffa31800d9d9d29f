package agent

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"time"

	"assent.dev/assent/acm/internal/agent"
	"assent.dev/assent/acm/internal/system/redis/client"
)

const (
	// clientsWait is for how long clients are held at most should the agent die meanwhile. It is renewed while a
	// failover runs.
	clientsWait = 10 * time.Second
	// catchUpWithin is how long replicas may take to receive the last writes while clients are held.
	catchUpWithin = 2 * time.Second
	// handOverWithin bounds a failover; Sentinels give one up earlier.
	handOverWithin = time.Minute
)

// handover moves the master from the pod's own server to a failover candidate.
type handover struct {
	o             Options
	own, sentinel *client.Client
	master        *client.Server
	// name that the Sentinels have for the master.
	name string
	// candidates are clients of the replicas that may take over, by address.
	candidates map[string]*client.Client
}

// handOver lets a replica take over from this pod's server and returns its address. No write is lost that was
// acknowledged. The error is an agent.Waiting when there is nothing to do, or not now.
func handOver(ctx context.Context, o Options, sentinels []string) (string, error) {
	// What has begun must end, or two servers would take writes.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), handOverWithin)
	defer cancel()
	h := &handover{o: o, own: o.Secrets.Server(o.Server), candidates: map[string]*client.Client{}}
	defer h.close()
	if err := h.prepare(ctx, sentinels); err != nil {
		return "", err
	}
	if err := h.holdClients(ctx); err != nil {
		return "", err
	}
	defer h.own.ClientUnpause(ctx) // should it fail, they are let go later
	if err := h.caughtUp(ctx); err != nil {
		return "", err
	}
	if err := h.sentinel.Do(ctx, "SENTINEL", "FAILOVER", h.name).Err(); err != nil {
		return "", fmt.Errorf("asking for a failover: %w", err)
	}
	next, err := h.replaced(ctx)
	if err != nil {
		return "", err
	}
	return next, h.follow(ctx, next)
}

func (h *handover) close() {
	for _, c := range slices.AppendSeq([]*client.Client{h.own, h.sentinel}, maps.Values(h.candidates)) {
		if c != nil {
			_ = c.Close() // nothing to be done about a connection that does not close
		}
	}
}

// prepare sees that this server is the master for everybody and finds who may take over.
func (h *handover) prepare(ctx context.Context, sentinels []string) error {
	var err error
	if h.master, err = ask(ctx, h.own, client.AskServer); err != nil {
		return fmt.Errorf("asking the pod's server: %w", err)
	}
	if !h.master.Master {
		return agent.Waiting(h.o.Pod + " is no master")
	}
	sentinel, seen, err := watch(ctx, h.o.Secrets, sentinels)
	if err != nil {
		return err
	}
	if !seen.Calm() || !h.master.Is(seen.Address, h.o.Pod) {
		return agent.Waiting("the Sentinels see another master, or something wrong with this one")
	}
	h.name, h.sentinel = seen.Name, h.o.Secrets.Sentinel(sentinel)
	// Other Sentinels may have taken seconds to answer, and a replica may have come back since.
	if seen, err = client.AskSentinel(ctx, h.sentinel, h.name); err != nil {
		return fmt.Errorf("listing the replicas: %w", err)
	}
	for _, address := range seen.Candidates {
		h.candidates[address] = h.o.Secrets.Server(address)
	}
	if len(h.candidates) == 0 {
		return agent.Waiting("no replica could take over")
	}
	// Clients are not paused for a replica that is far behind.
	return h.inSync(ctx, client.MaxLag)
}

// inSync returns an agent.Waiting if any candidate lags by more than so many bytes. A Sentinel may choose any
// candidate, because its data is up to ten seconds old.
func (h *handover) inSync(ctx context.Context, bytes int64) error {
	for address, c := range h.candidates {
		candidate, err := ask(ctx, c, client.AskServer)
		if err != nil {
			return agent.Waiting(address + " does not answer and might be chosen")
		}
		if lag, follows := candidate.Lag(h.master); !follows || lag > bytes {
			return agent.Waiting(address + " is not in sync and might be chosen")
		}
	}
	return nil
}

// holdClients lets everybody who writes wait, from now on for clientsWait.
func (h *handover) holdClients(ctx context.Context) error {
	if err := h.own.Do(ctx, "CLIENT", "PAUSE", clientsWait.Milliseconds(), "WRITE").Err(); err != nil {
		return fmt.Errorf("holding the clients: %w", err)
	}
	return nil
}

// caughtUp waits until every candidate has all writes.
func (h *handover) caughtUp(ctx context.Context) error {
	var err error
	if h.master, err = ask(ctx, h.own, client.AskServer); err != nil {
		return fmt.Errorf("asking the pod's server: %w", err)
	}
	for began := h.o.Clock.Now(); ; agent.Sleep(ctx, h.o.Clock, lookEvery) {
		if err = h.inSync(ctx, 0); err == nil || h.o.Clock.Since(began) > catchUpWithin {
			return err
		}
	}
}

// replaced waits for a new master. Clients are held as long as there may be one.
func (h *handover) replaced(ctx context.Context) (string, error) {
	for held := h.o.Clock.Now(); ctx.Err() == nil; agent.Sleep(ctx, h.o.Clock, lookEvery) {
		for address, c := range h.candidates {
			if candidate, err := ask(ctx, c, client.AskServer); err == nil && candidate.Master {
				return address, nil
			}
		}
		if seen, err := client.AskSentinel(ctx, h.sentinel, h.name); err == nil && seen.Calm() && h.master.Is(seen.Address, h.o.Pod) {
			return "", errors.New("the Sentinel has given the failover up")
		}
		if h.o.Clock.Since(held) > clientsWait/2 {
			if err := h.holdClients(ctx); err != nil {
				return "", err
			}
			held = h.o.Clock.Now()
		}
	}
	return "", fmt.Errorf("waiting for a new master: %w", ctx.Err())
}

// follow makes this server a replica of the next master at once; the Sentinels would take ten seconds. Its clients have
// to ask anew who is master.
func (h *handover) follow(ctx context.Context, next string) error {
	host, port, err := net.SplitHostPort(next)
	if err != nil {
		return fmt.Errorf("reading the new master's address: %w", err)
	}
	if err := h.own.Do(ctx, "REPLICAOF", host, port).Err(); err != nil {
		return fmt.Errorf("following %s: %w", next, err)
	}
	if err := h.own.ConfigRewrite(ctx).Err(); err != nil {
		h.o.Log.Warn("the server will not remember whom it follows when its container restarts", "error", err.Error())
	}
	return h.own.Do(ctx, "CLIENT", "KILL", "TYPE", "normal").Err()
}
