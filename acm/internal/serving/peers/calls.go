package peers

import (
	"context"
	"fmt"
	"net/netip"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

const (
	// forwardedKey marks a call that a replica answers alone, so no call makes a second hop. The mark grants nothing.
	forwardedKey = "assent-forwarded"
	// WarningKey is the trailer that names the replicas that an answer leaves out.
	WarningKey = "assent-warning-bin"
)

// Forward is the context for a call to a peer.
func Forward(ctx context.Context) context.Context {
	return metadata.AppendToOutgoingContext(ctx, forwardedKey, "true")
}

// Forwarded says whether the incoming call was made with Forward.
func Forwarded(ctx context.Context) bool {
	return len(metadata.ValueFromIncomingContext(ctx, forwardedKey)) > 0
}

func (s *Set) alone(ctx context.Context) bool { return s == nil || len(s.names) == 0 || Forwarded(ctx) }

// Ask calls all peers at once on behalf of the incoming call of ctx. A peer that fails is left out of the answers, and
// is named in the incoming call's trailer.
func Ask[T any](ctx context.Context, s *Set, call func(context.Context, *grpc.ClientConn) (T, error)) map[*grpc.ClientConn]T {
	if s.alone(ctx) {
		return nil
	}
	now := s.current()
	if now.failure != nil {
		s.warn(ctx, fmt.Errorf("other replicas may be left out: %w", now.failure))
	}
	limited, cancel := context.WithTimeout(Forward(ctx), s.o.Timeout)
	defer cancel()
	var calls sync.WaitGroup
	var mu sync.Mutex
	answers := map[*grpc.ClientConn]T{}
	for at, conn := range now.conns {
		calls.Go(func() {
			answer, err := call(limited, conn)
			if err != nil {
				s.warn(ctx, leftOut(at, err))
				return
			}
			mu.Lock()
			defer mu.Unlock()
			answers[conn] = answer
		})
	}
	calls.Wait()
	return answers
}

func leftOut(at netip.AddrPort, err error) error {
	return fmt.Errorf("replica %s is left out: %s", at, status.Convert(err).Message())
}

func (s *Set) warn(ctx context.Context, err error) {
	s.log(err)
	_ = grpc.SetTrailer(ctx, metadata.Pairs(WarningKey, err.Error())) //nolint:errcheck // the caller has left
}

// Open opens a stream to one peer.
type Open[T any] func(context.Context, *grpc.ClientConn) (grpc.ServerStreamingClient[T], error)

// Follow merges one stream of each peer until ctx ends. Each round opens streams to new peers, and reopens broken streams.
func Follow[T any](ctx context.Context, s *Set, open Open[T]) <-chan *T {
	if s.alone(ctx) {
		return nil
	}
	merged := make(chan *T)
	var followed sync.Map
	follow := func(at netip.AddrPort, conn *grpc.ClientConn) {
		err := relay(Forward(ctx), conn, open, merged)
		if ctx.Err() == nil {
			s.log(leftOut(at, err))
		}
		// Only a person can end a refusal, and thousands of streams would repeat theirs in every round.
		if status.Code(err) != codes.PermissionDenied {
			followed.Delete(conn)
		}
	}
	go func() {
		for ctx.Err() == nil {
			now := s.current()
			for at, conn := range now.conns {
				if _, already := followed.LoadOrStore(conn, true); !already {
					go follow(at, conn)
				}
			}
			select {
			case <-ctx.Done():
			case <-now.over:
			}
		}
	}()
	return merged
}

// relay passes the messages of one stream on, and says why the stream ended.
func relay[T any](ctx context.Context, conn *grpc.ClientConn, open Open[T], to chan<- *T) error {
	stream, err := open(ctx, conn)
	if err != nil {
		return err
	}
	for {
		message, err := stream.Recv()
		if err != nil {
			return err
		}
		select {
		case to <- message:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
