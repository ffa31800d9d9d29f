package server

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	acmv1 "assent.dev/assent/proto/acm/v1"
)

func TestEveryReplicaExplainsTheNewestDecisionToThoseWhoMayAsk(t *testing.T) {
	f := newFleet(t, clientsOfAFleet())
	about := func(pod string) *acmv1.ExplainRequest {
		return &acmv1.ExplainRequest{Application: &acmv1.Application{Namespace: "default", Name: "etcd"}, Pod: pod}
	}
	opened(t, f.a.world)
	f.a.evaluate(request(2))
	f.b.clock.Step(time.Second)
	opened(t, f.b.world)
	newest := f.b.evaluate(request(3)).GetDecisions()[0]
	_, err := f.b.acm.Preview(t.Context(), previewOf("etcd-2"))
	require.NoError(t, err)

	for _, r := range []*replica{f.a, f.b, f.c} {
		got, err := r.inspect.Explain(t.Context(), about("etcd-1"))
		require.NoError(t, err)
		require.Equal(t, newest.GetDecisionId(), got.GetDecision().GetDecisionId())
		require.True(t, start.Add(time.Second).Equal(got.GetTime().AsTime()))
		_, err = r.inspect.Explain(t.Context(), about("etcd-2"))
		require.Equal(t, codes.NotFound, status.Code(err), "a preview is no decision")
	}
	_, err = f.a.inspect.Explain(t.Context(), about(""))
	require.Equal(t, codes.InvalidArgument, status.Code(err))
	_, shop := f.connect(f.a, "shop")
	_, err = shop.Explain(t.Context(), about("etcd-1"))
	require.Equal(t, codes.PermissionDenied, status.Code(err))
}
