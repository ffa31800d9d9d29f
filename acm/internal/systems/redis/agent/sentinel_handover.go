package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"assent.dev/assent/acm/internal/process/await"
	"assent.dev/assent/acm/internal/systems/common/agent"
	"assent.dev/assent/acm/internal/systems/redis/client"
)

const (
	// clientsWait is for how long clients are held at most. No write depends on it: afterwards they are refused instead.
	clientsWait = 5 * time.Second
	// catchUpWithin is how long replicas may take to receive the last writes while clients are held.
	catchUpWithin = 2 * time.Second
	// handOverWithin bounds the wait for a failover. The Sentinels go on alone afterwards.
	handOverWithin = 25 * time.Second
)

// handover moves the master from the pod's own server to a failover candidate. The package comment has its calls.
type handover struct {
	o             Options
	own, sentinel *client.Client
	master        *client.Server
	// name that the Sentinels have for the master.
	name       string
	candidates []candidate
	// pause is for how long clients are held. It also holds a Sentinel's PUBLISH and the PINGs behind that, so a long one would
	// start a failover of a master that takes writes again afterwards.
	pause time.Duration
}

// candidate is a replica that may take over.
type candidate struct {
	// address is the one that Sentinels and servers use. The client may have another.
	address, runID string
	client         *client.Client
}

// state is an error if another process answers by now.
func (c candidate) state(ctx context.Context) (*client.Server, error) {
	s, err := ask(ctx, c.client, client.AskServer)
	if err == nil && s.RunID() != c.runID {
		return nil, errors.New("another server answers")
	}
	return s, err
}

func (c candidate) notInSync() error {
	return agent.Waiting(c.address + " is not in sync or does not answer, and might be chosen")
}

// handOver lets a replica take over from this pod's server and returns its address. No write is lost that was
// acknowledged. The error is an agent.Waiting when there is nothing to do, or not now.
func handOver(ctx context.Context, o Options, sentinels []string) (string, error) {
	h := &handover{o: o, own: o.Secrets.Server(o.Server)}
	defer h.close()
	if err := h.prepare(ctx, sentinels); err != nil {
		return "", err
	}
	// What has begun should end, or nobody takes writes until the Sentinels notice.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), handOverWithin)
	defer cancel()
	defer h.own.ClientUnpause(context.WithoutCancel(ctx)) // should it fail, they are let go later
	if err := h.holdClients(ctx); err != nil {
		return "", err
	}
	if err := h.demote(ctx); err != nil {
		return "", errors.Join(err, h.restore(ctx))
	}
	next, err := h.failOver(ctx)
	if err != nil {
		return "", err
	}
	return next, h.follow(ctx, next)
}

// close ignores errors: nothing is to be done about a connection that does not close.
func (h *handover) close() {
	_ = h.own.Close()
	if h.sentinel != nil {
		_ = h.sentinel.Close()
	}
	for _, c := range h.candidates {
		_ = c.client.Close()
	}
}

// prepare changes nothing. It sees that this server is the master for everybody, who may take over, and that the login may do it all.
func (h *handover) prepare(ctx context.Context, sentinels []string) error {
	var err error
	if h.master, err = ask(ctx, h.own, client.AskServer); err != nil {
		return fmt.Errorf("asking the pod's server: %w", err)
	}
	if !h.master.Master {
		return agent.Waiting(h.o.Pod + " is no master")
	}
	sentinel, seen, err := watch(ctx, h.o.Secrets, cmp.Or(h.o.application, masterName), sentinels)
	if err != nil {
		return err
	}
	if !h.trusted(seen) {
		return agent.Waiting("the Sentinels see another master, or something wrong with this one")
	}
	h.name, h.sentinel, h.pause = seen.Name, h.o.Secrets.Sentinel(sentinel), min(clientsWait, seen.DownAfter/2)
	if err := h.findCandidates(ctx); err != nil {
		return err
	}
	// Clients are not paused for a replica that is far behind.
	if err := h.inSync(ctx, client.MaxLag); err != nil {
		return err
	}
	return cmp.Or(
		client.MayCall(ctx, h.own, "REPLICAOF", "127.0.0.1", "no-port"),
		client.MayCall(ctx, h.own, "CLIENT", "KILL", "TYPE", "no-type"),
		client.MayCall(ctx, h.sentinel, "SENTINEL", "FAILOVER", "no such master"),
	)
}

// trusted says whether a Sentinel names this server as master, and has no failover under way.
func (h *handover) trusted(seen *client.Watch) bool {
	return seen.Calm() && seen.Names(h.master, h.o.Pod)
}

func (h *handover) findCandidates(ctx context.Context) error {
	pods := h.o.locate(ctx, func(ctx context.Context, address string) (string, error) {
		c := h.o.Secrets.Server(address)
		defer c.Close()
		s, err := ask(ctx, c, client.AskServer)
		if err != nil {
			return "", err
		}
		return s.RunID(), nil
	})
	// Others may have taken seconds to answer, and a replica may have come back since.
	seen, err := client.AskSentinel(ctx, h.sentinel, h.name)
	if err != nil {
		return fmt.Errorf("listing the replicas: %w", err)
	}
	for _, address := range seen.Candidates {
		c, at := candidate{address: address, runID: seen.RunIDs[address]}, address
		if pods != nil {
			if at = pods[c.runID]; at == "" {
				return c.notInSync()
			}
		}
		c.client = h.o.Secrets.Server(at)
		h.candidates = append(h.candidates, c)
	}
	if len(h.candidates) == 0 {
		return agent.Waiting("no replica could take over")
	}
	return nil
}

