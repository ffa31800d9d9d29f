package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"assent.dev/assent/acm/internal/systems/common/agent"
	"assent.dev/assent/acm/internal/systems/mysql/client"
)

const (
	// readTimeout is how long a server may take to tell its state.
	readTimeout = 2 * time.Second
	// changeTimeout bounds a statement. Joining takes a minute when it fails, and a new primary waits for running
	// transactions.
	changeTimeout = 5 * time.Minute
	// askAfter is how long a server waits before it asks to begin the group, and between two tries. Peers that start
	// with it have answered by then.
	askAfter = 10 * time.Second

	bootstrapOff = "SET GLOBAL group_replication_bootstrap_group = OFF"
)

// Options of an agent.
type Options struct {
	agent.Sidecar
	// Peers are HOST:PORT of all servers; a name may stand for several.
	Peers []string
	// Readiness is where the readiness probe is answered; it may be empty.
	Readiness string
	// Evict asks for this Pod to be recreated. It may be refused for now, which is no error.
	Evict func(context.Context) error
}

type member struct {
	Options
	// alone is since when no other server could begin the group, or when this one last asked.
	alone time.Time
	// rejoins: this is a sidecar, which brings its server back if the step is called off. The ACM must not take it out of the group.
	rejoins bool
}

// Run keeps the server in its group and handles the pod's needs, until ctx ends.
func Run(ctx context.Context, o Options) error {
	m := &member{Options: o, alone: o.Clock.Now(), rejoins: true}
	stop, err := agent.ServeReadiness(o.Readiness, m.ready)
	if err != nil {
		return err
	}
	defer stop()
	agent.Run(ctx, o.Loop, agent.Actions{agent.TransferLeader: m.transfer}.For(o.Pod), m.tend)
	return nil
}

func (m *member) ask(ctx context.Context, address string) (*client.State, error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	return client.Ask(ctx, address, m.Secrets, m.Namespace)
}

// change runs a statement on the own server.
func (m *member) change(ctx context.Context, statement string, args ...any) error {
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	db, err := client.Open(m.Server, m.Secrets, m.Namespace)
	if err != nil {
		return err
	}
	defer func() { _ = db.Close() }() // the statement's result is known
	if _, err := db.ExecContext(ctx, statement, args...); err != nil {
		return fmt.Errorf("%s: %w", statement, db.Why(err))
	}
	return nil
}

func (m *member) ready(ctx context.Context) error {
	own, err := m.ask(ctx, m.Server)
	if err == nil && !(own.Own().State == client.Online && own.HasMajority()) {
		return fmt.Errorf("the server is %s, or has no majority", own.Own().State)
	}
	return err
}

// transfer makes the secondary with the shortest queue the primary.
func (m *member) transfer(ctx context.Context) (string, error) {
	own, err := m.ask(ctx, m.Server)
	if err != nil {
		return "", err
	}
	others := slices.DeleteFunc(slices.Clone(own.Members), func(other client.Member) bool { return other.Primary || other.State != client.Online })
	switch {
	case !own.Own().Primary || !own.HasMajority():
		return "", agent.Waiting("this server is not the primary")
	case len(others) == 0:
		return "", agent.Waiting("no other member is ONLINE")
	}
	next := slices.MinFunc(others, func(a, b client.Member) int { return cmp.Compare(a.Queue, b.Queue) })
	err = m.change(ctx, "SELECT group_replication_set_as_primary(?)", next.UUID)
	if err != nil && m.rejoins && strings.Contains(err.Error(), "appointed primary member") && strings.Contains(err.Error(), "version") {
		// A primary must have the group's lowest version. At the end of an upgrade only this server has it.
		return "left the group, so that a newer member is elected", m.change(ctx, "STOP GROUP_REPLICATION")
	}
	return "the primary is " + next.UUID, err
}

// tend brings a server that is outside the group back in.
func (m *member) tend(ctx context.Context, _ []agent.Need[struct{}]) (string, error) {
	since := m.alone
	m.alone = m.Clock.Now()
	own, err := m.ask(ctx, m.Server)
	switch {
	case err != nil:
		return "", err
	case own.Own().State == client.Failed:
		return "left the group after an error", m.change(ctx, "STOP GROUP_REPLICATION")
	case own.Own().Votes() && own.Bootstraps:
		// The last call of start has failed. A START by hand would begin a second group (MySQL's manual, "Bootstrapping the Group").
		return "turned the bootstrap switch off", m.change(ctx, bootstrapOff)
	case own.Own().Primary && own.Own().State == client.Online && len(own.Position()) == 0:
		// Beginning a group is no transaction since MySQL 8.3. Without one, an outage would look like a loss of all data.
		return "wrote the group's first transaction", m.change(ctx, "FLUSH OPTIMIZER_COSTS")
	case own.Own().Votes():
		return "is in the group", nil
	}
	annotations, err := agent.Annotations(m.PodInfo)
	if err != nil {
		return "", err
	}
	peers, err := m.look(ctx)
	if err != nil {
		return "", err
	}
	do, why := decide(own, annotations["mysql-bootstrap"], peers)
	switch {
	case do == join:
		return "joined: " + why, m.start(ctx, false, peers)
	case do == begin:
		return "began the group: " + why, m.start(ctx, true, nil)
	case do == askToBegin && m.Clock.Since(since) < askAfter:
		m.alone = since
	case do == askToBegin:
		return why, m.Evict(ctx)
	}
	return why, nil
}

// look asks all other servers at once.
func (m *member) look(ctx context.Context) (map[string]peer, error) {
	addresses, err := agent.Resolve(ctx, m.Peers, m.Server)
	if err != nil {
		return nil, err
	}
	peers := map[string]peer{}
	var mu sync.Mutex
	var asked sync.WaitGroup
	for _, address := range addresses {
		asked.Go(func() {
			state, err := m.ask(ctx, address)
			mu.Lock()
			defer mu.Unlock()
			peers[address] = peer{state: state, off: errors.Is(err, syscall.ECONNREFUSED)}
		})
	}
	asked.Wait()
	return peers, nil
}

// start joins the peers' group, or begins one. It sets the bootstrap switch every time: left on, that would begin a
// second group.
func (m *member) start(ctx context.Context, bootstrap bool, peers map[string]peer) error {
	var seeds []string
	for _, p := range peers {
		if p.state != nil && p.state.HasMajority() {
			seeds = append(seeds, p.state.GroupAddress)
		}
	}
	user, password, err := m.Secrets.Login("")
	if err != nil {
		return err
	}
	if err := m.change(ctx, "SET GLOBAL group_replication_bootstrap_group = ?, GLOBAL group_replication_group_seeds = ?", bootstrap, strings.Join(seeds, ",")); err != nil {
		return err
	}
	// With this login the server fetches from another member what it lacks.
	err = m.change(ctx, "START GROUP_REPLICATION USER = ?, PASSWORD = ?", user, password)
	return errors.Join(err, m.change(ctx, bootstrapOff))
}
