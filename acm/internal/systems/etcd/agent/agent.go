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
	// Secrets has username and password, if authentication is on. Changing members needs a user with the role root.
	// Its TLS files are used if TLS is empty.
	Secrets credentials.Folder
	// UndoAfter is how long a need must be gone before it counts as canceled. It must exceed the time that a Pod takes to get the need again.
	UndoAfter time.Duration
}

// preparer prepares steps on the members of one cluster.
type preparer struct {
	o Options
	// dial is nil in a sidecar, which connects to the URLs that the members advertise.
	dial func(context.Context, string) (net.Conn, error)
	// pods has the name of the pod at each address; nil in a sidecar.
	pods map[string]string
	// voterEndpoints are the client URLs of all voters, as last seen.
	voterEndpoints []string
	// announced has the peer URL of each member that a need requested. The value is when the need disappeared, or zero while
	// it is open.
	announced map[string]time.Time
	// peerURLsFit is true once all members have answered, and none had the peer URL of a former name.
	peerURLsFit bool
}

// Run prepares steps on the members of one cluster until ctx ends.
func Run(ctx context.Context, o Options) {
	a := &preparer{o: o, announced: map[string]time.Time{}}
	agent.Run(ctx, o.Loop, a.handleNeed, a.upkeep)
}

func (a *preparer) upkeep(ctx context.Context, needs []need) (string, error) {
	did, err := a.undoCanceledAdd(ctx, needs)
	if did != "" || err != nil {
		return did, err
	}
	return a.followRename(ctx)
}

func (a *preparer) handleNeed(ctx context.Context, n need) (string, error) {
	return a.observeAndAct(ctx, func(members []member) step { return decideStep(n, members) })
}

// observeAndAct lists the members, and carries out the step that choose returns for them.
func (a *preparer) observeAndAct(ctx context.Context, choose func([]member) step) (string, error) {
	c, err := a.newClient(slices.Concat(a.o.Endpoints, a.voterEndpoints))
	if err != nil {
		return "", fmt.Errorf("connecting to the cluster: %w", err)
	}
	defer c.Close()
	members, err := a.listMembers(ctx, c)
	if err != nil {
		return "", err
	}
	a.voterEndpoints = voterURLs(members)
	s := choose(members)
	if s.do == nothing {
		return "", agent.Waiting(s.why)
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	err = a.carryOut(ctx, c, s)
	switch {
	case errors.Is(err, rpctypes.ErrMemberLearnerNotReady):
		return "", agent.Waiting("a learner is not caught up yet")
	case err != nil:
		return "", fmt.Errorf("%s: %w", s.do, err)
	}
	return fmt.Sprintf("%s: %s", s.do, s.why), nil
}

// trackAnnounced updates a.announced from the open needs. It returns the sorted peer URLs whose need has been gone for UndoAfter.
func (a *preparer) trackAnnounced(needs []need) (canceled []string) {
	now := a.o.Clock.Now()
	requested := map[string]bool{}
	for _, n := range needs {
		url := n.Parameters.PeerURL
		if n.Action == addMember && url != "" {
			requested[url] = true
			a.announced[url] = time.Time{}
		}
	}
	for url, goneSince := range a.announced {
		switch {
		case requested[url]:
		case goneSince.IsZero():
			a.announced[url] = now
		case now.Sub(goneSince) >= a.o.UndoAfter:
			canceled = append(canceled, url)
		}
	}
	slices.Sort(canceled)
	return canceled
}

// carryOut makes the etcd call for the step.
func (a *preparer) carryOut(ctx context.Context, c *clientv3.Client, s step) error {
	if len(s.sendTo) > 0 {
		chosen, err := a.newClient(s.sendTo)
		if err != nil {
			return err
		}
		defer chosen.Close()
		c = chosen
	}
	switch s.do {
	case add:
		_, err := c.MemberAddAsLearner(ctx, []string{s.peerURL})
		return err
	case promote:
		_, err := c.MemberPromote(ctx, s.member)
		return err
	case remove:
		_, err := c.MemberRemove(ctx, s.member)
		return err
	case update:
		_, err := c.MemberUpdate(ctx, s.member, []string{s.peerURL})
		return err
	case transfer:
		_, err := c.MoveLeader(ctx, s.member)
		return err
	}
	return nil
}

// undoCanceledAdd removes a learner that was added for a canceled step, if it has never run.
func (a *preparer) undoCanceledAdd(ctx context.Context, needs []need) (string, error) {
	canceled := a.trackAnnounced(needs)
	if len(canceled) == 0 {
		return "", nil
	}
	url := canceled[0]
	did, err := a.observeAndAct(ctx, func(members []member) step {
		if id := unstartedLearnerAt(url, members); id != 0 {
			return step{do: remove, member: id, why: hexID(id) + " at " + url + " was announced for a step that is canceled, and has never run"}
		}
		return step{do: nothing}
	})
	if err != nil && !errors.As(err, new(agent.Waiting)) && !errors.Is(err, rpctypes.ErrMemberNotFound) {
		return "", err
	}
	delete(a.announced, url)
	return did, nil
}
