package kafka

import (
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// tableOf returns a reply with 100 topics of 100 partitions. change is called for each partition.
func tableOf(version int16, change func(*kmsg.MetadataResponseTopicPartition)) []byte {
	response := &kmsg.MetadataResponse{Version: version, ClusterID: new("shop"), Brokers: []kmsg.MetadataResponseBroker{{Host: "kafka-0", Rack: new("a")}, {}}}
	for range 100 {
		topic := kmsg.MetadataResponseTopic{Topic: new("orders"), Partitions: make([]kmsg.MetadataResponseTopicPartition, 100)}
		for i := range topic.Partitions {
			change(&topic.Partitions[i])
		}
		response.Topics = append(response.Topics, topic)
	}
	return response.AppendTo(nil)
}

func TestCostOfTable(t *testing.T) {
	usual := func(p *kmsg.MetadataResponseTopicPartition) { p.Replicas, p.ISR = []int32{0, 1, 2}, []int32{0, 1, 2} }
	t.Run("covers what the library allocates", func(t *testing.T) {
		tagged := func(p *kmsg.MetadataResponseTopicPartition) { p.UnknownTags.Set(7, []byte{1}) }
		for version := int16(firstTableVersion); version <= lastTableVersion; version++ {
			for _, body := range [][]byte{tableOf(version, usual), tableOf(version, tagged)} {
				cost, err := costOfTable(body, version)
				require.NoError(t, err)
				var before, after runtime.MemStats
				runtime.ReadMemStats(&before)
				require.NoError(t, (&kmsg.MetadataResponse{Version: version}).ReadFrom(body))
				runtime.ReadMemStats(&after)
				require.Greater(t, cost, int(after.TotalAlloc-before.TotalAlloc), "version %d", version)
			}
		}
	})
	t.Run("a reply that is cut off is not decoded", func(t *testing.T) {
		body := tableOf(lastTableVersion, usual)
		for _, length := range []int{0, 10, len(body) / 2, len(body) - 1} {
			_, err := costOfTable(body[:length], lastTableVersion)
			require.ErrorIs(t, err, errTable, "%d bytes", length)
		}
	})
	t.Run("another layout is refused", func(t *testing.T) {
		_, err := costOfTable(tableOf(firstTableVersion-1, usual), firstTableVersion-1)
		require.ErrorContains(t, err, "Kafka 3.3 or newer is needed")
	})
}
