package kafka

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/collecttest"
)

const (
	brokers = 3
	// clock is that of the leading controller, in milliseconds.
	clock = 1_764_547_200_000
)

func address(node int) string { return fmt.Sprintf("127.0.88.%d", node+1) }

func pod(node int) string { return fmt.Sprintf("kafka-%d", node) }

// fake is a cluster of three nodes, each broker and controller, that speaks Kafka's protocol. What it cannot play by itself, it is
// told here: copies that are out of sync, and the quorum of controllers.
type fake struct {
	t         *testing.T
	cluster   *kfake.Cluster
	collector *Collector

	mu       sync.Mutex
	metadata *kmsg.MetadataResponse
	versions *kmsg.ApiVersionsResponse
	quorum   kmsg.DescribeQuorumResponseTopicPartition
	// hangs are nodes that take questions and do not answer.
	hangs map[int32]bool
	// stranger is a node of another cluster, if it is set.
	stranger *int32
	// headless brokers wait for a controller that leads.
	headless bool
	// eligible are the pages that tell who may lead partitions with nobody in sync.
	eligible []kmsg.DescribeTopicPartitionsResponse
}

func newFake(t *testing.T, options ...kfake.Opt) *fake {
	t.Helper()
	node := 0
	listen := func(string, string) (net.Listener, error) {
		node++
		return net.Listen("tcp", address(node-1)+":9092")
	}
	cluster, err := kfake.NewCluster(append([]kfake.Opt{kfake.NumBrokers(brokers), kfake.ListenFn(listen)}, options...)...)
	require.NoError(t, err)
	t.Cleanup(cluster.Close)
	f := &fake{t: t, cluster: cluster, hangs: map[int32]bool{}}
	f.collector = Kind("")(decision.ApplicationRef{Namespace: "default", Name: "kafka"}, nil).(*Collector)
	t.Cleanup(func() { f.collector.Close() })
	return f
}

// create makes a topic whose copies are on all brokers, or on as many as are wanted.
func (f *fake) create(c *kgo.Client, topic string, partitions int32, replicas int16, least string) {
	r := kmsg.NewPtrCreateTopicsRequest()
	rt := kmsg.NewCreateTopicsRequestTopic()
	rt.Topic, rt.NumPartitions, rt.ReplicationFactor = topic, partitions, replicas
	rt.Configs = []kmsg.CreateTopicsRequestTopicConfig{{Name: minInSync, Value: &least}}
	r.Topics = append(r.Topics, rt)
	response, err := r.RequestWith(f.t.Context(), c)
	require.NoError(f.t, err)
	require.Zero(f.t, response.Topics[0].ErrorCode)
}

// play makes the topics, remembers what the cluster says by itself, and answers in its place from then on.
func (f *fake) play() *fake {
	c, err := kgo.NewClient(kgo.SeedBrokers(f.cluster.ListenAddrs()...))
	require.NoError(f.t, err)
	defer c.Close()
	f.create(c, "orders", 3, 3, "2")
	f.create(c, "logs", 1, 1, "1")
	for topic, leaders := range map[string][]int32{"orders": {0, 1, 2}, "logs": {0}} {
		for partition, leader := range leaders {
			require.NoError(f.t, f.cluster.MoveTopicPartition(topic, int32(partition), leader))
		}
	}
	all := kmsg.NewPtrMetadataRequest()
	all.Topics = nil
	f.metadata, err = all.RequestWith(f.t.Context(), c)
	require.NoError(f.t, err)
	f.versions, err = kmsg.NewPtrApiVersionsRequest().RequestWith(f.t.Context(), c)
	require.NoError(f.t, err)
	f.versions.ApiKeys = append(f.versions.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: kmsg.DescribeQuorum.Int16(), MaxVersion: 2},
		kmsg.ApiVersionsResponseApiKey{ApiKey: kmsg.DescribeTopicPartitions.Int16()})
	f.leads(2, 7)
	f.cluster.ControlKey(-1, f.answer)
	return f
}

func (f *fake) answer(r kmsg.Request) (kmsg.Response, error, bool) {
	f.cluster.KeepControl()
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.hangs[f.cluster.CurrentNode()] {
		return nil, nil, true
	}
	switch r := r.(type) {
	case *kmsg.ApiVersionsRequest:
		response := *f.versions
		response.Version = min(r.Version, 4)
		return &response, nil, true
	case *kmsg.MetadataRequest:
		response := *f.metadata
		response.Version = r.Version
		if f.stranger != nil && *f.stranger == f.cluster.CurrentNode() {
			response.ClusterID = new("other")
		}
		if r.Topics != nil {
			response.Topics = nil
		}
		return &response, nil, true
	case *kmsg.DescribeTopicPartitionsRequest:
		page := 0
		if r.Cursor != nil {
			page = int(r.Cursor.Partition)
		}
		return &f.eligible[page], nil, true
	case *kmsg.DescribeQuorumRequest:
		if f.headless {
			return nil, nil, true
		}
		response := kmsg.NewPtrDescribeQuorumResponse()
		response.Version = r.Version
		response.Topics = []kmsg.DescribeQuorumResponseTopic{{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumResponseTopicPartition{f.quorum}}}
		return response, nil, true
	}
	return nil, nil, false
}

