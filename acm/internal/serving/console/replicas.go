package console

import (
	"context"
	"encoding/json"
	"fmt"
	"path"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"assent.dev/assent/acm/internal/serving/peers"
)

// The call by which one replica's console asks another's: a query in, an answer out, both as JSON. It is no part of acm.v1,
// because only this ACM calls it, and the views change with the page.
const (
	service    = "assent.console.Replica"
	method     = "View"
	fullMethod = "/" + service + "/" + method
)

// Register adds the gRPC service by which the other replicas get the views of this one.
func (c *Console) Register(g grpc.ServiceRegistrar) {
	handle := func(_ any, ctx context.Context, decode func(any) error, intercept grpc.UnaryServerInterceptor) (any, error) {
		in := &wrapperspb.BytesValue{}
		if err := decode(in); err != nil {
			return nil, err
		}
		// server.GRPC always has interceptors: they measure, and catch panics.
		return intercept(ctx, in, &grpc.UnaryServerInfo{Server: c, FullMethod: fullMethod}, func(ctx context.Context, _ any) (any, error) {
			return c.answerReplica(ctx, in.GetValue())
		})
	}
	g.RegisterService(&grpc.ServiceDesc{ServiceName: service, HandlerType: (*any)(nil), Methods: []grpc.MethodDesc{{MethodName: method, Handler: handle}}}, c)
}

// answerReplica returns this replica's view for another replica's query.
func (c *Console) answerReplica(ctx context.Context, queryJSON []byte) (*wrapperspb.BytesValue, error) {
	if err := c.o.Server.AdmitReplica(ctx); err != nil {
		return nil, err
	}
	var q query
	if err := json.Unmarshal(queryJSON, &q); err != nil {
		return nil, status.Errorf(codes.InvalidArgument, "reading the query: %v", err)
	}
	a, err := c.localView(ctx, q)
	if err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	text, err := json.Marshal(a)
	return wrapperspb.Bytes(text), err
}

// askReplicas returns the other replicas' answers, and a warning for each replica that gave none.
func (c *Console) askReplicas(ctx context.Context, q query) (answers []replicaAnswer, warnings []string) {
	type result struct {
		replicaAnswer
		err error
	}
	results := peers.Ask(ctx, c.o.Peers, func(ctx context.Context, peer *grpc.ClientConn) (r result, _ error) {
		r.replicaAnswer, r.err = askReplica(ctx, peer, q)
		return r, nil // peers.Ask would name a failure in a gRPC trailer, which a browser does not get
	})
	for peer, r := range results {
		switch {
		case r.err == nil:
			answers = append(answers, r.replicaAnswer)
		case status.Code(r.err) == codes.Unimplemented:
			warnings = append(warnings, fmt.Sprintf("replica %s is left out: it runs without --console", path.Base(peer.Target())))
		default:
			warnings = append(warnings, fmt.Sprintf("replica %s is left out: %s", path.Base(peer.Target()), status.Convert(r.err).Message()))
		}
	}
	slices.Sort(warnings)
	return answers, warnings
}

func askReplica(ctx context.Context, peer *grpc.ClientConn, q query) (a replicaAnswer, err error) {
	queryJSON, err := json.Marshal(q)
	if err != nil {
		return a, err
	}
	out := &wrapperspb.BytesValue{}
	if err := peer.Invoke(ctx, fullMethod, wrapperspb.Bytes(queryJSON), out); err != nil {
		return a, err
	}
	err = json.Unmarshal(out.GetValue(), &a)
	return a, err
}
