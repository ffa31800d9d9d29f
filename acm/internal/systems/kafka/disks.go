package kafka

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"assent.dev/assent/acm/internal/process/recovery"
	"assent.dev/assent/acm/internal/systems/common/bound"
)

const (
	// disksEvery is how often a broker is asked what is on its disks.
	disksEvery = time.Minute
	// disksAtOnce is how many brokers are asked for that at a time. The replies of all together would not fit into memory.
	disksAtOnce = 3
)

// checkDisks fails if a broker has a topic on its disks that the table lacks. Kafka does not list topics that the user may not describe.
func (c *Collector) checkDisks(ctx context.Context, k *cluster, t *partitionTable, now time.Time) error {
	var due []string
	for _, pod := range k.bestInformedBrokers(len(k.answers)) {
		if now.Sub(c.disksCheckedAt[c.listenerOf(k.pods.Get(pod))]) >= disksEvery {
			due = append(due, pod)
		}
	}
	if len(due) == 0 {
		return nil
	}
	listed := make(map[string]bool, len(t.topics))
	for _, topic := range t.topics {
		listed[*topic.Topic] = true
	}
	errs := make([]error, len(due))
	slots := make(chan struct{}, disksAtOnce)
	var asked recovery.Group
	for i, pod := range due {
		slots <- struct{}{}
		asked.Go(func() {
			defer func() { <-slots }()
			errs[i] = c.clients[c.listenerOf(k.pods.Get(pod))].checkDisks(ctx, pod, listed)
		})
	}
	asked.Wait()
	for i, pod := range due {
		if errs[i] == nil {
			c.disksCheckedAt[c.listenerOf(k.pods.Get(pod))] = now
		}
	}
	return cmp.Or(errs...)
}

// checkDisks fails if the log directories of the pod's broker have a topic that is not listed.
func (c *client) checkDisks(ctx context.Context, pod string, listed map[string]bool) error {
	r := kmsg.NewPtrDescribeLogDirsRequest()
	r.Topics = nil
	response, err := r.RequestWith(ctx, c)
	if err == nil {
		defer c.refundLastReply(ctx)
		err = kerr.ErrorForCode(response.ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("listing the log directories of %s: %w", pod, err)
	}
	for _, dir := range response.Dirs {
		for _, topic := range dir.Topics {
			if err := bound.Names(topic.Topic); err != nil {
				return err
			}
			if !listed[topic.Topic] {
				return fmt.Errorf("%s holds topic %s, which is not listed; the user needs Describe and DescribeConfigs on all topics", pod, topic.Topic)
			}
		}
	}
	return nil
}
