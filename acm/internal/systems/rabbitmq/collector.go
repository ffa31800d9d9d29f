package rabbitmq

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/bound"
	"assent.dev/assent/acm/internal/systems/common/collectorapi"
	"assent.dev/assent/acm/internal/systems/common/match"
	"assent.dev/assent/acm/internal/systems/common/web"
)

const (
	defaultPort       = 15672
	portAnnotation    = "assent.dev/rabbitmq-port"
	metricsPort       = 15692
	metricsAnnotation = "assent.dev/rabbitmq-metrics-port"
)

// Collector asks the nodes of one cluster.
type Collector struct {
	port int
	api  api
	// known remembers which node a pod runs.
	known    map[string]string
	mixed    match.Mixed
	progress progress
}

// Kind returns the constructor of collectors. The login (keys username and password; the user needs the tag "monitoring") and the
// certificates (ca.crt, tls.crt, tls.key) are in the folder <dir>/<namespace>/<application>. With an empty dir, the user is guest.
func Kind(dir string) collectorapi.Kind {
	return func(a decision.ApplicationRef, settings map[string]any) collectorapi.Collector {
		secrets := collectorapi.Credentials(dir, a, settings)
		return &Collector{port: collectorapi.Port(settings, defaultPort), api: api{web.New(secrets, a.Namespace), secrets}, known: map[string]string{}, mixed: match.Mixed{}}
	}
}

// Collect queries every running pod in parallel. It then reads the queues from one node that has answered, since each knows all.
// It never fails as a whole: a node that does not answer is unknown.
func (c *Collector) Collect(ctx context.Context, s *facts.Snapshot, now time.Time) (*facts.Facts, error) {
	answers := ask.Pods(ctx, s, func(ctx context.Context, p *facts.Pod) (*node, error) {
		return c.api.queryNode(ctx, ask.Address(p, portAnnotation, c.port), ask.Address(p, metricsAnnotation, metricsPort))
	})
	k := &cluster{answers: answers, foreign: map[string]bool{}, whyNoGoal: map[string]string{}, queuesErr: errors.New("no node answers")}
	k.matchPods(c.known, s.Pods())
	k.required = c.progress.requiredIndexes(answers, now)
	err := k.findForeignNodes()
	k.updateMixed(c.mixed, err != nil || len(k.foreign) > 0)
	if err != nil {
		k.queuesErr = err
		return k.buildFacts(), nil
	}
	for _, pod := range slices.Sorted(maps.Keys(answers)) {
		if answers[pod].Value != nil && !k.foreign[pod] {
			c.loadQueues(ctx, k, ask.Address(s.Pods().Get(pod), portAnnotation, c.port))
			break
		}
	}
	return k.buildFacts(), nil
}

// loadQueues reads the queues into k from the node at the address. It also reads their commit indexes where the metrics are not enough.
func (c *Collector) loadQueues(ctx context.Context, k *cluster, address string) {
	listing, cancel := context.WithTimeout(ctx, ask.TimeLimit(ctx, ask.Timeout))
	defer cancel()
	k.queues, k.queuesErr = c.api.listQueues(listing, address)
	if k.queuesErr != nil {
		k.queues = nil
		k.queuesErr = errors.New(bound.Reason(k.queuesErr))
		return
	}
	comparing, cancel := context.WithTimeout(ctx, ask.TimeLimit(ctx, ask.Timeout))
	defer cancel()
	c.progress.applyCommitGoals(k, func(q queue) (float64, error) { return c.api.commitIndex(comparing, address, q) })
}

// Close frees the connections.
func (c *Collector) Close() { c.api.Close() }
