package redis

import (
	"context"
	"net"
	"strconv"
	"strings"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/collectorapi"
	"assent.dev/assent/acm/internal/systems/common/replicas"
	"assent.dev/assent/acm/internal/systems/redis/client"
)

// ReplicationKind returns the constructor of collectors for a primary with replicas and without Sentinels.
func ReplicationKind(dir string) collectorapi.Kind {
	return func(a decision.ApplicationRef, settings map[string]any) collectorapi.Collector {
		to := accessTo(dir, a, settings)
		query := func(ctx context.Context, p *facts.Pod) (*client.Replication, error) {
			address := ask.Address(p, portAnnotation, to.port)
			return askProcess(ctx, to, p, address, to.secrets.Server, func(c *client.Client) (*client.Replication, error) {
				return to.readReplication(ctx, c, p, address)
			})
		}
		return replicas.WithConditions(replicas.Collector(query, serverOf, collectorapi.MaxLag(settings), to.Close), setConditions)
	}
}

// setConditions gives each pod's member the condition in its answer, and what that says about its files.
func setConditions(members map[string]*facts.Member, answers map[string]ask.Answer[client.Replication]) {
	for pod, a := range answers {
		if a.Value == nil {
			members[pod].Condition = client.ConditionOfFailure(a.Failure)
		} else {
			members[pod].Condition = a.Value.Condition
			members[pod].DataDir = a.Value.LostDir
			members[pod].Unsaved = a.Value.Unsaved && !a.Value.Volatile
		}
	}
}

// readReplication reads the state of the pod's server at the address.
func (a access) readReplication(ctx context.Context, c *client.Client, p *facts.Pod, address string) (*client.Replication, error) {
	r, err := client.AskReplication(ctx, c)
	if err != nil {
		return nil, err
	}
	isEmptied, dir, err := client.EmptiedByRestart(ctx, c, p)
	if err != nil {
		return nil, err
	}
	r.LostDir = dir
	r.Volatile = r.Volatile || isEmptied
	login, err := a.secrets.To(address).Whole()
	r.ConnectionSettings = [3]any{login, a.secrets.Encrypts(address), p.Annotations[portAnnotation]}
	return r, err
}

// serverOf converts a server's answer for package replicas.
func serverOf(r *client.Replication) *replicas.Server {
	info := r.Info
	s := &replicas.Server{RequestsPerSecond: ask.Number(info["instantaneous_ops_per_sec"]), Connections: ask.Number(info["connected_clients"])}
	s.ConnectionSettings = r.ConnectionSettings
	s.History = historyOf(info["master_replid"], r.PreviousID)
	s.Persists = new(!r.Volatile)
	s.DiskError = r.DiskError
	s.CopyUnsaved = r.WritesFirstLog && !r.Volatile
	for _, line := range r.Replicas {
		s.Links = append(s.Links, linkOf(r, ask.Fields(strings.ReplaceAll(line, ",", "\n"), "=")))
	}
	if info["role"] == "master" {
		s.Log = info["master_replid"]
		s.Ends = []replicas.Position{parseOffset(info["master_repl_offset"])}
		s.Position = s.Ends[0].Offset
		s.Needed = r.MinReplicas
		s.NeededIsMax = r.MinReplicasIsMax
		return s
	}
	at := parseOffset(info["slave_repl_offset"])
	s.Position = at.Offset
	s.Source = &replicas.Source{Host: info["master_host"], Log: info["master_replid"], Received: at, Applied: at, LagInLink: r.IsDragonfly()}
	switch {
	case info["loading"] == "1", info["master_sync_in_progress"] == "1":
		s.Source.State = replicas.Copying
	case info["master_link_status"] == "up":
		s.Source.State = replicas.Streaming
	default:
		s.Source.Problem = "its master_link_status is down"
	}
	return s
}

// linkOf converts the fields of a line such as slave0 in INFO.
func linkOf(r *client.Replication, fields map[string]string) replicas.Link {
	if r.IsDragonfly() {
		return dragonflyLink(fields)
	}
	online := fields["state"] == "online"
	return replicas.Link{
		Key: net.JoinHostPort(fields["ip"], fields["port"]), Host: fields["ip"], Copying: !online, Acknowledges: online, Received: new(parseOffset(fields["offset"])),
	}
}

func parseOffset(text string) replicas.Position {
	n, _ := strconv.ParseInt(text, 10, 64) //nolint:errcheck // 0 is as far behind as can be
	return replicas.Position{Offset: n}
}
