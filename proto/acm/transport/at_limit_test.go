package transport

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

func TestAtLimit(t *testing.T) {
	t.Run("request", func(t *testing.T) {
		conn, err := grpc.NewClient(serve(t, ServerOptions()...), append(DialOptions(), grpc.WithTransportCredentials(insecure.NewCredentials()))...)
		require.NoError(t, err)
		defer conn.Close()
		const tagAndLength = 5
		filler := strings.Repeat("x", MaxRequest+1)
		send := func(bytes int, options ...grpc.CallOption) codes.Code {
			request := &healthpb.HealthCheckRequest{Service: filler[:bytes-tagAndLength]}
			require.Equal(t, bytes, proto.Size(request))
			_, err := healthpb.NewHealthClient(conn).Check(t.Context(), request, options...)
			return status.Code(err)
		}
		require.Equal(t, codes.NotFound, send(MaxRequest), "the server has read it, and has no such service")
		require.Equal(t, codes.ResourceExhausted, send(MaxRequest+1, grpc.MaxCallSendMsgSize(2*MaxRequest)))
	})
}
