package server

import (
	"context"
	"path"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"assent.dev/assent/acm/internal/process/recovery"
	"assent.dev/assent/proto/acm/transport"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// GRPC creates the gRPC server for s, and its health service. Every service is NOT_SERVING until SetServing is called.
func GRPC(s *Server, extra ...grpc.ServerOption) (*grpc.Server, *Health) {
	options := append(transport.ServerOptions(), grpc.ChainUnaryInterceptor(s.measureUnary, s.recoverUnary), grpc.ChainStreamInterceptor(s.recoverStream))
	g := grpc.NewServer(append(options, extra...)...)
	acmv1.RegisterClusterManagerServiceServer(g, s)
	acmv1.RegisterInspectServiceServer(g, s)
	if s.o.Teams != nil {
		acmv1.RegisterPolicyServiceServer(g, policyService{server: s})
		acmv1.RegisterActionServiceServer(g, actionService{server: s})
	}
	h := &Health{server: health.NewServer()}
	h.SetServing(false)
	healthpb.RegisterHealthServer(g, h.server)
	return g, h
}

// Health is the standard gRPC health of both services and of the whole.
type Health struct{ server *health.Server }

// SetServing sets the health of all services to SERVING or NOT_SERVING.
func (h *Health) SetServing(serving bool) {
	state := healthpb.HealthCheckResponse_NOT_SERVING
	if serving {
		state = healthpb.HealthCheckResponse_SERVING
	}
	for _, service := range []string{"", acmv1.ClusterManagerService_ServiceDesc.ServiceName, acmv1.InspectService_ServiceDesc.ServiceName} {
		h.server.SetServingStatus(service, state)
	}
}

// Shutdown sets the health to NOT_SERVING, and ignores later changes.
func (h *Health) Shutdown() { h.server.Shutdown() }

// measureUnary is an interceptor that records the duration of each call by method and gRPC code.
func (s *Server) measureUnary(ctx context.Context, req any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
	began := s.o.Clock.Now()
	answer, err := next(ctx, req)
	s.metrics.requests.WithLabelValues(path.Base(info.FullMethod), status.Code(err).String()).Observe(s.o.Clock.Since(began).Seconds())
	return answer, err
}

// recoverUnary is an interceptor that turns a panic into an error, which the operator treats as no answer. One application's request
// must not end the process.
func (s *Server) recoverUnary(ctx context.Context, req any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler) (answer any, err error) {
	defer recovery.Catch(func(p *recovery.Panic) {
		answer = nil
		err = s.panicError(p, info.FullMethod)
	})
	return next(ctx, req)
}

// recoverStream is recoverUnary for streams.
func (s *Server) recoverStream(srv any, stream grpc.ServerStream, info *grpc.StreamServerInfo, next grpc.StreamHandler) (err error) {
	defer recovery.Catch(func(p *recovery.Panic) { err = s.panicError(p, info.FullMethod) })
	return next(srv, stream)
}

// panicError logs the panic with its stack, and returns the error for the caller.
func (s *Server) panicError(p *recovery.Panic, method string) error {
	s.o.Log.Error(p, "request failed", "method", method, "stack", p.Stack)
	return status.Error(codes.Internal, "the ACM failed on this request; see the ACM's log for the stack trace")
}
