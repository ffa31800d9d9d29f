package etcd

import (
	"context"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"assent.dev/assent/acm/internal/collect/bound"
	"assent.dev/assent/acm/internal/memory"
)

// costOfByte: two bytes are an empty member.
const costOfByte = 96

var errTooLong = bound.Size(bound.MostGRPC)

// bounded is a grpc.UnaryClientInterceptor. gRPC checks a declared length before it allocates, and again after decompressing.
func bounded(ctx context.Context, method string, request, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
	err := invoke(ctx, method, request, reply, conn, append(options, grpc.MaxCallRecvMsgSize(bound.MostGRPC))...)
	// etcd has the same code for "too many requests".
	if status.Code(err) == codes.ResourceExhausted && strings.Contains(err.Error(), "larger than max") {
		return errTooLong
	}
	if err != nil {
		return err
	}
	return memory.AllowanceOf(ctx).Spend(proto.Size(reply.(proto.Message)) * costOfByte)
}
