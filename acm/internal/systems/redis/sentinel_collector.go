package redis

import (
	"context"
	"slices"
	"time"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/process/recovery"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/collectorapi"
	"assent.dev/assent/acm/internal/systems/common/election"
	"assent.dev/assent/acm/internal/systems/redis/client"
	"assent.dev/assent/operator/api/connection"
)

const (
	defaultSentinelPort = 26379
	sentinelAnnotation  = "assent.dev/sentinel-port"
	// noPort in an annotation says that the pod has no such process.
	noPort = "none"
)

// sentinelCollector asks the servers and Sentinels of one application.
type sentinelCollector struct {
	access
	application string
	// known remembers which Sentinel a pod had last.
	known map[string]string
	// partOfSet remembers what the pods of each set run, for the time in which one is missing.
	partOfSet map[string]connection.RedisPart
	// shard is the one that was last seen with a master.
	shard    *facts.Shard
	election election.Tracker
	offsets  offsets
}

// Kind returns the constructor of collectors for servers with Sentinels. The credentials are below dir: see client.Secrets.
func Kind(dir string) collectorapi.Kind {
	return func(a decision.ApplicationRef, settings map[string]any) collectorapi.Collector {
		c := &sentinelCollector{access: accessTo(dir, a, settings), application: a.Name, known: map[string]string{}, partOfSet: map[string]connection.RedisPart{}}
		c.offsets.Window = collectorapi.MaxLag(settings)
		return c
	}
}

// process is the answer of a pod's server or Sentinel. absent is true if the pod is not meant to run this process.
type process[T any] struct {
	ask.Answer[T]
	absent bool
}

// target has the answers of one pod.
type target struct {
	pod      string
	server   process[client.Server]
	sentinel process[client.Watch]
}

// Collect queries the server and the Sentinel of every running pod in parallel, and returns the facts. It never fails as a whole:
// a process that does not answer is unknown.
func (c *sentinelCollector) Collect(ctx context.Context, s *facts.Snapshot, now time.Time) (*facts.Facts, error) {
	return c.buildFacts(c.queryPods(ctx, s), now), nil
}

func (c *sentinelCollector) queryPods(ctx context.Context, s *facts.Snapshot) []*target {
	var servers map[string]ask.Answer[client.Server]
	var asked recovery.Group
	asked.Go(func() { servers = askServers(ctx, c.access, s, client.AskServer) })
	sentinels := ask.Pods(ctx, s, func(ctx context.Context, p *facts.Pod) (*client.Watch, error) {
		address := ask.Address(p, sentinelAnnotation, defaultSentinelPort)
		return askProcess(ctx, c.access, p, address, c.secrets.Sentinel, func(sentinel *client.Client) (*client.Watch, error) {
			return client.AskSentinel(ctx, sentinel, c.application)
		})
	})
	asked.Wait()
	var targets []*target
	for pod, p := range s.Pods().All() {
		targets = append(targets, &target{
			pod:      pod,
			server:   process[client.Server]{servers[pod], p.Annotations[portAnnotation] == noPort},
			sentinel: process[client.Watch]{sentinels[pod], p.Annotations[sentinelAnnotation] == noPort},
		})
	}
	c.markAbsentProcesses(s, targets)
	return targets
}

// markAbsentProcesses handles an application whose Sentinels have a set of their own. A process that a set's containers do not show is
// then absent, unless it answers. A Sentinel that has answered once in a pod counts as down when it is silent.
func (c *sentinelCollector) markAbsentProcesses(s *facts.Snapshot, targets []*target) {
	for _, p := range s.Pods().All() {
		if !p.Missing() {
			c.partOfSet[p.Set] = connection.RedisPart(p.RedisPart)
		}
	}
	partOf := func(t *target) connection.RedisPart { return c.partOfSet[s.Pods().Get(t.pod).Set] }
	if !slices.ContainsFunc(targets, func(t *target) bool { return partOf(t) == connection.OnlySentinel }) {
		return
	}
	for _, t := range targets {
		switch {
		case partOf(t) == connection.OnlySentinel && t.server.Value == nil:
			t.server.absent = true
		case partOf(t) == connection.OnlyServer && t.sentinel.Value == nil && c.known[t.pod] == "":
			t.sentinel.absent = true
		}
	}
}
