package rabbitmq

import (
	"context"
	"fmt"
	"math"
	"net/url"
)

// goal is the log entry that a new copy must reach when the metrics omit the older copies.
type goal struct {
	entry   float64
	reached bool
}

// applyCommitGoals raises k.required to the commit index for queues whose metrics name some copies and omit others. A named copy may be
// empty, and the metrics offer nothing to compare it with. The commit index costs one request for each queue. So it is read
// once, and again when a copy has lost entries.
func (p *progress) applyCommitGoals(k *cluster, readCommitIndex func(queue) (float64, error)) {
	goals := map[string]goal{}
	for _, q := range k.queues {
		least, hasOldAndNewCopies := k.lowestNamedIndex(q)
		if !hasOldAndNewCopies {
			continue
		}
		key := q.fullName()
		g, known := p.goals[key]
		lostEntries := g.reached && least < g.entry
		if !known || lostEntries {
			entry, err := readCommitIndex(q)
			if err != nil {
				k.whyNoGoal[key] = fmt.Sprintf("cannot read the commit index of queue %s yet: %v", key, err)
				continue
			}
			g = goal{entry: entry}
		}
		g.reached = least >= g.entry
		goals[key] = g
		k.required[key] = max(k.required[key], g.entry)
	}
	p.goals = goals
}

// lowestNamedIndex returns the lowest log index of the queue's copies that were created by RabbitMQ 4.2 or later.
// hasOldAndNewCopies is true if there are both such copies and older ones.
func (k *cluster) lowestNamedIndex(q queue) (least float64, hasOldAndNewCopies bool) {
	least = math.Inf(1)
	omitted := false
	for _, name := range q.Online {
		reported := k.answers[k.podOf[name]].Value
		if q.Type != quorumQueue || reported == nil || reported.indexes == nil || !reported.omitsOldCopies {
			continue
		}
		if n, named := reported.indexes.byQueue[q.fullName()]; named {
			least = min(least, n)
		} else {
			omitted = true
		}
	}
	return least, omitted && !math.IsInf(least, 1)
}

// commitIndex reads from the node at the address the last entry of a quorum queue that a majority has.
func (a api) commitIndex(ctx context.Context, address string, q queue) (float64, error) {
	var copies []struct {
		Entry any `json:"Commit Index"` // a text where the node does not answer
	}
	if err := a.getJSON(ctx, address, "queues/quorum/"+url.PathEscape(q.Vhost)+"/"+url.PathEscape(q.Name)+"/status", &copies); err != nil {
		return 0, err
	}
	last := -1.0
	for _, c := range copies {
		if n, isNumber := c.Entry.(float64); isNumber {
			last = max(last, n)
		}
	}
	if last < 0 {
		return 0, fmt.Errorf("no copy of queue %s answers", q.fullName())
	}
	return last, nil
}