// inSync returns an agent.Waiting if any candidate lags by more than so many bytes. A Sentinel may choose any
// candidate, because its data is up to ten seconds old.
func (h *handover) inSync(ctx context.Context, bytes int64) error {
	for _, c := range h.candidates {
		s, err := c.state(ctx)
		if err != nil || s.Master {
			return c.notInSync()
		}
		if lag, follows := s.Lag(h.master); !follows || lag > bytes {
			return c.notInSync()
		}
	}
	return nil
}

// holdClients lets everybody who writes wait, and then waits until every candidate has all writes.
func (h *handover) holdClients(ctx context.Context) error {
	if err := h.own.Do(ctx, "CLIENT", "PAUSE", h.pause.Milliseconds(), "WRITE").Err(); err != nil {
		return fmt.Errorf("holding the clients: %w", err)
	}
	held, err := ask(ctx, h.own, client.AskServer)
	if err != nil {
		return fmt.Errorf("asking the pod's server: %w", err)
	}
	if !held.Master {
		return agent.Waiting(h.o.Pod + " is no master")
	}
	h.master = held
	for began := h.o.Clock.Now(); ; await.Sleep(ctx, h.o.Clock, lookEvery) {
		if err = h.inSync(ctx, 0); err == nil || h.o.Clock.Since(began) > catchUpWithin {
			return err
		}
	}
}

// demote makes the server refuse writes for good, as a replica of nobody. From a real replica it might fetch a full copy, over
// writes that only it has. The pause may have run out, so the candidates are compared once more. Redis 6 has cut their links by now.
func (h *handover) demote(ctx context.Context) error {
	if err := h.own.Do(ctx, "REPLICAOF", "127.0.0.1", "0").Err(); err != nil {
		return fmt.Errorf("demoting the master: %w", err)
	}
	demoted, err := ask(ctx, h.own, client.AskServer)
	if err != nil {
		return fmt.Errorf("asking the pod's server: %w", err)
	}
	end, err := strconv.ParseInt(demoted.Info["master_repl_offset"], 10, 64)
	if err != nil {
		return fmt.Errorf("reading the master's last offset: %w", err)
	}
	for _, c := range h.candidates {
		if s, err := c.state(ctx); err != nil || s.Master || s.History != h.master.History || s.Offset < end {
			return c.notInSync()
		}
	}
	return nil
}

// restore makes the server the master again. Call it only while no request for a failover can still arrive.
func (h *handover) restore(ctx context.Context) error {
	if seen, err := client.AskSentinel(ctx, h.sentinel, h.name); err == nil && !h.trusted(seen) || h.promoted(ctx) != "" {
		return nil // somebody else has begun a failover
	}
	if err := h.own.Do(ctx, "REPLICAOF", "NO", "ONE").Err(); err != nil {
		return fmt.Errorf("%s; restoring the master: %w", leftToSentinels, err)
	}
	return nil
}

// A Sentinel takes a master that reports itself as a replica for down, 20 seconds after down-after-milliseconds
// (sentinel.c, sentinelCheckSubjectivelyDown).
const leftToSentinels = "writes may be refused until the Sentinels fail over by themselves"

// failOver asks for a new master, and waits for it. A request without an answer is never repeated, and the master is not restored
// after it: it may still arrive, and would then replace a master that takes writes.
func (h *handover) failOver(ctx context.Context) (string, error) {
	asked := h.sentinel.Do(ctx, "SENTINEL", "FAILOVER", h.name).Err()
	if client.Refused(asked) && !strings.HasPrefix(asked.Error(), "INPROG") {
		return "", errors.Join(fmt.Errorf("asking for a failover: %w", asked), h.restore(ctx))
	}
	for ; ctx.Err() == nil; await.Sleep(ctx, h.o.Clock, lookEvery) {
		if next := h.promoted(ctx); next != "" {
			return next, nil
		}
		if seen, err := client.AskSentinel(ctx, h.sentinel, h.name); err == nil && asked == nil && h.trusted(seen) {
			return "", errors.Join(errors.New("the Sentinel has given the failover up"), h.restore(ctx))
		}
	}
	return "", fmt.Errorf("%s; waiting for a new master: %w", leftToSentinels, cmp.Or(asked, ctx.Err()))
}

// promoted is the address of the candidate that has become master; empty if none has.
func (h *handover) promoted(ctx context.Context) string {
	for _, c := range h.candidates {
		if s, err := c.state(ctx); err == nil && s.Master {
			return c.address
		}
	}
	return ""
}

// follow points this server at the next master; the Sentinels would take their failover-timeout. Its clients have to ask anew who
// is master.
func (h *handover) follow(ctx context.Context, next string) error {
	host, port, err := net.SplitHostPort(next)
	if err != nil {
		return fmt.Errorf("reading the new master's address: %w", err)
	}
	if err = h.own.Do(ctx, "REPLICAOF", host, port).Err(); err != nil {
		err = fmt.Errorf("following %s: %w", next, err)
	} else if err := h.own.ConfigRewrite(ctx).Err(); err != nil {
		h.o.Log.Warn("the server will not remember whom it follows when its container restarts", "error", err.Error())
	}
	return errors.Join(err, h.own.Do(ctx, "CLIENT", "KILL", "TYPE", "normal").Err())
}
