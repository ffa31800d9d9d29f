package galera

import (
	"context"
	"database/sql"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"assent.dev/assent/acm/internal/model/credentials"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/bound"
	"assent.dev/assent/acm/internal/systems/common/collectorapi"
	"assent.dev/assent/acm/internal/systems/galera/client"
	mysql "assent.dev/assent/acm/internal/systems/mysql/client"
)

const (
	annotations = "assent.dev/"
	// arbitratorAnnotation is "true" on pods that run garbd, which looks like a member that joins for ever.
	arbitratorAnnotation = "assent.dev/galera-arbitrator"
)

// Collector asks the members of one cluster.
type Collector struct {
	port      int
	secrets   credentials.Folder
	namespace string
	past      past
}

// Kind makes collectors. The user that asks (keys username and password, which needs no rights) and the certificates
// (ca.crt, tls.crt, tls.key) are in the folder <dir>/<namespace>/<application>; an empty dir means assent without a
// password.
func Kind(dir string) collectorapi.Kind {
	return func(a decision.ApplicationRef, settings map[string]any) collectorapi.Collector {
		return &Collector{port: collectorapi.Port(settings, client.SQLPort), secrets: collectorapi.Credentials(dir, a, settings), namespace: a.Namespace}
	}
}

// Collect asks every pod that Kubernetes runs, in parallel, and makes facts of the answers. It never fails as a whole:
// who does not answer is unknown.
func (c *Collector) Collect(ctx context.Context, s *facts.Snapshot, now time.Time) (*facts.Facts, error) {
	arbitrators := map[string]bool{}
	for pod, p := range s.Pods().All() {
		arbitrators[pod] = arbitrates(p)
	}
	return c.past.facts(ask.Pods(ctx, s, c.look), arbitrators, decision.Unix(now)), nil
}

// Close has nothing to free.
func (c *Collector) Close() {}

// member is what one pod says.
type member struct {
	// status are the wsrep_ variables, Threads_connected, wsrep_reject_queries and pc.weight; nil when the server
	// takes no clients.
	status map[string]string
	// joins: the server runs and is about to take clients.
	joins bool
	// waits is what the agent says that waits in the server's place; nil when there is none.
	waits *client.Report
}

// look asks the server, and where nobody takes clients the agent. It fails with ECONNREFUSED when neither runs.
func (c *Collector) look(ctx context.Context, p *facts.Pod) (*member, error) {
	ports, err := client.PortsOf(p.Annotations, annotations, c.port)
	if err != nil {
		return nil, err
	}
	at := func(port int) string { return net.JoinHostPort(p.IP, strconv.Itoa(port)) }
	if arbitrates(p) {
		return &member{}, ask.Listens(ctx, at(ports.Group))
	}
	status, err := c.status(ctx, at(ports.SQL))
	if err == nil {
		return &member{status: status}, nil
	}
	if !ask.IsConnectionRefused(err) {
		return nil, err
	}
	if ask.Listens(ctx, at(ports.Group)) == nil { // a member does so as soon as it tries to join
		return &member{joins: true}, nil
	}
	report, err := client.Ask(ctx, at(ports.Agent))
	if err != nil {
		return nil, err
	}
	return &member{waits: report}, nil
}

// questions work even while the server refuses to read tables. Only its settings show that it rejects all clients.
var questions = []string{
	"SHOW GLOBAL STATUS WHERE Variable_name LIKE 'wsrep\\_%' OR Variable_name = 'Threads_connected'",
	"SHOW GLOBAL VARIABLES WHERE Variable_name IN ('wsrep_reject_queries', 'wsrep_provider_options')",
}

// ownWeight is the provider's option for what a member's vote weighs.
const ownWeight = "pc.weight"

// status reads the status variables, and whether clients are refused.
func (c *Collector) status(ctx context.Context, address string) (map[string]string, error) {
	db, err := mysql.Open(address, c.secrets, c.namespace)
	if err != nil {
		return nil, err
	}
	defer func() { _ = db.Close() }() // nothing to be done about a connection that will not be closed
	status := map[string]string{}
	for _, question := range questions {
		if err := read(ctx, db.DB, question, status); err != nil {
			return nil, db.Why(err)
		}
	}
	for option := range strings.SplitSeq(status["wsrep_provider_options"], ";") {
		if name, value, _ := strings.Cut(option, "="); strings.TrimSpace(name) == ownWeight {
			status[ownWeight] = strings.TrimSpace(value)
		}
	}
	delete(status, "wsrep_provider_options") // the others may hold secrets
	return status, bound.Members(arbitratorsIn(status))
}

// read notes what a question's rows of a name and a value say.
func read(ctx context.Context, db *sql.DB, question string, into map[string]string) error {
	rows, err := db.QueryContext(ctx, question)
	if err != nil {
		return fmt.Errorf("asking for the status: %w", err)
	}
	defer func() { _ = rows.Close() }() // rows.Err tells what matters
	for rows.Next() {
		var name, value string
		if err := rows.Scan(&name, &value); err != nil {
			return fmt.Errorf("reading the status: %w", err)
		}
		into[name] = value
	}
	if err := rows.Err(); err != nil {
		return fmt.Errorf("reading the status: %w", err)
	}
	return nil
}
