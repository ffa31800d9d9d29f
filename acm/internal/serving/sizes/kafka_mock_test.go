package sizes

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const partitionsOfTopic = 10

// kafkaMock is a healthy cluster in three racks. Its first three brokers are controllers too.
type kafkaMock struct {
	*mock
	brokers []kmsg.MetadataResponseBroker
	// table is the reply with all partitions, and disks has each broker's reply about its log directories.
	table []byte
	disks [][]byte
}

func startKafka(t *testing.T, brokers, partitions int) *mock {
	t.Helper()
	k := &kafkaMock{mock: newMock(brokers, "127.0.201")}
	for i := range brokers {
		k.brokers = append(k.brokers, kmsg.MetadataResponseBroker{NodeID: int32(i), Host: k.pods[podName(i)].IP, Port: 9092, Rack: new(zoneOf(i))})
	}
	topics, onDisk := kafkaTopics(brokers, partitions)
	k.table = k.metadata(topics).AppendTo(nil)
	for i := range brokers {
		dirs := &kmsg.DescribeLogDirsResponse{Version: mockVersions[kmsg.DescribeLogDirs], Dirs: []kmsg.DescribeLogDirsResponseDir{{Dir: "/data", Topics: onDisk[i]}}}
		k.disks = append(k.disks, dirs.AppendTo(nil))
	}
	for i := range brokers {
		go k.accept(k.listen(t, i, "assent.dev/kafka-port"), i)
	}
	return k.mock
}

// kafkaTopics returns topics with a replica of each partition in each rack, and what each broker has on its disk.
func kafkaTopics(brokers, partitions int) (topics []kmsg.MetadataResponseTopic, onDisk [][]kmsg.DescribeLogDirsResponseDirTopic) {
	random := rand.New(rand.NewPCG(1, 1))
	onDisk = make([][]kmsg.DescribeLogDirsResponseDirTopic, brokers)
	for i := range partitions / partitionsOfTopic {
		name := fmt.Sprintf("shop.orders.by-customer.%06d", i)
		topic := kmsg.MetadataResponseTopic{Topic: &name}
		held := map[int32][]kmsg.DescribeLogDirsResponseDirTopicPartition{}
		for partition := range int32(partitionsOfTopic) {
			var nodes []int32
			for _, index := range oneInEachZone(random, brokers) {
				nodes = append(nodes, int32(index))
				held[int32(index)] = append(held[int32(index)], kmsg.DescribeLogDirsResponseDirTopicPartition{Partition: partition})
			}
			topic.Partitions = append(topic.Partitions, kmsg.MetadataResponseTopicPartition{Partition: partition, Leader: nodes[0], Replicas: nodes, ISR: nodes})
		}
		for node, partitions := range held {
			onDisk[node] = append(onDisk[node], kmsg.DescribeLogDirsResponseDirTopic{Topic: name, Partitions: partitions})
		}
		topics = append(topics, topic)
	}
	return topics, onDisk
}

// mockVersions are the only versions that the mock speaks.
var mockVersions = map[kmsg.Key]int16{kmsg.ApiVersions: 3, kmsg.Metadata: 13, kmsg.DescribeQuorum: 2, kmsg.DescribeConfigs: 4, kmsg.DescribeLogDirs: 4}

func (k *kafkaMock) metadata(topics []kmsg.MetadataResponseTopic) *kmsg.MetadataResponse {
	return &kmsg.MetadataResponse{Version: mockVersions[kmsg.Metadata], Brokers: k.brokers, ClusterID: new("shop"), Topics: topics}
}

func (k *kafkaMock) accept(listener net.Listener, broker int) {
	for {
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		go func() {
			defer conn.Close()
			for k.answerNext(conn, broker) == nil {
			}
		}()
	}
}

