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

// compare sets the required entry for queues whose metrics name some copies and omit others. A named copy may be empty,
// and the metrics offer nothing to compare it with. The commit index costs one request for each queue. So it is asked
// for once, and again when a copy has lost entries.
func (p *progress) compare(k *cluster, committed func(queue) (float64, error)) {
	goals := map[string]goal{}
	for _, q := range k.queues {
		least, mixed := k.named(q)
		if !mixed {
			continue
		}
		key := q.key()
		g, known := p.goals[key]
		if !known || g.reached && least < g.entry {
			entry, err := committed(q)
			if err != nil {
				k.goalless[key] = fmt.Sprintf("not known yet how far copies of %s must be: %v", key, err)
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

// named is the least entry of the queue's copies that began with RabbitMQ 4.2 or later, and whether there are older
// ones beside them.
func (k *cluster) named(q queue) (least float64, mixed bool) {
	least, omitted := math.Inf(1), false
	for _, name := range q.Online {
		reported := k.answers[k.podOf[name]].Value
		if q.Type != quorumQueue || reported == nil || reported.entries == nil || !reported.omits {
			continue
		}
		if n, told := reported.entries.of[q.key()]; told {
			least = min(least, n)
		} else {
			omitted = true
		}
	}
	return least, omitted && !math.IsInf(least, 1)
}

// committed asks the node at the address for the last entry of a quorum queue that a majority has.
func (a api) committed(ctx context.Context, address string, q queue) (float64, error) {
	var copies []struct {
		Entry any `json:"Commit Index"` // a text where the node does not answer
	}
	if err := a.get(ctx, address, "queues/quorum/"+url.PathEscape(q.Vhost)+"/"+url.PathEscape(q.Name)+"/status", &copies); err != nil {
		return 0, err
	}
	last := -1.0
	for _, c := range copies {
		if n, told := c.Entry.(float64); told {
			last = max(last, n)
		}
	}
	if last < 0 {
		return 0, fmt.Errorf("no copy of queue %s answers", q.key())
	}
	return last, nil
}
