package kafka

import (
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"assent.dev/assent/acm/internal/model/credentials"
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
		require.ErrorContains(t, learn(maxReply+1), "answers with more than 4 MiB")
	})
}
