package server

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	acmv1 "assent.dev/assent/proto/acm/v1"
	"assent.dev/assent/test/harness/wait"
)

func TestPreviewAnswersInOrderAndReservesNothing(t *testing.T) {
	w := acm(t, "a", approving())
	opened(t, w)
	ask := &acmv1.PreviewRequest{Application: &acmv1.Application{Namespace: "default", Name: "etcd"}, Type: acmv1.OperationType_OPERATION_TYPE_DISRUPTION,
		Pods: []string{"etcd-1", "etcd-2", "no-such-pod"}}
	for range 2 {
		r, err := w.acm.Preview(t.Context(), ask)
		require.NoError(t, err)
		require.Len(t, r.GetDecisions(), 2)
		require.Equal(t, acmv1.Verdict_VERDICT_APPROVE, r.GetDecisions()[0].GetVerdict())
		require.Equal(t, "cap.full", r.GetDecisions()[1].GetReasons()[0].GetCode(), "as if the one before it were in flight")
		require.Empty(t, w.reservations())
	}
	ask.Pods = nil
	_, err := w.acm.Preview(t.Context(), ask)
	require.Equal(t, codes.InvalidArgument, status.Code(err))
	ask.Node, ask.Type = "n", 0
	_, err = w.acm.Preview(t.Context(), ask)
	require.Equal(t, codes.InvalidArgument, status.Code(err))
}

func TestPreviewTellsRulesWhatAnUpdateBrings(t *testing.T) {
	heard, p := make(chan decision.Operation, 1), approving()
	p.hear = func(q *decision.Question) { heard <- q.Operation }
	w := acm(t, "a", p)
	opened(t, w)
	from, to := map[string]string{"etcd": "etcd:3.6"}, map[string]string{"etcd": "etcd:3.5"}
	about := func(pod string) []any {
		_, err := w.acm.Preview(t.Context(), &acmv1.PreviewRequest{
			Application: &acmv1.Application{Namespace: "default", Name: "etcd"}, Type: acmv1.OperationType_OPERATION_TYPE_DEPLOYMENT, Pods: []string{pod},
			Updates: []*acmv1.PreviewUpdate{{Pods: []string{"etcd-0", "etcd-1"}, RevisionFrom: "r2", RevisionTo: "r1", ImagesFrom: from, ImagesTo: to, Rollback: true}},
		})
		require.NoError(t, err)
		op := wait.Receive(t, "a question", heard)
		return []any{op.RevisionFrom, op.RevisionTo, op.ImagesFrom, op.ImagesTo, op.Rollback}
	}
	require.Equal(t, []any{"r2", "r1", from, to, true}, about("etcd-1"))
	for _, field := range about("etcd-2") {
		require.Zero(t, field)
	}
}

// The default of --cluster is not every operator's. An application that is known under another cluster's name has steps in
// flight there.
func TestPreviewOfAnotherClusterNamesTheOneThatIsKnown(t *testing.T) {
	w := acm(t, "a", approving())
	opened(t, w)
	_, err := w.acm.Preview(t.Context(), &acmv1.PreviewRequest{
		Application: &acmv1.Application{Cluster: "prod", Namespace: "default", Name: "etcd"}, Type: acmv1.OperationType_OPERATION_TYPE_DISRUPTION, Pods: []string{"etcd-1"},
	})
	require.Equal(t, codes.NotFound, status.Code(err))
	require.Contains(t, err.Error(), `the operator of default/etcd reports it in cluster "", and not in "prod"`)
}

// Clusters may call their applications alike.
func TestMetricsTellApplicationsOfOneNameApart(t *testing.T) {
	w := acm(t, "a", approving())
	for _, cluster := range []string{"one", "two"} {
		r := request(1)
		r.Application.Cluster = cluster
		w.evaluate(r)
		w.source("etcd").Apply(facts.Changes{Reports: []facts.Report{{Collector: facts.Kubernetes, OK: true, AsOf: 1}}})
	}
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(w.server.Metrics())
	families, err := registry.Gather()
	require.NoError(t, err)
	series := map[string][]string{}
	for _, family := range families {
		for _, m := range family.GetMetric() {
			labels := map[string]string{}
			for _, l := range m.GetLabel() {
				labels[l.GetName()] = l.GetValue()
			}
			if labels["application"] != "" {
				series[family.GetName()] = append(series[family.GetName()], labels["cluster"]+"/"+labels["namespace"]+"/"+labels["application"])
			}
		}
	}
	for _, name := range []string{"last_evaluate_age_seconds", "collector_ok", "facts_age_seconds"} {
		require.Equal(t, []string{"one/default/etcd", "two/default/etcd"}, series["assent_acm_"+name], name)
	}
}

