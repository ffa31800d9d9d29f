package server

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

func TestInspectShowsAnIdleApplication(t *testing.T) {
	w, application := acm(t, "a", approving()), request(0).GetApplication()
	stream, err := w.acm.Watch(t.Context(), &acmv1.WatchRequest{Application: application, ReportsForPreview: true})
	require.NoError(t, err)
	_, err = stream.Recv()
	require.NoError(t, err)
	require.Empty(t, w.server.applicationsSnapshot(), "its operator only watches it")
	got, err := w.inspect.GetApplication(t.Context(), &acmv1.GetApplicationRequest{Application: application})
	require.NoError(t, err)
	require.Equal(t, application.GetName(), got.GetStatus().GetApplication().GetName())
}

func TestListApplications(t *testing.T) {
	t.Run("sorts applications of one name by cluster", func(t *testing.T) {
		w := acm(t, "a", approving())
		for _, cluster := range []string{"d", "b", "e", "a", "c"} {
			r := request(1)
			r.Application.Cluster = cluster
			r.Instances = nil
			w.evaluate(r)
		}
		list, err := w.inspect.ListApplications(t.Context(), &acmv1.ListApplicationsRequest{})
		require.NoError(t, err)
		var clusters []string
		for _, s := range list.GetApplications() {
			clusters = append(clusters, s.GetApplication().GetCluster())
		}
		require.Equal(t, []string{"a", "b", "c", "d", "e"}, clusters)
	})
}

func TestInspectShowsApplicationsFactsAndReservations(t *testing.T) {
	w := acm(t, "a", approving())
	_, err := w.inspect.GetApplication(t.Context(), &acmv1.GetApplicationRequest{Application: request(0).GetApplication()})
	require.Equal(t, codes.NotFound, status.Code(err))
	opened(t, w)
	w.source("etcd").Apply(facts.Changes{Reports: []facts.Report{{Collector: "etcd", OK: false, Error: "timeout", AsOf: decision.Unix(start)}}})
	w.evaluate(request(2))

	list, err := w.inspect.ListApplications(t.Context(), &acmv1.ListApplicationsRequest{})
	require.NoError(t, err)
	require.Len(t, list.GetApplications(), 1)
	s := list.GetApplications()[0]
	require.Equal(t, "test-1", s.GetBundleRevision())
	require.Equal(t, "test/policy.rego:3: oops", s.GetBundleError())
	require.Equal(t, start, s.GetLastEvaluate().AsTime().Local())

	one, err := w.inspect.GetApplication(t.Context(), &acmv1.GetApplicationRequest{Application: request(0).GetApplication()})
	require.NoError(t, err)
	require.Equal(t, "etcd-1", one.GetReservations()[0].GetPod())
	require.Equal(t, start.Add(30*time.Second).UTC(), one.GetReservations()[0].GetExpiresAt().AsTime())
	require.Equal(t, "timeout", one.GetCollectors()[0].GetError())
	require.Len(t, one.GetFacts().AsMap()["pods"], 3)
	last := one.GetChanges()[len(one.GetChanges())-1]
	require.Equal(t, "collector etcd", last.GetSubject())
	require.Equal(t, []string{"new"}, last.GetDifferences())
}

func TestDecisionsCanBeReadAlong(t *testing.T) {
	w := acm(t, "a", approving())
	opened(t, w)
	other, err := w.inspect.WatchDecisions(t.Context(), &acmv1.WatchDecisionsRequest{Application: &acmv1.Application{Namespace: "default", Name: "kafka"}})
	require.NoError(t, err)
	_, err = other.Header()
	require.NoError(t, err)
	all, err := w.inspect.WatchDecisions(t.Context(), &acmv1.WatchDecisionsRequest{})
	require.NoError(t, err)
	_, err = all.Header()
	require.NoError(t, err)
	answer := w.evaluate(request(2))
	got, err := all.Recv()
	require.NoError(t, err)
	require.True(t, proto.Equal(answer.GetDecisions()[0], got.GetDecision()))
	require.Equal(t, "etcd", got.GetApplication().GetName())
	kafka := request(1)
	kafka.Application.Name = "kafka"
	w.evaluate(kafka)
	got, err = other.Recv()
	require.NoError(t, err)
	require.Equal(t, "kafka", got.GetApplication().GetName(), "nothing of another application came before")
}
