package kafka

import (
	"context"
	"maps"
	"slices"
	"time"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/bound"
	"assent.dev/assent/acm/internal/systems/common/collectorapi"
	"assent.dev/assent/acm/internal/systems/common/election"
)

const (
	defaultPort    = 9092
	portAnnotation = "assent.dev/kafka-port"
	// tableTimeout is how long one broker may take to list all partitions.
	tableTimeout = 3 * time.Second
	// disksEvery is how often brokers are asked what is on their disks.
	disksEvery = time.Minute
	// brokersToAsk are how many brokers are asked for the partitions until one tells them.
	brokersToAsk = 2
)

// Collector asks the nodes of one cluster.
type Collector struct {
	port    int
	open    func(listener) *client
	clients map[listener]*client
	// places remembers the pods of nodes.
	places map[int32]string
	// clusters remembers the cluster ID of pods.
	clusters map[string]string
	// voters are the pods of the controllers, as last told.
	voters []string
	// readers are the pods that refuse connections.
	readers map[string]reader
	// complete is when the topic list last covered everything on a broker's disks.
	complete map[listener]time.Time
	election election.Tracker
}

// Kind makes collectors. What the brokers want to see is in the folder <dir>/<namespace>/<application>: username,
// password and perhaps mechanism for SASL, ca.crt, tls.crt and tls.key for TLS. An empty dir means that they want
// nothing.
func Kind(dir string) collectorapi.Kind {
	return func(a decision.ApplicationRef, settings map[string]any) collectorapi.Collector {
		open := func(l listener) *client {
			return newClient(l, a.Namespace, collectorapi.Credentials(dir, a, settings).To(l.address))
		}
		return &Collector{
			port: collectorapi.Port(settings, defaultPort), open: open, clients: map[listener]*client{}, places: map[int32]string{}, readers: map[string]reader{},
			complete: map[listener]time.Time{}, clusters: map[string]string{},
		}
	}
}

// Collect asks every pod that Kubernetes runs who leads, and the best informed broker for the partitions. It never
// fails as a whole: what is not told is unknown.
func (c *Collector) Collect(ctx context.Context, s *facts.Snapshot, now time.Time) (*facts.Facts, error) {
	c.connect(s)
	due := func(l listener) bool { return now.Sub(c.complete[l]) >= disksEvery }
	answers := ask.Pods(ctx, s, func(ctx context.Context, p *facts.Pod) (*report, error) {
		return c.clients[c.listener(p)].ask(ctx, due(c.listener(p)))
	})
	strangers := c.strangers(answers)
	k := newCluster(s.Pods(), answers)
	// A node that did not report the quorum may still wait for a controller, which blocks its connection.
	c.connect(s)
	k.place(c.places)
	t, noTable := c.table(ctx, k)
	if hidden := k.hidden(t); hidden != "" {
		t, noTable = nil, hidden
	} else if t != nil {
		for pod, a := range k.answers {
			if l := c.listener(s.Pods().Get(pod)); a.Value != nil && due(l) {
				c.complete[l] = now
			}
		}
	}
	k.follow(c.readers, now)
	if k.quorum != nil {
		c.voters = k.voters()
	}
	f := k.facts(t, noTable)
	for _, pod := range strangers {
		f.Members[pod].Unknown["shards"] = "its node was last seen in another cluster"
	}
	c.recall(k, f)
	f.Election = c.observe(k, decision.Unix(now))
	return f, nil
}

// strangers are the silent pods that were last seen in another cluster than the one that answers.
func (c *Collector) strangers(answers map[string]ask.Answer[report]) []string {
	var pods []string
	present := map[string]bool{}
	for _, r := range ask.Values(answers) {
		present[r.cluster] = true
	}
	delete(present, "")
	maps.DeleteFunc(c.clusters, func(pod, _ string) bool { _, exists := answers[pod]; return !exists })
	for pod, a := range answers {
		if a.Value != nil {
			c.clusters[pod] = a.Value.cluster
		} else if was := c.clusters[pod]; was != "" && len(present) > 0 && !present[was] {
			pods = append(pods, pod)
		}
	}
	return pods
}

// connect has one client for each pod's listener that is ready to ask, and no others.
func (c *Collector) connect(s *facts.Snapshot) {
	c.disconnect(func(_ listener, client *client) bool { return client.stuck.Load() })
	used := map[listener]bool{}
	for _, p := range s.Pods().All() {
		if l := c.listener(p); p.IP != "" {
			used[l] = true
			if c.clients[l] == nil {
				c.clients[l] = c.open(l)
			}
		}
	}
	c.disconnect(func(l listener, _ *client) bool { return !used[l] })
	maps.DeleteFunc(c.complete, func(l listener, _ time.Time) bool { return !used[l] })
}

func (c *Collector) disconnect(which func(l listener, client *client) bool) {
	for l, client := range c.clients {
		if which(l, client) {
			client.Close()
			delete(c.clients, l)
		}
	}
}

// table asks a broker for the partitions, the best informed first. It says why when none of those that are asked tells.
func (c *Collector) table(ctx context.Context, k *cluster) (*table, string) {
	why := "no broker answers"
	for _, pod := range k.brokers(brokersToAsk) {
		t, err := c.clients[c.listener(k.pods.Get(pod))].table(ctx)
		if err == nil {
			return t, ""
		}
		why = bound.Reason(err)
	}
	return nil, why
}

// recall restores the last known voters while no controller leads.
func (c *Collector) recall(k *cluster, f *facts.Facts) {
	if k.quorum != nil || len(c.voters) == 0 {
		return
	}
	for pod, m := range f.Members {
		m.Voter = new(slices.Contains(c.voters, pod))
		delete(m.Unknown, "voter")
	}
}

// observe gives the election of the controllers; nil while nobody answers, or nobody has ever told who they are.
func (c *Collector) observe(k *cluster, now float64) *facts.Election {
	if q := k.quorum; q != nil {
		return c.election.Observe(k.name(q.leader), int64(q.epoch), false, now)
	}
	answering := 0
	for _, pod := range c.voters {
		if k.answers[pod].Value != nil {
			answering++
		}
	}
	return c.election.ByMajority("", 0, answering, len(c.voters), now)
}

// Close frees the connections.
func (c *Collector) Close() { c.disconnect(func(listener, *client) bool { return true }) }