func TestPreviewOfAnApplicationWithoutAPolicyLeavesNoTrace(t *testing.T) {
	w := acm(t, "a", approving())
	_, err := w.acm.Preview(t.Context(), &acmv1.PreviewRequest{
		Application: &acmv1.Application{Namespace: "default", Name: "shop"}, Type: acmv1.OperationType_OPERATION_TYPE_DISRUPTION, Node: "n",
	})
	require.Equal(t, codes.FailedPrecondition, status.Code(err))
	require.ErrorContains(t, err, "acm preview --policy")
	require.Empty(t, w.server.applicationsSnapshot())
}

func TestANameThatCouldLeaveItsPathOrQueryIsRefused(t *testing.T) {
	w := acm(t, "a", approving())
	for _, name := range []string{"127.0.0.1:80/../../team-a/db", `x"} or up{namespace="team-a`, "..", "db\x1b[2J"} {
		for _, a := range []*acmv1.Application{{Namespace: "default", Name: name, Policy: "etcd"}, {Namespace: name, Name: "db", Policy: "etcd"}} {
			_, previewed := w.acm.Preview(t.Context(), &acmv1.PreviewRequest{Application: a, Type: acmv1.OperationType_OPERATION_TYPE_DISRUPTION, Node: "n"})
			_, evaluated := w.acm.Evaluate(t.Context(), &acmv1.EvaluateRequest{Application: a})
			for _, err := range []error{previewed, evaluated} {
				require.Equal(t, codes.InvalidArgument, status.Code(err), name)
				require.ErrorContains(t, err, "is not a valid Kubernetes name")
			}
		}
	}
	require.Empty(t, w.server.applicationsSnapshot())
}

func TestPreviewAsksForTheState(t *testing.T) {
	watch := func(t *testing.T, client acmv1.ClusterManagerServiceClient, reports bool) acmv1.ClusterManagerService_WatchClient {
		t.Helper()
		stream, err := client.Watch(t.Context(), &acmv1.WatchRequest{Application: request(1).GetApplication(), ReportsForPreview: reports})
		require.NoError(t, err)
		_, err = stream.Recv()
		require.NoError(t, err)
		return stream
	}
	t.Run("a cap that was raised at rest", func(t *testing.T) {
		caps, p := make(chan int, 1), approving()
		p.hear = func(q *decision.Question) { caps <- q.Application.MaxUnavailable }
		w := acm(t, "a", p)
		opened(t, w)
		w.clock.Step(stateMaxAge)
		stream, ended := watch(t, w.acm, true), make(chan error, 1)
		go func() {
			_, err := w.acm.Preview(t.Context(), previewOf("etcd-2"))
			ended <- err
		}()
		for cause := ""; cause != acmv1.CausePreview; {
			told, err := stream.Recv()
			require.NoError(t, err)
			cause = told.GetCause()
		}
		idle := request(2)
		idle.Instances, idle.Operations, idle.ApplicationMaxUnavailable = nil, nil, 2
		w.evaluate(idle)
		require.NoError(t, wait.Receive(t, "the preview", ended))
		require.Equal(t, 2, wait.Receive(t, "a question", caps))
	})
	t.Run("not from a reader or an older operator", func(t *testing.T) {
		f := newFleet(t, clientsOfAFleet())
		reader, _ := f.connect(f.a, service)
		watch(t, reader, true)
		watch(t, f.a.acm, false)
		require.False(t, f.a.server.requestState(applicationKey{namespace: "default", name: "etcd"}))
	})
	t.Run("through another replica", func(t *testing.T) {
		f := newFleet(t, clientsOfAFleet())
		stream := watch(t, f.a.acm, true)
		wait.For(t, "the forwarded stream", func() bool { return f.b.server.requestState(applicationKey{namespace: "default", name: "etcd"}) })
		told, err := stream.Recv()
		require.NoError(t, err)
		require.Equal(t, acmv1.CausePreview, told.GetCause())
	})
}
