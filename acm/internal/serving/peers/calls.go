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

// Forward returns the context for a call to a peer.
func Forward(ctx context.Context) context.Context {
	return metadata.AppendToOutgoingContext(ctx, forwardedKey, "true")
}

// Forwarded reports whether the incoming call was made with Forward.
func Forwarded(ctx context.Context) bool {
	return len(metadata.ValueFromIncomingContext(ctx, forwardedKey)) > 0
}

// answersAlone reports whether this replica must not call peers: none are configured, or the call comes from a peer.
func (s *Set) answersAlone(ctx context.Context) bool {
	return s == nil || len(s.names) == 0 || Forwarded(ctx)
}

// Ask calls all peers at once on behalf of the incoming call of ctx. A peer that fails is left out of the answers, and
// is named in the incoming call's trailer.
func Ask[T any](ctx context.Context, s *Set, call func(context.Context, *grpc.ClientConn) (T, error)) map[*grpc.ClientConn]T {
	if s.answersAlone(ctx) {
		return nil
	}
	current := s.currentRound()
	if current.failure != nil {
		s.warnCaller(ctx, fmt.Errorf("other replicas may be left out: %w", current.failure))
	}
	callCtx, cancel := context.WithTimeout(Forward(ctx), s.o.Timeout)
	defer cancel()
	var calls sync.WaitGroup
	var mu sync.Mutex
	answers := map[*grpc.ClientConn]T{}
	for at, conn := range current.conns {
		calls.Go(func() {
			answer, err := call(callCtx, conn)
			if err != nil {
				s.warnCaller(ctx, leftOutError(at, err))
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

func leftOutError(at netip.AddrPort, err error) error {
	return fmt.Errorf("replica %s is left out: %s", at, status.Convert(err).Message())
}

// warnCaller logs the error, and adds it to the incoming call's trailer.
func (s *Set) warnCaller(ctx context.Context, err error) {
	s.logLeftOut(err)
	_ = grpc.SetTrailer(ctx, metadata.Pairs(WarningKey, err.Error())) //nolint:errcheck // the caller has left
}

// Open opens a stream to one peer.
type Open[T any] func(context.Context, *grpc.ClientConn) (grpc.ServerStreamingClient[T], error)

// Follow merges one stream of each peer until ctx ends. Each round opens streams to new peers, and reopens broken streams.
func Follow[T any](ctx context.Context, s *Set, open Open[T]) <-chan *T {
	if s.answersAlone(ctx) {
		return nil
	}
	merged := make(chan *T)
	var followed sync.Map
	follow := func(at netip.AddrPort, conn *grpc.ClientConn) {
		err := relayStream(Forward(ctx), conn, open, merged)
		if ctx.Err() == nil {
			s.logLeftOut(leftOutError(at, err))
		}
		// A refused stream is not reopened: only a person can grant access, and thousands of streams would retry in every round.
		if status.Code(err) != codes.PermissionDenied {
			followed.Delete(conn)
		}
	}
	go func() {
		for ctx.Err() == nil {
			current := s.currentRound()
			for at, conn := range current.conns {
				if _, already := followed.LoadOrStore(conn, true); !already {
					go follow(at, conn)
				}
			}
			select {
			case <-ctx.Done():
			case <-current.ended:
			}
		}
	}()
	return merged
}

// relayStream opens a stream to one peer, and sends its messages to the channel. It returns the error that ended the stream.
func relayStream[T any](ctx context.Context, conn *grpc.ClientConn, open Open[T], to chan<- *T) error {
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
