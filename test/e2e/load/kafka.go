//go:build !etcdonly

package load

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Topic is what Kafka's writer writes to. It has three partitions, with three replicas each.
const Topic = "writes"

type topic struct {
	*kgo.Client
	seeds kgo.Opt
}

// Kafka writes records with acks=all, to a topic that it makes.
func Kafka(members []string) (Store, error) {
	t := topic{seeds: kgo.SeedBrokers(members...)}
	var err error
	// An idempotent producer would not give a record up when its time is over.
	if t.Client, err = kgo.NewClient(t.seeds, kgo.DisableIdempotentWrite(), kgo.ProducerLinger(0), kgo.MetadataMinAge(100*time.Millisecond), kgo.DisableClientMetrics()); err != nil {
		return nil, err
	}
	return t, patiently(func(ctx context.Context) error {
		_, err := kadm.NewClient(t.Client).CreateTopic(ctx, 3, 3, nil, Topic)
		if errors.Is(err, kerr.TopicAlreadyExists) {
			return nil
		}
		return err
	})
}

func (t topic) Put(ctx context.Context, key, value string) error {
	return t.ProduceSync(ctx, &kgo.Record{Topic: Topic, Key: []byte(key), Value: []byte(value)}).FirstErr()
}

// All reads each partition from its start to what is its end now.
func (t topic) All(ctx context.Context, _ string) (map[string]string, error) {
	ctx, cancel := context.WithTimeout(ctx, readWithin)
	defer cancel()
	ends, err := kadm.NewClient(t.Client).ListEndOffsets(ctx, Topic)
	if err := errors.Join(err, ends.Error()); err != nil || len(ends[Topic]) != 3 {
		return nil, fmt.Errorf("asking where the partitions end: %v: %w", ends, err)
	}
	reader, err := kgo.NewClient(t.seeds, kgo.ConsumeTopics(Topic), kgo.DisableClientMetrics())
	if err != nil {
		return nil, err
	}
	defer reader.Close()
	found, next := map[string]string{}, map[int32]int64{}
	for _, end := range ends[Topic] {
		for next[end.Partition] < end.Offset {
			fetched := reader.PollFetches(ctx)
			if err := fetched.Err(); err != nil {
				return nil, err
			}
			fetched.EachRecord(func(r *kgo.Record) { found[string(r.Key)], next[r.Partition] = string(r.Value), r.Offset+1 })
		}
	}
	return found, nil
}

// Follow has nothing to do: the client learns the brokers from the cluster.
func (topic) Follow([]string) {}

func (t topic) Close() error {
	t.Client.Close()
	return nil
}
