package etcd

import (
	"context"
	"net"
	"strings"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"assent.dev/assent/acm/internal/process/memory"
	"assent.dev/assent/acm/internal/systems/common/bound"
)

// costOfByte is the memory that one byte of a reply may take once it is decoded: two bytes are enough for an empty member.
const costOfByte = 96

var errTooLong = bound.Size(bound.MaxGRPC)

// limitReplySize is a grpc.UnaryClientInterceptor that rejects a reply of more than bound.MaxGRPC, and charges the collection's memory
// allowance for any other. gRPC checks a declared length before it allocates, and again after decompressing.
func limitReplySize(ctx context.Context, method string, request, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
	err := invoke(ctx, method, request, reply, conn, append(options, grpc.MaxCallRecvMsgSize(bound.MaxGRPC))...)
	// etcd has the same code for "too many requests".
	if status.Code(err) == codes.ResourceExhausted && strings.Contains(err.Error(), "larger than max") {
		return errTooLong
	}
	if err != nil {
		return err
	}
	return memory.AllowanceOf(ctx).Spend(proto.Size(reply.(proto.Message)) * costOfByte)
}

// maxIntake is how many bytes a connection may receive from one call to the next. An HTTP/2 client must ignore frames of an unknown
// type (RFC 9113, 4.1), so gRPC would read them for ever.
const maxIntake = 1 << 20

// intake counts the bytes that a connection has received since its last call began.
type intake struct{ atomic.Int64 }

// resetOnCall is a grpc.UnaryClientInterceptor that resets the count.
func (in *intake) resetOnCall(ctx context.Context, method string, request, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
	in.Store(0)
	return invoke(ctx, method, request, reply, conn, options...)
}

// meteredConn counts what it reads. It does not expose the socket, because gRPC would read from that directly.
type meteredConn struct {
	net.Conn
	in *intake
}

// Read fails past maxIntake, which ends the connection.
func (m meteredConn) Read(into []byte) (int, error) {
	n, err := m.Conn.Read(into)
	if m.in.Add(int64(n)) > maxIntake {
		return 0, bound.Size(maxIntake)
	}
	return n, err
}
