// Package kafkamock answers the ACM's collector as a Kafka in three racks would, at any size.
// The tests of acm/internal/serving/sizes compare its replies with those of a real broker.
package kafkamock

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// Racks is how many there are. Broker i is in rack i % Racks, and each partition has a replica in each.
	Racks             = 3
	partitionsOfTopic = 10
	minInSync         = 2
)

// Options describe a cluster.
type Options struct {
	// Hosts has the address of each broker. Their number is a multiple of Racks.
	Hosts      []string
	Partitions int
	// FirstController is the ID of the first of three controllers, which leads. Those with a broker's ID are brokers too.
	FirstController int32
}

// Cluster is safe for concurrent use. All its brokers are up at first.
type Cluster struct {
	o Options
	// disks has each broker's reply about its log directories.
	disks [][]byte

	mu     sync.Mutex
	topics []kmsg.MetadataResponseTopic
	down   map[int32]bool
	// table is the reply with all partitions. It is nil after a change.
	table []byte
	// short are the partitions that have been below minInSync.
	short map[*kmsg.MetadataResponseTopicPartition]bool
}

// New returns a healthy cluster. The same options give the same placement.
func New(o Options) *Cluster {
	k := &Cluster{o: o, down: map[int32]bool{}, short: map[*kmsg.MetadataResponseTopicPartition]bool{}}
	random := rand.New(rand.NewPCG(1, 1))
	onDisk := make([][]kmsg.DescribeLogDirsResponseDirTopic, len(o.Hosts))
	for i := range o.Partitions / partitionsOfTopic {
		name := fmt.Sprintf("shop.orders.by-customer.%06d", i)
		topic := kmsg.MetadataResponseTopic{Topic: &name}
		held := map[int32][]kmsg.DescribeLogDirsResponseDirTopicPartition{}
		for partition := range int32(partitionsOfTopic) {
			var nodes []int32
			for _, rack := range random.Perm(Racks) {
				node := int32(rack + Racks*random.IntN(len(o.Hosts)/Racks))
				nodes = append(nodes, node)
				held[node] = append(held[node], kmsg.DescribeLogDirsResponseDirTopicPartition{Partition: partition})
			}
			topic.Partitions = append(topic.Partitions, kmsg.MetadataResponseTopicPartition{Partition: partition, Leader: nodes[0], Replicas: nodes, ISR: nodes})
		}
		for node, partitions := range held {
			onDisk[node] = append(onDisk[node], kmsg.DescribeLogDirsResponseDirTopic{Topic: name, Partitions: partitions})
		}
		k.topics = append(k.topics, topic)
	}
	for _, topics := range onDisk {
		dirs := &kmsg.DescribeLogDirsResponse{Version: Versions[kmsg.DescribeLogDirs], Dirs: []kmsg.DescribeLogDirsResponseDir{{Dir: "/data", Topics: topics}}}
		k.disks = append(k.disks, dirs.AppendTo(nil))
	}
	return k
}

// Topics returns the topics as a reply has them. Callers must not change them, nor call SetDown meanwhile.
func (k *Cluster) Topics() []kmsg.MetadataResponseTopic { return k.topics }

// SetDown takes a broker out of the copies in sync of all its partitions, or puts it back.
func (k *Cluster) SetDown(broker int, down bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.down[int32(broker)] = down
	k.table = nil
	for _, topic := range k.topics {
		for i := range topic.Partitions {
			p := &topic.Partitions[i]
			if !slices.Contains(p.Replicas, int32(broker)) {
				continue
			}
			p.ISR = slices.DeleteFunc(slices.Clone(p.Replicas), func(node int32) bool { return k.down[node] })
			p.Leader = append(p.ISR, -1)[0]
			if len(p.ISR) < minInSync {
				k.short[p] = true
			}
		}
	}
}

// EverShort returns how many partitions have had too few copies in sync.
func (k *Cluster) EverShort() int {
	k.mu.Lock()
	defer k.mu.Unlock()
	return len(k.short)
}

func (k *Cluster) encodedTable() []byte {
	if k.table == nil {
		k.table = k.metadata(k.topics).AppendTo(nil)
	}
	return k.table
}

// metadata leaves out the brokers that are down, as a controller does with fenced ones.
func (k *Cluster) metadata(topics []kmsg.MetadataResponseTopic) *kmsg.MetadataResponse {
	response := &kmsg.MetadataResponse{Version: Versions[kmsg.Metadata], ClusterID: new("shop"), Topics: topics}
	for i, host := range k.o.Hosts {
		if !k.down[int32(i)] {
			response.Brokers = append(response.Brokers, kmsg.MetadataResponseBroker{NodeID: int32(i), Host: host, Port: 9092, Rack: new(fmt.Sprint("zone-", i%Racks))})
		}
	}
	return response
}

func (k *Cluster) quorum(version int16) *kmsg.DescribeQuorumResponse {
	const (
		leadersClock = 1_764_547_200_000
		controllers  = 3
	)
	stateOf := func(node int32) kmsg.DescribeQuorumResponseTopicPartitionReplicaState {
		fetched := int64(leadersClock)
		if k.down[node] {
			fetched -= 10_000
		}
		return kmsg.DescribeQuorumResponseTopicPartitionReplicaState{ReplicaID: node, LogEndOffset: 1000, LastFetchTimestamp: fetched, LastCaughtUpTimestamp: fetched}
	}
	first := k.o.FirstController
	log := kmsg.DescribeQuorumResponseTopicPartition{LeaderID: first, LeaderEpoch: 1}
	for i := range int32(controllers) {
		log.CurrentVoters = append(log.CurrentVoters, stateOf(first+i))
	}
	for node := range int32(len(k.o.Hosts)) {
		if node < first || node >= first+controllers {
			log.Observers = append(log.Observers, stateOf(node))
		}
	}
	topic := kmsg.DescribeQuorumResponseTopic{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumResponseTopicPartition{log}}
	return &kmsg.DescribeQuorumResponse{Version: version, Topics: []kmsg.DescribeQuorumResponseTopic{topic}}
}
