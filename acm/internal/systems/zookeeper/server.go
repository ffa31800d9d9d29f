package zookeeper

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"assent.dev/assent/acm/internal/process/recovery"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/bound"
	"assent.dev/assent/acm/internal/systems/common/web"
)

// server is what one member says of itself.
type server struct {
	// mode is leader, follower, observer or standalone; empty when it does not serve.
	mode string
	// zxid of the last transaction that it has: the epoch in the upper half, a number within it in the lower one.
	zxid uint64
	// connections are nil when not told.
	connections *float64
	// inStep are the voters that the leader has in step, itself included, and size all that there are; 0 when not told.
	inStep, size int
	// followers are those that the leader has in step, with a vote or without.
	followers int
	// id is the member's own, and voters are the addresses of the configuration's by id; both empty when not told.
	id     string
	voters map[string]string
	// groups are the weights of the voters by group and id; empty for a plain majority.
	groups map[string]map[string]float64
	// refused are the reasons why the member did not answer some commands.
	refused []string
}

// look asks one member everything. It fails when not even its mode can be told.
func (c *Collector) look(ctx context.Context, client, admin string) (*server, error) {
	words := []string{"srvr", "mntr", "conf"}
	replies, errs := make([]string, len(words)), make([]error, len(words))
	var asked recovery.Group
	for i, w := range words {
		asked.Go(func() { replies[i], errs[i] = c.words.ask(ctx, client, w) })
	}
	asked.Wait()
	idle := errors.Is(errs[0], errIdle)
	if errs[0] != nil && !idle {
		return nil, errs[0]
	}
	s := &server{}
	if !idle {
		if err := s.readMode(replies[0]); err != nil {
			return nil, err
		}
	}
	if errs[1] == nil {
		s.readFigures(ask.Fields(strings.ReplaceAll(replies[1], "zk_", ""), "\t"))
	}
	if errs[2] == nil {
		s.readConfiguration(replies[2])
	}
	if errs[1] != nil || errs[2] != nil {
		s.askAdmin(ctx, c.web, admin, errors.Join(errs[1], errs[2]))
	}
	return s, bound.Members(len(s.voters))
}

// readMode takes the reply to srvr.
func (s *server) readMode(reply string) error {
	f := ask.Fields(reply, ": ")
	zxid, err := strconv.ParseUint(f["Zxid"], 0, 64)
	if err != nil {
		return fmt.Errorf("reading the reply to srvr: Zxid %q", f["Zxid"])
	}
	if s.zxid = zxid; f["Mode"] != "read-only" { // that one is cut off from the others and serves what it had
		s.mode = f["Mode"]
	}
	s.connections = ask.Number(f["Connections"])
	return nil
}

// readFigures takes what mntr and the AdminServer's monitor have in common.
func (s *server) readFigures(f map[string]string) {
	synced, told := number(f["synced_followers"])
	if f["server_state"] != leader || !told {
		return
	}
	s.size, _ = number(f["quorum_size"])
	withoutVote, _ := number(f["synced_non_voting_followers"])
	s.inStep, s.followers = 1+synced-withoutVote, synced
	// With leaderServes=no it takes no clients, and says only here that it leads.
	if s.mode == "" && s.inStep > s.size/2 {
		s.mode = leader
	}
}

// number reads a count. With metricsProvider.className=...PrometheusMetricsProvider all are floating point, such as 2.0
// (MonitorCommand.print).
func number(text string) (count int, told bool) {
	n, err := strconv.ParseFloat(text, 64)
	return int(n), err == nil
}

// readConfiguration takes the reply to conf: server.1=host:2888:3888:participant, a line each.
func (s *server) readConfiguration(reply string) {
	f := ask.Fields(reply, "=")
	s.id = f["serverId"]
	voters := map[string]string{}
	for name, value := range f {
		if id, ok := strings.CutPrefix(name, "server."); ok && !strings.Contains(value, ":observer") {
			voters[id] = value
		}
	}
	if len(voters) > 0 {
		s.voters, s.groups = voters, groupsIn(f, voters)
	}
}

// groupsIn reads a hierarchical quorum: group.1=1:2:3 and weight.1=2. A server is in one group, and weighs 1 by default
// (the administrator's guide, "Cluster Options").
func groupsIn(conf, voters map[string]string) map[string]map[string]float64 {
	groups, placed := map[string]map[string]float64{}, map[string]bool{}
	for name, ids := range conf {
		group, ok := strings.CutPrefix(name, "group.")
		if !ok || bound.Names(group) != nil {
			continue
		}
		for id := range strings.SplitSeq(ids, ":") {
			if _, votes := voters[id]; !votes || placed[id] {
				continue
			}
			if placed[id] = true; groups[group] == nil {
				groups[group] = map[string]float64{}
			}
			groups[group][id] = *cmp.Or(ask.Number(conf["weight."+id]), new(1.0))
		}
	}
	return groups
}

// askAdmin asks the AdminServer what the words did not tell.
func (s *server) askAdmin(ctx context.Context, client *web.Client, address string, untold error) {
	figures, err := command(ctx, client, address, "monitor")
	if err == nil {
		s.readFigures(figures.texts())
	}
	view, viewErr := command(ctx, client, address, "voting_view")
	if viewErr == nil {
		s.readView(view)
	}
	if err := errors.Join(err, viewErr); err != nil && s.mode != "" {
		s.refused = strings.Split(bound.Reason(errors.Join(untold, err)), "\n")
	}
}

// readView takes the configuration from the AdminServer.
func (s *server) readView(r reply) {
	view, ok := r["current_config"].(map[string]any)
	if !ok || len(view) == 0 {
		return
	}
	s.voters = map[string]string{}
	for id, entry := range view {
		s.voters[id] = ""
		if e, ok := entry.(map[string]any); ok {
			if addresses, ok := e["server_addresses"].([]any); ok && len(addresses) > 0 {
				s.voters[id] = fmt.Sprint(addresses[0])
			}
		}
	}
}

// reply is an answer of the AdminServer.
type reply map[string]any

func (r reply) texts() map[string]string {
	texts := map[string]string{}
	for name, value := range r {
		texts[name] = fmt.Sprint(value)
	}
	return texts
}

// command asks the AdminServer. It says 200 also when it has nothing to tell, with the reason as error.
func command(ctx context.Context, client *web.Client, address, name string) (reply, error) {
	r := reply{}
	if err := client.Get(ctx, client.URL(address, "/commands/"+name), &r); err != nil {
		return nil, fmt.Errorf("asking the AdminServer for %s: %w", name, err)
	}
	if text, failed := r["error"].(string); failed {
		return nil, fmt.Errorf("the AdminServer's reply to %s: %s", name, text)
	}
	return r, nil
}
