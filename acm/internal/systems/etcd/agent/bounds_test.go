package agent

import (
	"bytes"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/encoding/protowire"

	"assent.dev/assent/acm/internal/systems/common/bound"
	bt "assent.dev/assent/acm/internal/systems/common/bound/boundtest"
)

func TestObserve(t *testing.T) {
	listing := func(members int) error {
		address := bt.Serve(t, bt.GRPC(nil, func(_ string, to io.Writer) error {
			_, err := to.Write(bt.Message([]byte(strings.Repeat("\x12\x00", members))))
			return err
		}))
		client, err := (&preparer{}).newClient([]string{"http://" + address})
		require.NoError(t, err)
		defer client.Close()
		_, err = new(preparer).listMembers(t.Context(), client)
		return err
	}
	t.Run("members", func(t *testing.T) {
		require.NoError(t, listing(maxMembers))
		require.ErrorContains(t, listing(maxMembers+1), "more than 100 members")
	})
	t.Run("size", func(t *testing.T) {
		require.ErrorContains(t, listing(bound.MaxGRPC/2+1), "vs. 65536")
	})
}

func FuzzLog(f *testing.F) {
	f.Add([]byte("\x06\x00\x00\x00\x00\x00\x00\x82\x08\x01\x1a\x02\x08\x07\x00\x00"))
	f.Add([]byte("\xff\xff\xff\xff\xff\xff\xff\xff"))
	f.Add([]byte("\x03\x00\x00\x00\x00\x00\x00\x00\x88\x00\x01"))
	f.Fuzz(func(t *testing.T, log []byte) {
		if record, err := nextRecord(bytes.NewReader(log)); err == nil {
			require.LessOrEqual(t, len(record), maxRecordBytes)
			require.True(t, bytes.Contains(record, fieldOf(record, 1, protowire.VarintType)))
			require.True(t, bytes.Contains(record, fieldOf(record, 3, protowire.BytesType)))
		}
	})
}
