package httpjson

import (
	"context"
	"maps"
	"time"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/process/recovery"
	"assent.dev/assent/acm/internal/systems/common/collectorapi"
	"assent.dev/assent/acm/internal/systems/common/election"
	"assent.dev/assent/acm/internal/systems/common/web"
)

const (
	defaultPort    = 8080
	portAnnotation = "assent.dev/http-port"
)

// Collector asks one application.
type Collector struct {
	application decision.ApplicationRef
	port        int
	settings    *Settings
	invalid     error
	// ofTeam: a Policy is in force, whose mappings run in a sandbox.
	ofTeam bool
	// web shows the application's credentials, and anonymous none.
	web, anonymous *web.Client
	// fields are those of members that some pod has told.
	fields   map[string]bool
	election election.Tracker
}

// Kind makes collectors. What the servers want to see is in the folder <dir>/<namespace>/<application>: username and
// password, or token, and ca.crt for https. An empty dir means that they want nothing.
func Kind(dir string) collectorapi.Kind {
	return func(a decision.ApplicationRef, settings map[string]any) collectorapi.Collector {
		secrets := collectorapi.Credentials(dir, a, settings)
		c := &Collector{application: a, port: collectorapi.Port(settings, defaultPort), web: web.New(secrets, a.Namespace), fields: map[string]bool{}}
		c.anonymous, c.ofTeam = web.New(secrets.Anonymous(), a.Namespace), secrets.Given != nil
		c.settings, c.invalid = Parse(settings)
		return c
	}
}

// Close frees the connections.
func (c *Collector) Close() {
	c.web.Close()
	c.anonymous.Close()
}

// collection is one run of a Collector.
type collection struct {
	*Collector
	pods *facts.Snapshot
	// addresses are $pods.
	addresses map[string]any
	more      further
	shards    shardReports
}

// Collect asks all pods and all addresses at the same time, and then for each item of their answers. It fails when the settings are
// wrong; who does not answer is unknown.
func (c *Collector) Collect(ctx context.Context, s *facts.Snapshot, now time.Time) (*facts.Facts, error) {
	if c.invalid != nil {
		return nil, c.invalid
	}
	if c.ofTeam {
		ctx = context.WithValue(ctx, teamKey{}, c.application.Namespace)
	}
	run := &collection{Collector: c, pods: s, addresses: map[string]any{}, more: further{raw: map[string]any{}, unknown: map[string]any{}}}
	for name, p := range s.Pods().All() {
		run.addresses[name] = p.IP
	}
	f := &facts.Facts{Replace: true}
	raw, unknown := map[string]any{}, map[string]any{}
	var asked recovery.Group
	told := &cluster{}
	if q := c.settings.Cluster; q != nil {
		asked.Go(func() { told = run.askCluster(ctx, q) })
	}
	for name, q := range c.settings.More {
		if q.Each == "" {
			asked.Go(func() { run.askMore(ctx, name) })
		}
	}
	if q := c.settings.Pod; q != nil {
		f.Members = run.askPods(ctx, q, raw, unknown)
	}
	asked.Wait()
	if f.Members == nil {
		f.Members = told.members
	}
	maps.Copy(raw, told.raw)
	maps.Copy(unknown, told.unknown)
	for name := range c.settings.More {
		delete(raw, name) // a key of the cluster's answer must not pass for the answer to this question
	}
	maps.Copy(raw, run.more.raw)
	maps.Copy(unknown, run.more.unknown)
	f.Members = run.completeMembers(ctx, f.Members, raw, unknown)
	if f.Shards = told.shards; c.settings.mergesShards() {
		f.Shards = run.shards.merged(f.Members, unknown)
	}
	if len(unknown) > 0 {
		raw["unknown"] = unknown
	}
	f.Raw, f.Election = raw, c.observe(f.Members, told, decision.Unix(now))
	return f, nil
}
