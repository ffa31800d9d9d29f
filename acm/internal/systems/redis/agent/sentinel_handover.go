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

	"k8s.io/utils/clock"

	"assent.dev/assent/acm/internal/process/await"
	"assent.dev/assent/acm/internal/systems/common/agent"
	"assent.dev/assent/acm/internal/systems/redis/client"
)

const (
	// maxClientPause is how long writes are paused at most. No write depends on it: afterwards they are refused instead.
	maxClientPause = 5 * time.Second
	// catchUpWithin is how long replicas may take to reach an offset of their master: once before writes are paused, and once after.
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
	// pause is how long writes are paused. That also blocks a Sentinel's PUBLISH and the PINGs behind it, so a long pause would
	// start a failover of a master that takes writes again afterwards.
	pause time.Duration
}

// candidate is a replica that may take over.
type candidate struct {
	// address is the one that Sentinels and servers use. The client may have another.
	address, runID string
	client         *client.Client
}

// readState reads the candidate's state. It fails if another process answers at its address by now.
func (c candidate) readState(ctx context.Context) (*client.Server, error) {
	s, err := queryWithTimeout(ctx, c.client, client.AskServer)
	if err == nil && s.RunID() != c.runID {
		return nil, errors.New("another server process answers at its address")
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
	if err := h.checkPreconditions(ctx, sentinels); err != nil {
		return "", err
	}
	// A handover that has begun should finish, or no server takes writes until the Sentinels notice.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), handOverWithin)
	defer cancel()
	defer h.own.ClientUnpause(context.WithoutCancel(ctx)) // if this fails, the pause ends by its time-out
	if err := h.pauseWrites(ctx); err != nil {
		return "", err
	}
	if err := h.demoteMaster(ctx); err != nil {
		return "", errors.Join(err, h.restoreMaster(ctx))
	}
	next, err := h.failOver(ctx)
	if err != nil {
		return "", err
	}
	return next, h.followNewMaster(ctx, next)
}

// close closes all clients. It ignores errors: nothing is to be done about a connection that does not close.
func (h *handover) close() {
	_ = h.own.Close()
	if h.sentinel != nil {
		_ = h.sentinel.Close()
	}
	for _, c := range h.candidates {
		_ = c.client.Close()
	}
}

// checkPreconditions checks that this server and the Sentinels agree that it is the master, that the candidates are in sync, and that the
// login may make all calls. It fills in h, and changes nothing on the servers.
func (h *handover) checkPreconditions(ctx context.Context, sentinels []string) error {
	var err error
	h.master, err = queryWithTimeout(ctx, h.own, client.AskServer)
	if err != nil {
		return fmt.Errorf("asking the pod's server: %w", err)
	}
	if !h.master.Master {
		return agent.Waiting(h.o.Pod + " is no master")
	}
	sentinel, seen, err := newestSentinelView(ctx, h.o.Secrets, cmp.Or(h.o.application, masterName), sentinels)
	if err != nil {
		return err
	}
	if !h.sentinelConfirmsMaster(seen) {
		return agent.Waiting("the Sentinels see another master, or something wrong with this one")
	}
	h.name = seen.Name
	h.sentinel = h.o.Secrets.Sentinel(sentinel)
	h.pause = min(maxClientPause, seen.DownAfter/2)
	if err := h.findCandidates(ctx); err != nil {
		return err
	}
	// Clients are not paused for a replica that is far behind. Under heavy writes, one that keeps up needs a moment to get this far.
	if err := h.awaitCandidates(ctx, client.MaxLag); err != nil {
		return err
	}
	return cmp.Or(
		client.MayCall(ctx, h.own, "REPLICAOF", "127.0.0.1", "no-port"),
		client.MayCall(ctx, h.own, "CLIENT", "KILL", "TYPE", "no-type"),
		client.MayCall(ctx, h.sentinel, "SENTINEL", "FAILOVER", "no such master"),
	)
}

// sentinelConfirmsMaster reports whether a Sentinel names this server as master, and has no failover under way.
func (h *handover) sentinelConfirmsMaster(seen *client.Watch) bool {
	return seen.SeesHealthyMaster() && seen.NamesAsMaster(h.master, h.o.Pod)
}

// findCandidates sets h.candidates to the replicas that the Sentinel might promote. It returns an agent.Waiting if there is none, or if
// the ACM finds one of them in no pod.
func (h *handover) findCandidates(ctx context.Context) error {
	pods := h.o.addressesByID(ctx, func(ctx context.Context, address string) (string, error) {
		c := h.o.Secrets.Server(address)
		defer c.Close()
		s, err := queryWithTimeout(ctx, c, client.AskServer)
		if err != nil {
			return "", err
		}
		return s.RunID(), nil
	})
	// Asking the pods may have taken seconds, and a replica may have come back since. So the Sentinel is asked again.
	seen, err := client.AskSentinel(ctx, h.sentinel, h.name)
	if err != nil {
		return fmt.Errorf("listing the replicas: %w", err)
	}
	for _, address := range seen.Candidates {
		c := candidate{address: address, runID: seen.RunIDs[address]}
		dialAddress := address
		if pods != nil {
			dialAddress = pods[c.runID]
			if dialAddress == "" {
				return c.notInSync()
			}
		}
		c.client = h.o.Secrets.Server(dialAddress)
		h.candidates = append(h.candidates, c)
	}
	if len(h.candidates) == 0 {
		return agent.Waiting("no replica could take over")
	}
	return nil
}

// checkCandidatesInSync returns an agent.Waiting if any candidate does not answer, has a disk error, does not follow the master,
// or lags by more than maxLag bytes. A Sentinel may choose any candidate, because the Sentinel's data is up to ten seconds old.
func (h *handover) checkCandidatesInSync(ctx context.Context, maxLag int64) error {
	for _, c := range h.candidates {
		s, err := c.readState(ctx)
		if err != nil || s.Master {
			return c.notInSync()
		}
		if diskError := s.DiskError(); diskError != "" {
			return failingDisk(c.address, diskError)
		}
		lag, follows := s.Lag(h.master)
		if !follows || lag > maxLag {
			return c.notInSync()
		}
	}
	return nil
}

// pauseWrites pauses all writing clients, and then waits until every candidate has all writes.
func (h *handover) pauseWrites(ctx context.Context) error {
	if err := h.own.Do(ctx, "CLIENT", "PAUSE", h.pause.Milliseconds(), "WRITE").Err(); err != nil {
		return fmt.Errorf("pausing writes: %w", err)
	}
	paused, err := queryWithTimeout(ctx, h.own, client.AskServer)
	if err != nil {
		return fmt.Errorf("asking the pod's server: %w", err)
	}
	if !paused.Master {
		return agent.Waiting(h.o.Pod + " is no master")
	}
	h.master = paused
	return h.awaitCandidates(ctx, 0)
}

// awaitCandidates waits until every candidate lacks at most maxLag bytes of what the master had when it was last asked.
func (h *handover) awaitCandidates(ctx context.Context, maxLag int64) error {
	return retryWhileCatchingUp(ctx, h.o.Clock, func() error { return h.checkCandidatesInSync(ctx, maxLag) })
}

// retryWhileCatchingUp calls check until it succeeds, for catchUpWithin at most, and returns its last error.
func retryWhileCatchingUp(ctx context.Context, clk clock.Clock, check func() error) error {
	began := clk.Now()
	for {
		err := check()
		if err == nil || clk.Since(began) > catchUpWithin || !await.Sleep(ctx, clk, pollInterval) {
			return err
		}
	}
}

// demoteMaster makes the server refuse writes permanently, as a replica of an address where nothing listens. From a real replica it might
// fetch a full copy, over writes that only it has. The pause may have run out, so the candidates are compared once more. That uses offsets
// alone, because Redis 6 has cut their links by now.
func (h *handover) demoteMaster(ctx context.Context) error {
	if err := h.own.Do(ctx, "REPLICAOF", "127.0.0.1", "0").Err(); err != nil {
		return fmt.Errorf("demoting the master: %w", err)
	}
	demoted, err := queryWithTimeout(ctx, h.own, client.AskServer)
	if err != nil {
		return fmt.Errorf("asking the pod's server: %w", err)
	}
	end, err := strconv.ParseInt(demoted.Info["master_repl_offset"], 10, 64)
	if err != nil {
		return fmt.Errorf("reading the master's last offset: %w", err)
	}
	for _, c := range h.candidates {
		s, err := c.readState(ctx)
		if err != nil || s.Master {
			return c.notInSync()
		}
		if s.History != h.master.History || s.Offset < end {
			return c.notInSync()
		}
	}
	return nil
}

// restoreMaster makes the server the master again, unless a failover has begun. Call it only while no request for a failover can still arrive.
func (h *handover) restoreMaster(ctx context.Context) error {
	seen, err := client.AskSentinel(ctx, h.sentinel, h.name)
	sentinelDisagrees := err == nil && !h.sentinelConfirmsMaster(seen)
	if sentinelDisagrees || h.promotedCandidate(ctx) != "" {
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
	requestErr := h.sentinel.Do(ctx, "SENTINEL", "FAILOVER", h.name).Err()
	if client.IsServerError(requestErr) && !strings.HasPrefix(requestErr.Error(), "INPROG") {
		return "", errors.Join(fmt.Errorf("asking for a failover: %w", requestErr), h.restoreMaster(ctx))
	}
	for ; ctx.Err() == nil; await.Sleep(ctx, h.o.Clock, pollInterval) {
		if next := h.promotedCandidate(ctx); next != "" {
			return next, nil
		}
		seen, err := client.AskSentinel(ctx, h.sentinel, h.name)
		if err == nil && requestErr == nil && h.sentinelConfirmsMaster(seen) {
			return "", errors.Join(errors.New("the Sentinel has given the failover up"), h.restoreMaster(ctx))
		}
	}
	return "", fmt.Errorf("%s; waiting for a new master: %w", leftToSentinels, cmp.Or(requestErr, ctx.Err()))
}

// promotedCandidate returns the address of the candidate that has become master, or "" if none has.
func (h *handover) promotedCandidate(ctx context.Context) string {
	for _, c := range h.candidates {
		if s, err := c.readState(ctx); err == nil && s.Master {
			return c.address
		}
	}
	return ""
}

// followNewMaster points this server at the next master, which the Sentinels would do only after their failover-timeout. It then disconnects
// the server's clients, so that they look the master up again.
func (h *handover) followNewMaster(ctx context.Context, next string) error {
	host, port, err := net.SplitHostPort(next)
	if err != nil {
		return fmt.Errorf("reading the new master's address: %w", err)
	}
	err = h.own.Do(ctx, "REPLICAOF", host, port).Err()
	if err != nil {
		err = fmt.Errorf("following %s: %w", next, err)
	} else if err := h.own.ConfigRewrite(ctx).Err(); err != nil {
		h.o.Log.Warn("the server will not remember whom it follows when its container restarts", "error", err.Error())
	}
	return errors.Join(err, h.own.Do(ctx, "CLIENT", "KILL", "TYPE", "normal").Err())
}
