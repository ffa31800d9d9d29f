package mysql

import (
	"context"
	"time"

	"assent.dev/assent/acm/internal/collect"
	"assent.dev/assent/acm/internal/collect/ask"
	"assent.dev/assent/acm/internal/collect/election"
	"assent.dev/assent/acm/internal/decision"
	"assent.dev/assent/acm/internal/facts"
	"assent.dev/assent/acm/internal/system/mysql/client"
)

const (
	defaultPort    = 3306
	portAnnotation = "assent.dev/mysql-port"
)

// Kind makes collectors. The folder <dir>/<namespace>/<application> has username and password, and ca.crt, tls.crt and
// tls.key for TLS. Without them the user is assent, and has no password.
func Kind(dir string) collect.Kind {
	return func(a decision.ApplicationRef, settings map[string]any) collect.Collector {
		port, secrets := collect.Port(settings, defaultPort), collect.Credentials(dir, a, settings)
		var tracker election.Tracker
		outside := newOutsiders()
		return &ask.Each[client.State]{
			Question: func(ctx context.Context, p *facts.Pod) (*client.State, error) {
				return client.Ask(ctx, ask.Address(p, portAnnotation, port), secrets, a.Namespace)
			},
			Facts: func(_ *facts.Snapshot, answers map[string]ask.Answer[client.State], now time.Time) *facts.Facts {
				g, at := newGroup(answers), decision.Unix(now)
				return g.facts(&tracker, outside.observe(g, at), at)
			},
		}
	}
}