// answerNext reads one request, and replies (Kafka's protocol guide, "Common Request and Response Structure").
func (k *kafkaMock) answerNext(conn net.Conn, broker int) error {
	var size int32
	if err := binary.Read(conn, binary.BigEndian, &size); err != nil {
		return err
	}
	frame := kbin.Reader{Src: make([]byte, size)}
	if _, err := io.ReadFull(conn, frame.Src); err != nil {
		return err
	}
	request := kmsg.RequestForKey(frame.Int16())
	request.SetVersion(frame.Int16())
	header := binary.BigEndian.AppendUint32(nil, uint32(frame.Int32()))
	frame.NullableString() // client_id
	kmsg.SkipTags(&frame)
	if err := request.ReadFrom(frame.Src); err != nil {
		return err
	}
	if request.Key() != kmsg.ApiVersions.Int16() {
		header = append(header, 0) // no tagged fields
	}
	body := k.replyTo(request, broker)
	if _, err := conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(header)+len(body))), header...)); err != nil {
		return err
	}
	_, err := conn.Write(body)
	return err
}

func (k *kafkaMock) replyTo(request kmsg.Request, broker int) []byte {
	switch r := request.(type) {
	case *kmsg.MetadataRequest:
		if r.Topics != nil {
			return k.metadata(nil).AppendTo(nil)
		}
		k.listings.Add(1)
		return k.table
	case *kmsg.DescribeLogDirsRequest:
		return k.disks[broker]
	case *kmsg.DescribeConfigsRequest:
		response := &kmsg.DescribeConfigsResponse{Version: r.Version}
		for _, topic := range r.Resources {
			response.Resources = append(response.Resources, kmsg.DescribeConfigsResponseResource{
				ResourceName: topic.ResourceName, Configs: []kmsg.DescribeConfigsResponseResourceConfig{{Name: topic.ConfigNames[0], Value: new("2")}},
			})
		}
		return response.AppendTo(nil)
	case *kmsg.DescribeQuorumRequest:
		return k.quorum(r.Version).AppendTo(nil)
	}
	response := &kmsg.ApiVersionsResponse{Version: request.GetVersion()}
	for key, version := range mockVersions {
		response.ApiKeys = append(response.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key.Int16(), MaxVersion: version})
	}
	return response.AppendTo(nil)
}

func (k *kafkaMock) quorum(version int16) *kmsg.DescribeQuorumResponse {
	const leadersClock = 1_764_547_200_000
	log := kmsg.DescribeQuorumResponseTopicPartition{LeaderEpoch: 1}
	for _, broker := range k.brokers {
		state := kmsg.DescribeQuorumResponseTopicPartitionReplicaState{
			ReplicaID: broker.NodeID, LogEndOffset: 1000, LastFetchTimestamp: leadersClock, LastCaughtUpTimestamp: leadersClock,
		}
		if broker.NodeID < 3 {
			log.CurrentVoters = append(log.CurrentVoters, state)
		} else {
			log.Observers = append(log.Observers, state)
		}
	}
	topic := kmsg.DescribeQuorumResponseTopic{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumResponseTopicPartition{log}}
	return &kmsg.DescribeQuorumResponse{Version: version, Topics: []kmsg.DescribeQuorumResponseTopic{topic}}
}

// The collector's own tests compare the recording with real brokers.
func TestKafkaMockRepliesLikeARealBroker(t *testing.T) {
	text, err := os.ReadFile("../../systems/kafka/testdata/steady.json")
	require.NoError(t, err)
	var recorded map[string]map[string]struct{ Response json.RawMessage }
	require.NoError(t, json.Unmarshal(text, &recorded))
	var table kmsg.MetadataResponse
	for _, replies := range recorded {
		if all := replies["Metadata of all topics"].Response; all != nil {
			require.NoError(t, json.Unmarshal(all, &table))
		}
	}
	require.Equal(t, mockVersions[kmsg.Metadata], table.Version)
	// bytesOfFirstPartition leaves out the node IDs, which take four bytes each.
	bytesOfFirstPartition := func(topic kmsg.MetadataResponseTopic) int {
		response := kmsg.MetadataResponse{Version: table.Version, Topics: []kmsg.MetadataResponseTopic{{}}}
		without := len(response.AppendTo(nil))
		first := topic.Partitions[0]
		response.Topics[0].Partitions = topic.Partitions[:1]
		return len(response.AppendTo(nil)) - without - 4*(len(first.Replicas)+len(first.ISR))
	}
	mocked, _ := kafkaTopics(3, partitionsOfTopic)
	require.Equal(t, bytesOfFirstPartition(table.Topics[0]), bytesOfFirstPartition(mocked[0]))
}
