package postgresql

import (
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/collectorapi"
	"assent.dev/assent/acm/internal/systems/common/replicas"
)

const (
	defaultPort    = 5432
	portAnnotation = "assent.dev/postgresql-port"
	// walPage is the size of a page of WAL. A primary may flush up to the end of a page, and a standby replays only whole records
	// (XLogBackgroundFlush in xlog.c).
	walPage = 8 << 10
)

// Kind returns the constructor of collectors. The folder <dir>/<namespace>/<application> has username and password, and ca.crt, tls.crt and
// tls.key for TLS. Without them the user is postgres, and has no password.
func Kind(dir string) collectorapi.Kind {
	return func(a decision.ApplicationRef, settings map[string]any) collectorapi.Collector {
		port := collectorapi.Port(settings, defaultPort)
		secrets := collectorapi.Credentials(dir, a, settings)
		sessions := &ask.Connections[*session]{}
		use := func(ctx context.Context, p *facts.Pod, read func(*session) error) error {
			address := ask.Address(p, portAnnotation, port)
			open := func() (*session, error) { return openSession(ctx, address, secrets, a.Namespace) }
			return sessions.Use(ctx, p, address, open, read)
		}
		query := func(ctx context.Context, p *facts.Pod) (found *state, _ error) {
			err := use(ctx, p, func(s *session) (err error) {
				found, err = s.readState(ctx)
				return err
			})
			return found, err
		}
		collector := replicas.Collector(query, describeServer, collectorapi.MaxLag(settings), sessions.Close)
		collector.Locate = func(ctx context.Context, p *facts.Pod) (dirs []string, _ error) {
			err := use(ctx, p, func(s *session) (err error) {
				dirs, err = s.readDataDirs(ctx)
				return err
			})
			return dirs, err
		}
		return replicas.WithConditions(collector, (&conditionFinder{}).setConditions)
	}
}

// describeServer converts a server's state for package replicas.
func describeServer(s *state) *replicas.Server {
	// A promoted standby keeps the system identifier, and begins a timeline.
	log := fmt.Sprint(s.System, "/", s.Timeline)
	at := replicas.Position{Offset: s.Position}
	server := &replicas.Server{Name: s.Name, Cluster: s.System, History: []string{s.System}, Position: s.Position, Term: s.Timeline}
	for _, row := range s.Senders {
		server.Links = append(server.Links, linkOf(row))
	}
	if !s.Standby {
		server.Log = log
		server.Ends = []replicas.Position{at}
		server.PageSize = walPage
		server.Needed = standbysNeeded(s.Synchronous)
		server.KeptFrom = s.OldestWAL
		return server
	}
	server.Source = &replicas.Source{Host: s.Source, Log: log, Applied: at, Received: replicas.Position{Offset: s.Received}, Delayed: s.Delayed, Slot: s.Slot}
	switch {
	case s.Paused:
		server.Source.State = replicas.Paused
	case s.Receiver == "streaming":
		server.Source.State = replicas.Streaming
	default:
		server.Source.Problem = "its WAL receiver does not stream from the primary"
	}
	// Received is 0 while a standby still replays its own files (PostgreSQL's manual, pg_last_wal_receive_lsn).
	if !s.Restores {
		server.Source.RequestedOffset = s.Received
		server.Source.RequestedLog = fmt.Sprint(s.System, "/", s.CheckpointTimeline)
	}
	return server
}

// linkOf converts a row of pg_stat_replication.
func linkOf(row sender) replicas.Link {
	// pg_basebackup streams the log on a second connection.
	isBackup := row.State == "backup" || row.Name == "pg_basebackup"
	link := replicas.Link{
		Key: strconv.FormatInt(row.PID, 10), Name: row.Name, Host: row.Host, Copying: isBackup, Backup: isBackup,
		// A standby that still catches up acknowledges nothing (syncrep.c, SyncRepGetCandidateStandbys).
		Acknowledges: row.State == "streaming" && row.SyncState != "async",
	}
	if row.Received != nil {
		link.Received = &replicas.Position{Offset: *row.Received}
	}
	return link
}

// standbyCount matches the number at the start of synchronous_standby_names.
var standbyCount = regexp.MustCompile(`(?i)^\s*(?:any|first)?\s*(\d{1,4})\s*\(`)

// standbysNeeded returns how many standbys synchronous_standby_names requires. A list without a number requires one. Any session may turn
// synchronous_commit on, so that setting does not count.
func standbysNeeded(names string) int {
	if found := standbyCount.FindStringSubmatch(names); found != nil {
		n, _ := strconv.Atoi(found[1]) //nolint:errcheck // four digits
		return n
	}
	if strings.TrimSpace(names) == "" {
		return 0
	}
	return 1
}
