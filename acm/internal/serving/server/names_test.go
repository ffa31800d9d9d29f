package server

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	acmv1 "assent.dev/assent/proto/acm/v1"
)

// everyCall gives the code with which each call that names an application begins.
func (w *world) everyCall(a *acmv1.Application) map[string]codes.Code {
	ctx, cancel := context.WithCancel(w.t.Context())
	defer cancel()
	all := map[string]codes.Code{}
	note := func(call string, err error) { all[call] = status.Code(err) }
	_, err := w.acm.Evaluate(ctx, &acmv1.EvaluateRequest{Application: a})
	note("Evaluate", err)
	_, err = w.acm.Preview(ctx, &acmv1.PreviewRequest{Application: a, Type: acmv1.OperationType_OPERATION_TYPE_DISRUPTION, Node: "n"})
	note("Preview", err)
	_, err = w.inspect.GetApplication(ctx, &acmv1.GetApplicationRequest{Application: a})
	note("GetApplication", err)
	_, err = w.inspect.Explain(ctx, &acmv1.ExplainRequest{Application: a, Pod: "p"})
	note("Explain", err)
	notifications, err := w.acm.Watch(ctx, &acmv1.WatchRequest{Application: a})
	require.NoError(w.t, err)
	_, err = notifications.Recv()
	note("Watch", err)
	decisions, err := w.inspect.WatchDecisions(ctx, &acmv1.WatchDecisionsRequest{Application: a})
	require.NoError(w.t, err)
	header, err := decisions.Header()
	if header == nil {
		_, err = decisions.Recv()
	}
	note("WatchDecisions", err)
	return all
}

func TestNames(t *testing.T) {
	x := func(n int) string { return strings.Repeat("x", n) }
	for name, a := range map[string]*acmv1.Application{
		"a dot in the namespace":   {Namespace: "team-b.team-a", Name: "db"},
		"a host as the name":       {Namespace: "n", Name: "db.team-a"},
		"a long name":              {Namespace: "n", Name: x(64)},
		"a long policy":            {Namespace: "n", Name: "db", Policy: x(64)},
		"an escape in the policy":  {Namespace: "n", Name: "db", Policy: "a\x1b[2J"},
		"a long cluster":           {Namespace: "n", Name: "db", Cluster: x(maxCluster + 1)},
		"an escape in the cluster": {Namespace: "n", Name: "db", Cluster: "a\x1b[2J"},
	} {
		t.Run(name, func(t *testing.T) {
			for call, code := range acm(t, "a", approving()).everyCall(a) {
				require.Equal(t, codes.InvalidArgument, code, call)
			}
		})
	}
	t.Run("the longest", func(t *testing.T) {
		for call, code := range acm(t, "a", approving()).everyCall(&acmv1.Application{Cluster: x(maxCluster), Namespace: x(63), Name: x(63), Policy: x(63)}) {
			require.NotEqual(t, codes.InvalidArgument, code, call)
		}
	})
}
