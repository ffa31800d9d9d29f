package agent

import (
	"context"
	"errors"
	"net"

	"assent.dev/assent/acm/internal/agent"
	"assent.dev/assent/acm/internal/collect/match"
)

// Act does from the ACM what needs no data directory. The addresses are those of all pods.
func Act(ctx context.Context, r agent.Remote, addresses []string) error {
	switch {
	case r.Undo || r.Need.Action != transferLeader && r.Need.Action != removeMember:
		return r.Unknown()
	case len(addresses) == 0:
		return errors.New("no pod runs")
	}
	a := &preparer{o: Options{Endpoints: addresses, Secrets: r.Secrets}}
	// The dialer also does TLS, which checks a certificate as the collector does.
	a.dial = func(ctx context.Context, address string) (net.Conn, error) {
		return r.Secrets.Dial(ctx, "tcp", address, r.Application.Namespace, "h2")
	}
	_, err := a.act(ctx, func(members []member) step {
		// Charts name members as they like. Policies know them by their pods.
		for i := range members {
			if m := &members[i]; m.started() && match.Pod(r.Pods, m.clientURLs[0]) != "" {
				m.name = match.Pod(r.Pods, m.clientURLs[0])
			}
		}
		return decide(need{Action: r.Need.Action, Subject: r.Need.Subject, Parameters: parameters{ID: r.Parameter("id")}}, members)
	})
	return err
}
