package patroni

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"assent.dev/assent/acm/internal/collect"
	"assent.dev/assent/acm/internal/collect/ask"
	"assent.dev/assent/acm/internal/collect/election"
	"assent.dev/assent/acm/internal/collect/web"
	"assent.dev/assent/acm/internal/decision"
	"assent.dev/assent/acm/internal/facts"
)

const (
	defaultPort    = 8008
	portAnnotation = "assent.dev/patroni-port"
)

// Kind makes collectors. The folder <dir>/<namespace>/<application> has ca.crt, tls.crt and tls.key for https. Patroni
// wants no password for reading.
func Kind(dir string) collect.Kind {
	return func(a decision.ApplicationRef, settings map[string]any) collect.Collector {
		port, client := collect.Port(settings, defaultPort), web.New(collect.Credentials(dir, a, settings), a.Namespace)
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

// member is Patroni's status document, and the cluster's settings if this member holds the lock.
type member struct {
	State    string `json:"state"`
	Role     string `json:"role"`
	Timeline int64  `json:"timeline"`
	Log      struct {
		// Written is a primary's position, Replayed a replica's.
		Written  *float64 `json:"location,omitempty"`
		Replayed *float64 `json:"replayed_location,omitempty"`
		Paused   bool     `json:"paused,omitempty"`
	} `json:"xlog"`
	// Senders are the rows of pg_stat_replication.
	Senders []struct {
		Name      string `json:"application_name"`
		State     string `json:"state"`
		SyncState string `json:"sync_state"`
	} `json:"replication,omitempty"`
	Paused bool `json:"pause,omitempty"`
	Tags   struct {
		NoFailover any `json:"nofailover,omitempty"`
	} `json:"tags,omitzero"`

	// Settings are nil unless the member holds the lock.
	Settings *settings `json:"settings,omitempty"`
}

// settings are some of the dynamic configuration. People write true, "on" or "quorum" there.
type settings struct {
	Synchronous any         `json:"synchronous_mode,omitempty"`
	Strict      any         `json:"synchronous_mode_strict,omitempty"`
	Standbys    json.Number `json:"synchronous_node_count,omitempty"`
}

// on reads a switch as Patroni's parse_bool does; quorum is a synchronous mode since Patroni 4.
func on(value any) bool {
	switch strings.ToLower(fmt.Sprint(value)) {
	case "on", "true", "yes", "1", "quorum":
		return true
	}
	return false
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
		m.Settings = &settings{}
		if err := client.Get(ctx, client.URL(address, "/config"), m.Settings); err != nil {
			return nil, fmt.Errorf("asking for the cluster's settings: %w", err)
		}
	}
	if m.State == "" {
		return nil, errors.New("the answer has no state; is this Patroni's REST interface?")
	}
	return m, nil
}

func (m *member) runs() bool { return m.State == "running" }

// writes says whether PostgreSQL runs as a primary. Patroni 4 has renamed the role.
func (m *member) writes() bool { return m.runs() && (m.Role == "master" || m.Role == "primary") }

// down says whether PostgreSQL neither runs nor is on its way. The other states are such as starting, creating replica
// and restarting, or unknown when PostgreSQL does not answer Patroni.
func (m *member) down() bool {
	return strings.HasPrefix(m.State, "stop") || m.State == "crashed" || strings.Contains(m.State, "failed")
}