// leads has a controller lead that hears from all others.
func (f *fake) leads(leader, epoch int32) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.quorum = kmsg.DescribeQuorumResponseTopicPartition{LeaderID: leader, LeaderEpoch: epoch}
	for node := range int32(brokers) {
		f.quorum.CurrentVoters = append(f.quorum.CurrentVoters, kmsg.DescribeQuorumResponseTopicPartitionReplicaState{
			ReplicaID: node, LogEndOffset: 1000, LastFetchTimestamp: clock, LastCaughtUpTimestamp: clock,
		})
	}
}

// behind has a controller fall behind by so many records and milliseconds.
func (f *fake) behind(node int32, records, milliseconds int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	state := &f.quorum.CurrentVoters[node]
	state.LogEndOffset -= records
	state.LastCaughtUpTimestamp -= milliseconds
}

// silent has a controller be silent, and its copies fall out of sync; partitions that it leads get another leader, if any.
func (f *fake) silent(node int32) {
	f.behind(node, 500, 60_000)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.quorum.CurrentVoters[node].LastFetchTimestamp -= 60_000
	f.metadata.Brokers = slices.DeleteFunc(slices.Clone(f.metadata.Brokers), func(b kmsg.MetadataResponseBroker) bool { return b.NodeID == node })
	f.outOfSync(node, "orders", 0, 1, 2)
}

// observes has a node read the log into the directory with the given first byte. It last did so many milliseconds ago.
func (f *fake) observes(node int32, directory byte, ago int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.quorum.Observers = append(f.quorum.Observers, kmsg.DescribeQuorumResponseTopicPartitionReplicaState{
		ReplicaID: node, ReplicaDirectoryID: [16]byte{directory}, LogEndOffset: 1000, LastFetchTimestamp: clock - ago, LastCaughtUpTimestamp: clock - ago,
	})
}

// newDisk has a controller of a dynamic quorum return with an empty disk.
func (f *fake) newDisk(node int32) {
	f.observes(node, 2, 0)
	f.behind(node, 500, 60_000)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.quorum.CurrentVoters[node].LastFetchTimestamp -= 60_000
	f.quorum.CurrentVoters[node].ReplicaDirectoryID = [16]byte{1}
}

// outOfSync takes a node out of the copies in sync; the last one stays, as Kafka has it.
func (f *fake) outOfSync(node int32, topic string, partitions ...int32) {
	for _, t := range f.metadata.Topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			if *t.Topic != topic || !slices.Contains(partitions, p.Partition) || len(p.ISR) == 1 {
				continue
			}
			p.ISR = slices.DeleteFunc(slices.Clone(p.ISR), func(n int32) bool { return n == node })
			if p.Leader == node {
				p.Leader = p.ISR[0]
			}
		}
	}
}

// nobodyInSync takes everybody out of sync with partitions of "orders", each told of on a page of its own.
func (f *fake) nobodyInSync(told ...kmsg.DescribeTopicPartitionsResponseTopicPartition) {
	topic := "orders"
	for page, partition := range told {
		for _, t := range f.metadata.Topics {
			for i := range t.Partitions {
				if p := &t.Partitions[i]; *t.Topic == topic && p.Partition == partition.Partition {
					p.ISR, p.Leader = nil, -1
				}
			}
		}
		response := kmsg.DescribeTopicPartitionsResponse{Topics: []kmsg.DescribeTopicPartitionsResponseTopic{{
			Topic: &topic, Partitions: []kmsg.DescribeTopicPartitionsResponseTopicPartition{partition, {Partition: 99, ISR: []int32{0}, EligibleLeaderReplicas: []int32{1}}},
		}}}
		if page+1 < len(told) {
			response.NextCursor = &kmsg.DescribeTopicPartitionsResponseNextCursor{Topic: topic, Partition: int32(page + 1)}
		}
		f.eligible = append(f.eligible, response)
	}
}

// pods are as Kubernetes would show them; those in down are not ready and do not run.
func pods(down ...int) map[string]*facts.Pod {
	all := map[string]*facts.Pod{}
	for node := range brokers {
		up := !slices.Contains(down, node)
		p := &facts.Pod{
			Set: "kafka", Index: node, Revision: "r1", Node: fmt.Sprintf("node-%d", node), Zone: string(rune('a' + node)), Groups: map[string]string{},
			Phase: "Running", Ready: up, Available: up, IP: address(node), Since: 1764543600, Annotations: map[string]string{firstIDAnnotation: "0"},
		}
		if !up {
			p.Phase = "Failed"
		}
		all[pod(node)] = p
	}
	return all
}

func snapshot(pods map[string]*facts.Pod) *facts.Snapshot {
	return facts.NewStore(nil).Apply(facts.Changes{Pods: pods})
}

func (f *fake) collect(pods map[string]*facts.Pod) *facts.Facts {
	f.t.Helper()
	return f.collectAt(pods, time.Unix(clock/1000, 0))
}

func (f *fake) collectAt(pods map[string]*facts.Pod, now time.Time) *facts.Facts {
	f.t.Helper()
	return collecttest.Prompt(f.t, func(time.Time) (*facts.Facts, error) {
		return f.collector.Collect(context.Background(), snapshot(pods), now)
	})
}
