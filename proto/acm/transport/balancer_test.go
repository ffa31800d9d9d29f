package transport

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/balancer"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	acmv1 "assent.dev/assent/proto/acm/v1"
)

type namedConn struct {
	balancer.SubConn
	name string
}

// A team's slow tests, rules and servers say nothing about the replica, which decides for other teams too.
func TestWhichLateCallMovesOtherApplications(t *testing.T) {
	for name, c := range map[string]struct {
		method        string
		lookup, moves bool
	}{
		"Evaluate":    {method: acmv1.ClusterManagerService_Evaluate_FullMethodName, moves: true},
		"lookup":      {method: acmv1.ClusterManagerService_Preview_FullMethodName, lookup: true, moves: true},
		"Preview":     {method: acmv1.ClusterManagerService_Preview_FullMethodName},
		"Explain":     {method: acmv1.InspectService_Explain_FullMethodName},
		"CheckPolicy": {method: acmv1.PolicyService_CheckPolicy_FullMethodName},
		"GetPolicy":   {method: acmv1.PolicyService_GetPolicy_FullMethodName},
		"RunAction":   {method: acmv1.ActionService_RunAction_FullMethodName},
	} {
		t.Run(name, func(t *testing.T) {
			p := &picker{replicas: []*replica{{address: "a", conn: namedConn{name: "a"}}, {address: "b", conn: namedConn{name: "b"}}}}
			pick := func(ctx context.Context, method string) balancer.PickResult {
				picked, err := p.Pick(balancer.PickInfo{FullMethodName: method, Ctx: ForApplication(ctx, "prod", "shop", "db")})
				require.NoError(t, err)
				return picked
			}
			ctx := t.Context()
			if c.lookup {
				ctx = AsPolicyLookup(ctx)
			}
			first := pick(ctx, c.method)
			first.Done(balancer.DoneInfo{Err: status.Error(codes.DeadlineExceeded, "")})
			require.Equal(t, c.moves, first.SubConn != pick(t.Context(), acmv1.ClusterManagerService_Evaluate_FullMethodName).SubConn)
		})
	}
}
