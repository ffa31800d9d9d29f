package mongodb

import (
	"cmp"
	"context"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/collectorapi"
	"assent.dev/assent/acm/internal/systems/mongodb/client"
)

const (
	defaultPort    = 27017
	portAnnotation = "assent.dev/mongodb-port"

	fsyncLock = "fsyncLock"
)

// Kind returns the constructor of collectors. The folder <dir>/<namespace>/<application> has username and password, and ca.crt, tls.crt and
// tls.key for TLS. With an empty dir there are no credentials.
func Kind(dir string) collectorapi.Kind {
	return func(a decision.ApplicationRef, settings map[string]any) collectorapi.Collector {
		port := collectorapi.Port(settings, defaultPort)
		secrets := collectorapi.Credentials(dir, a, settings)
		servers := client.NewServers(secrets, a.Namespace)
		all := &replicaSets{hosts: map[string]string{}}
		return &ask.Each[member]{
			Query: func(ctx context.Context, p *facts.Pod) (*member, error) {
				return queryMember(ctx, servers, ask.Address(p, portAnnotation, port))
			},
			Facts: func(s *facts.Snapshot, answers map[string]ask.Answer[member], now time.Time) *facts.Facts {
				used := map[string]bool{}
				for _, p := range s.Pods().All() {
					used[ask.Address(p, portAnnotation, port)] = true
				}
				servers.KeepOnly(func(address string) bool { return used[address] })
				return all.buildFacts(s.Pods(), answers, decision.Unix(now))
			},
			Locate: func(ctx context.Context, p *facts.Pod) ([]string, error) {
				return dataDirs(ctx, servers, ask.Address(p, portAnnotation, port))
			},
			Free: servers.Close,
		}
	}
}

// member is the answer of one server.
type member struct {
	*client.Status
	// Config is nil when the server is no member.
	Config *client.Config `json:"config,omitempty"`
	// Backup names the sign of a running backup; empty when there is none.
	Backup string `json:"backup,omitempty"`
}

// queryMember reads a server's status. If the server is a member of a replica set, it also reads the configuration and checks for a backup.
func queryMember(ctx context.Context, servers *client.Servers, address string) (*member, error) {
	status, err := servers.Status(ctx, address)
	if err != nil {
		return nil, err
	}
	m := &member{Status: status}
	if len(status.Members) == 0 {
		return m, nil
	}
	m.Config, err = servers.Config(ctx, address)
	if err != nil {
		return nil, err
	}
	m.Backup, err = runningBackup(ctx, servers, address)
	return m, err
}

// dataDirs returns storage.dbPath. getCmdLineOpts leaves it out if neither an argument nor the configuration file sets it.
func dataDirs(ctx context.Context, servers *client.Servers, address string) ([]string, error) {
	var options struct {
		Parsed struct {
			Storage struct {
				Path string `bson:"dbPath"`
			} `bson:"storage"`
		} `bson:"parsed"`
	}
	err := servers.Run(ctx, address, bson.D{{Key: "getCmdLineOpts", Value: 1}}, &options)
	return []string{cmp.Or(options.Parsed.Storage.Path, "/data/db")}, err
}

// runningBackup returns the sign of a running backup: "fsyncLock", "mongodump", "backup cursor", or "" for none. mongodump shows no
// operation between two batches, so its connection counts.
func runningBackup(ctx context.Context, servers *client.Servers, address string) (string, error) {
	var operations struct {
		Dumps  []bson.Raw `bson:"inprog"`
		Locked bool       `bson:"fsyncLock"`
	}
	err := servers.Run(ctx, address, bson.D{{Key: "currentOp", Value: 1}, {Key: "$all", Value: true}, {Key: "appName", Value: "mongodump"}}, &operations)
	switch {
	case err != nil:
		return "", err
	case operations.Locked:
		return fsyncLock, nil
	case len(operations.Dumps) > 0:
		return "mongodump", nil
	}
	var server struct {
		Engine struct {
			CursorOpen bool `bson:"backupCursorOpen"`
		} `bson:"storageEngine"`
	}
	statusCommand := bson.D{{Key: "serverStatus", Value: 1}}
	for _, largeSection := range []string{"locks", "metrics", "repl", "tcmalloc", "wiredTiger"} {
		statusCommand = append(statusCommand, bson.E{Key: largeSection, Value: 0})
	}
	if err := servers.Run(ctx, address, statusCommand, &server); err != nil {
		return "", err
	}
	if !server.Engine.CursorOpen {
		return "", nil
	}
	return "backup cursor", nil
}
