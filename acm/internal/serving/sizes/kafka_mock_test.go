package sizes

import (
	"encoding/json"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"assent.dev/assent/test/bench/kafkamock"
)

// startKafka runs a healthy cluster in three racks. Its first three brokers are controllers too.
func startKafka(t *testing.T, brokers, partitions int) *mock {
	t.Helper()
	m := newMock(brokers, "127.0.201")
	var hosts []string
	for i := range brokers {
		hosts = append(hosts, m.pods[podName(i)].IP)
	}
	cluster := kafkamock.New(kafkamock.Options{Hosts: hosts, Partitions: partitions})
	for i := range brokers {
		listener := m.listen(t, i, "assent.dev/kafka-port")
		go cluster.Serve(listener, i)
	}
	return m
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
	require.Equal(t, kafkamock.Versions[kmsg.Metadata], table.Version)
	// bytesOfFirstPartition leaves out the node IDs, which take four bytes each.
	bytesOfFirstPartition := func(topic kmsg.MetadataResponseTopic) int {
		response := kmsg.MetadataResponse{Version: table.Version, Topics: []kmsg.MetadataResponseTopic{{}}}
		without := len(response.AppendTo(nil))
		first := topic.Partitions[0]
		response.Topics[0].Partitions = topic.Partitions[:1]
		return len(response.AppendTo(nil)) - without - 4*(len(first.Replicas)+len(first.ISR))
	}
	mocked := kafkamock.New(kafkamock.Options{Hosts: make([]string, 3), Partitions: 10}).Topics()
	require.Equal(t, bytesOfFirstPartition(table.Topics[0]), bytesOfFirstPartition(mocked[0]))
}
