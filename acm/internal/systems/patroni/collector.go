package patroni

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/bound"
	"assent.dev/assent/acm/internal/systems/common/collectorapi"
	"assent.dev/assent/acm/internal/systems/common/election"
	"assent.dev/assent/acm/internal/systems/common/web"
)

const (
	defaultPort    = 8008
	portAnnotation = "assent.dev/patroni-port"
)

// Kind makes collectors. The folder <dir>/<namespace>/<application> has ca.crt, tls.crt and tls.key for https. Patroni
// wants no password for reading.
func Kind(dir string) collectorapi.Kind {
	return func(a decision.ApplicationRef, settings map[string]any) collectorapi.Collector {
		port, client := collectorapi.Port(settings, defaultPort), web.New(collectorapi.Credentials(dir, a, settings), a.Namespace)
		var tracker election.Tracker
		return &ask.Each[member]{
			Question: func(ctx context.Context, p *facts.Pod) (*member, error) {
				return look(ctx, client, ask.Address(p, portAnnotation, port))
			},
			Facts: func(s *facts.Snapshot, answers map[string]ask.Answer[member], now time.Time) *facts.Facts {
				return newCluster(s.Pods(), answers).facts(&tracker, decision.Unix(now))
			},
			Free: client.Close,
		}
	}
}

// look asks /leader, which has the status document with 200 from the holder of the lock, and with 503 from all others.
// The document's role does not tell who holds the lock.
func look(ctx context.Context, client *web.Client, address string) (*member, error) {
	m := &member{}
	err := client.Get(ctx, client.URL(address, "/leader"), m)
	switch refusal := web.Refusal(err, http.StatusServiceUnavailable); {
	case refusal != nil && json.Unmarshal(refusal.Body, m) == nil:
		m.Settings = nil
	case err != nil:
		return nil, err
	case m.State != "":
		if err := askStore(ctx, client, address, m); err != nil {
			return nil, err
		}
	}
	if m.State == "" {
		return nil, errors.New("the answer has no state; is this Patroni's REST interface?")
	}
	return m, nil
}

// askStore asks the leader for what Patroni's store has. In failsafe mode the leader does not reach it.
func askStore(ctx context.Context, client *web.Client, address string, m *member) error {
	if m.Settings = new(settings); m.Failsafe {
		return nil
	}
	if err := client.Get(ctx, client.URL(address, "/config"), m.Settings); err != nil {
		return fmt.Errorf("asking for the cluster's settings: %w", err)
	}
	var cluster struct {
		Members []registered `json:"members"`
	}
	err := client.Get(ctx, client.URL(address, "/cluster"), &cluster)
	for _, r := range cluster.Members {
		err = cmp.Or(err, bound.Names(r.Name))
	}
	if err = cmp.Or(err, bound.Members(len(cluster.Members))); err != nil {
		return fmt.Errorf("asking for the cluster's members: %w", err)
	}
	m.Registered = cluster.Members
	return nil
}
