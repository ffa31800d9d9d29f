package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// countLastCopies counts each node's complete copies of partitions that have no replica in sync. Such partitions exist since
// Kafka 4 (KIP-966). A replica that drops out below min.insync.replicas stays eligible to lead, because nothing is
// committed without it. The last replica in sync drops out, too, when it is down. If no replica is eligible, the last
// eligible replicas have the most data. Metadata reports neither list.
func (c *client) countLastCopies(ctx context.Context, topics []kmsg.MetadataResponseTopic) (map[int32]int, error) {
	asked := kmsg.NewPtrDescribeTopicPartitionsRequest()
	for _, t := range topics {
		if slices.ContainsFunc(t.Partitions, func(p kmsg.MetadataResponseTopicPartition) bool { return len(p.ISR) == 0 }) {
			asked.Topics = append(asked.Topics, kmsg.DescribeTopicPartitionsRequestTopic{Topic: *t.Topic})
		}
	}
	if len(asked.Topics) == 0 {
		return nil, nil
	}
	if err := c.loadAPIVersions(ctx); err != nil {
		return nil, err
	}
	if !c.supportedKeys[asked.Key()] {
		return nil, nil
	}
	found := map[int32]int{}
	for {
		response, err := asked.RequestWith(ctx, c)
		if err != nil {
			return nil, fmt.Errorf("listing the eligible leader replicas: %w", err)
		}
		for _, t := range response.Topics {
			err := kerr.ErrorForCode(t.ErrorCode)
			deletedMeanwhile := errors.Is(err, kerr.UnknownTopicOrPartition)
			if err != nil && !deletedMeanwhile {
				return nil, fmt.Errorf("listing the eligible leader replicas: %w", err)
			}
			for _, p := range t.Partitions {
				for _, node := range nodesWithCompleteCopies(p) {
					found[node]++
				}
			}
		}
		if response.NextCursor == nil {
			return found, nil
		}
		asked.Cursor = &kmsg.DescribeTopicPartitionsRequestCursor{Topic: response.NextCursor.Topic, Partition: response.NextCursor.Partition}
	}
}

// nodesWithCompleteCopies returns the nodes with the last complete copies of a partition, or nil while a replica is in sync.
func nodesWithCompleteCopies(p kmsg.DescribeTopicPartitionsResponseTopicPartition) []int32 {
	switch {
	case len(p.ISR) > 0:
		return nil
	case len(p.EligibleLeaderReplicas) > 0:
		return p.EligibleLeaderReplicas
	}
	return p.LastKnownELR
}
