package prometheus

import (
	"context"
	"time"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/collectorapi"
	"assent.dev/assent/acm/internal/systems/common/web"
)

// lookback is how old a value may be.
const lookback = time.Minute

// Collector asks one Prometheus, or whatever speaks its API; or the exporter of every pod.
type Collector struct {
	settings *Settings
	invalid  error
	web      *web.Client
}

// Kind makes collectors. What Prometheus or the exporters want to see is in the folder <dir>/<namespace>/<application>:
// username and password, or token, and ca.crt, with which exporters are asked over https. An empty dir means that they
// want nothing.
func Kind(dir string) collectorapi.Kind {
	return func(a decision.ApplicationRef, settings map[string]any) collectorapi.Collector {
		c := &Collector{web: web.New(collectorapi.Credentials(dir, a, settings), a.Namespace)}
		c.settings, c.invalid = Parse(settings, a)
		return c
	}
}

// Close frees the connections.
func (c *Collector) Close() { c.web.Close() }

// Collect asks everything at the same time. It fails when the settings are wrong, and when Prometheus answers no query;
// else what is not told is unknown.
func (c *Collector) Collect(ctx context.Context, s *facts.Snapshot, now time.Time) (*facts.Facts, error) {
	switch {
	case c.invalid != nil:
		return nil, c.invalid
	case c.settings.port != 0:
		return c.askPods(ctx, s, now), nil
	}
	return c.askServer(ctx, s, now)
}

// memberOf makes a member of the value that each field has.
func memberOf(fields map[string]string, value func(field string) (float64, error)) *facts.Member {
	m := &facts.Member{Unknown: map[string]string{}}
	for field := range fields {
		number, err := value(field)
		if err != nil {
			m.Unknown[field] = err.Error()
			continue
		}
		truth := number != 0
		switch field {
		case "requests_per_second":
			m.RequestsPerSecond = &number
		case "connections":
			m.Connections = &number
		case "lag":
			m.Lag = &number
		case "healthy":
			m.Healthy = &truth
		case "caught_up":
			m.CaughtUp = &truth
		case "voter":
			m.Voter = &truth
		}
	}
	return m
}
