package agent

import (
	"context"
	"errors"
	"maps"
	"net"
	"slices"

	"assent.dev/assent/acm/internal/systems/common/agent"
)

// Act does from the ACM what needs no data directory. The pods are by address.
func Act(ctx context.Context, r agent.Remote, pods map[string]string) error {
	switch {
	case r.Undo || r.Need.Action != transferLeader && r.Need.Action != removeMember:
		return r.UnknownAction()
	case len(pods) == 0:
		return errors.New("no pod runs")
	}
	a := &preparer{o: Options{Endpoints: slices.Sorted(maps.Keys(pods)), Secrets: r.Secrets}, pods: pods}
	// The dialer also does TLS, which checks a certificate as the collector does.
	a.dial = func(ctx context.Context, address string) (net.Conn, error) {
		return r.Secrets.Dial(ctx, "tcp", address, r.Application.Namespace, "h2")
	}
	_, err := a.act(ctx, func(members []member) step {
		return decide(need{Action: r.Need.Action, Subject: r.Need.Subject, Parameters: parameters{ID: r.Parameter("id")}}, members)
	})
	return err
}
