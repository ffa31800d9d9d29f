package etcd

import (
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"assent.dev/assent/acm/internal/collect/bound"
	bt "assent.dev/assent/acm/internal/collect/bound/boundtest"
	"assent.dev/assent/acm/internal/decision"
)

func TestReply(t *testing.T) {
	t.Run("size", func(t *testing.T) {
		c := Kind("")(decision.ApplicationRef{}, nil).(*Collector)
		defer c.Close()
		ask := func(n int) error {
			encoded, err := proto.Marshal(&pb.StatusResponse{Version: strings.Repeat("x", n-4)})
			require.NoError(t, err)
			require.Len(t, encoded, n)
			conn, err := c.conn(bt.Serve(t, bt.GRPC(nil, func(_ string, to io.Writer) error {
				_, err := to.Write(bt.Message(encoded))
				return err
			})), "")
			require.NoError(t, err)
			_, err = pb.NewMaintenanceClient(conn).Status(t.Context(), &pb.StatusRequest{})
			return err
		}
		require.NoError(t, ask(bound.MostGRPC))
		require.ErrorContains(t, ask(bound.MostGRPC+1), "more than 64 KiB")
	})
}
