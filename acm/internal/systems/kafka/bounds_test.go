package kafka

import (
	"encoding/binary"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"assent.dev/assent/acm/internal/model/credentials"
	"assent.dev/assent/acm/internal/process/memory"
	bt "assent.dev/assent/acm/internal/systems/common/bound/boundtest"
)

func TestClient(t *testing.T) {
	t.Run("size", func(t *testing.T) {
		learn := func(size int) error {
			versions := &kmsg.ApiVersionsResponse{ApiKeys: []kmsg.ApiVersionsResponseApiKey{{ApiKey: kmsg.ApiVersions.Int16(), MaxVersion: 3}}}
			versions.Version = 3
			c := newClient(listener{address: bt.Serve(t, bt.Requests(binary.BigEndian.Uint32, func(request []byte) []byte {
				reply := versions.AppendTo(append(binary.BigEndian.AppendUint32(nil, uint32(size)), request[4:8]...))
				return append(reply, make([]byte, 4+size-len(reply))...)
			}))}, "", credentials.Folder{})
			defer c.Close()
			return c.loadAPIVersions(t.Context())
		}
		require.NoError(t, learn(maxReply))
		require.ErrorContains(t, learn(maxReply+1), "size 4194305 > limit 4194304")
	})
	t.Run("40,000 partitions with three replicas fit", func(t *testing.T) {
		metadata, disks, settings := &kmsg.MetadataResponse{}, &kmsg.DescribeLogDirsResponse{}, &kmsg.DescribeConfigsResponse{}
		disks.Dirs = make([]kmsg.DescribeLogDirsResponseDir, 3)
		for i := range 4000 {
			name, three := fmt.Sprintf("%030d", i), []int32{0, 1, 2}
			topic := kmsg.MetadataResponseTopic{Topic: &name}
			for range 10 {
				topic.Partitions = append(topic.Partitions, kmsg.MetadataResponseTopicPartition{Replicas: three, ISR: three})
			}
			metadata.Topics = append(metadata.Topics, topic)
			for d := range disks.Dirs {
				disks.Dirs[d].Topics = append(disks.Dirs[d].Topics, kmsg.DescribeLogDirsResponseDirTopic{
					Topic: name, Partitions: make([]kmsg.DescribeLogDirsResponseDirTopicPartition, 10),
				})
			}
			settings.Resources = append(settings.Resources, kmsg.DescribeConfigsResponseResource{
				ResourceName: name, Configs: []kmsg.DescribeConfigsResponseResourceConfig{{Name: minInSync, Value: new("2")}},
			})
		}
		allowance := memory.AllowanceOf(memory.Allow(t.Context()))
		for _, r := range []kmsg.Response{metadata, disks, settings} {
			r.SetVersion(r.MaxVersion())
			size := len(r.AppendTo(nil))
			require.LessOrEqual(t, size, maxReply)
			require.NoError(t, allowance.Spend(size*costOfByte))
		}
	})
}
