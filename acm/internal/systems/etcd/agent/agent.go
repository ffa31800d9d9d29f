package agent

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"assent.dev/assent/acm/internal/model/credentials"
	"assent.dev/assent/acm/internal/systems/common/agent"
)

// callTimeout bounds every call to etcd.
const callTimeout = 5 * time.Second

// Options of an agent. All fields but TLS and Secrets are needed.
type Options struct {
	agent.Loop
	// Endpoints are client URLs of members, the own one first. More are learned from the cluster.
	Endpoints []string
	// TLS files for the endpoints.
	TLS credentials.Files
	// Secrets hold username and password, where authentication is on: members are changed by users with the role root.
	// Its TLS files count where TLS names none.
	Secrets credentials.Folder
	// UndoAfter is how long a need must be gone before it counts as canceled: longer than a Pod takes to be told anew.
	UndoAfter time.Duration
}

// preparer prepares steps on the members of one cluster.
type preparer struct {
	o Options
	// dial is nil in a sidecar, which reaches what the members name.
	dial func(context.Context, string) (net.Conn, error)
	// pods are by address; nil in a sidecar.
	pods map[string]string
	// known are the client URLs of all voters, as last seen.
	known []string
	// announced are the members that a need asked for, by address. The time is since when the need is gone; zero while
	// it is open.
	announced map[string]time.Time
}

// Run prepares steps on the members of one cluster until ctx ends.
func Run(ctx context.Context, o Options) {
	a := &preparer{o: o, announced: map[string]time.Time{}}
	agent.Run(ctx, o.Loop, a.handle, a.undo)
}

func (a *preparer) handle(ctx context.Context, n need) (string, error) {
	return a.act(ctx, func(members []member) step { return decide(n, members) })
}

// act looks at the cluster and takes the step that is chosen for it.
func (a *preparer) act(ctx context.Context, choose func([]member) step) (string, error) {
	c, err := a.connect(slices.Concat(a.o.Endpoints, a.known))
	if err != nil {
		return "", fmt.Errorf("connecting to the cluster: %w", err)
	}
	defer c.Close()
	members, err := a.observe(ctx, c)
	if err != nil {
		return "", err
	}
	a.known = votersAt(members)
	s := choose(members)
	if s.do == nothing {
		return "", agent.Waiting(s.why)
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	switch err := a.carryOut(ctx, c, s); {
	case errors.Is(err, rpctypes.ErrMemberLearnerNotReady):
		return "", agent.Waiting("a learner is not caught up yet")
	case err != nil:
		return "", fmt.Errorf("%s: %w", s.do, err)
	}
	return fmt.Sprintf("%s: %s", s.do, s.why), nil
}

// remember notes which members are asked for, and returns the addresses of those that no longer are.
func (a *preparer) remember(needs []need) (canceled []string) {
	now := a.o.Clock.Now()
	wanted := map[string]bool{}
	for _, n := range needs {
		if url := n.Parameters.PeerURL; n.Action == addMember && url != "" {
			wanted[url] = true
			a.announced[url] = time.Time{}
		}
	}
	for url, gone := range a.announced {
		switch {
		case wanted[url]:
		case gone.IsZero():
			a.announced[url] = now
		case now.Sub(gone) >= a.o.UndoAfter:
			canceled = append(canceled, url)
		}
	}
	slices.Sort(canceled)
	return canceled
}

func (a *preparer) carryOut(ctx context.Context, c *clientv3.Client, s step) error {
	switch s.do {
	case add:
		_, err := c.MemberAddAsLearner(ctx, []string{s.url})
		return err
	case promote:
		_, err := c.MemberPromote(ctx, s.member)
		return err
	case remove:
		_, err := c.MemberRemove(ctx, s.member)
		return err
	case transfer:
		// Only the leader itself can hand over.
		leader, err := a.connect(s.leader)
		if err != nil {
			return err
		}
		defer leader.Close()
		_, err = leader.MoveLeader(ctx, s.member)
		return err
	}
	return nil
}

// undo removes a member that was announced for a canceled step, if the member has never run.
func (a *preparer) undo(ctx context.Context, needs []need) (string, error) {
	canceled := a.remember(needs)
	if len(canceled) == 0 {
		return "", nil
	}
	url := canceled[0]
	did, err := a.act(ctx, func(members []member) step {
		if id := neverStarted(url, members); id != 0 {
			return step{do: remove, member: id, why: hex(id) + " at " + url + " was announced for a step that is canceled, and has never run"}
		}
		return step{do: nothing}
	})
	if err != nil && !errors.As(err, new(agent.Waiting)) && !errors.Is(err, rpctypes.ErrMemberNotFound) {
		return "", err
	}
	delete(a.announced, url)
	return did, nil
}
