package server

import (
	"io"
	"net/http/httptest"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
)

func TestMetricsCountVerdictsAndShowStatus(t *testing.T) {
	w := acm(t, "a", &policy{})
	opened(t, w)
	w.source("etcd").Apply(facts.Changes{Reports: []facts.Report{{Collector: "etcd", OK: true, AsOf: decision.Unix(start) - 4}}})
	w.evaluate(request(2))
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(w.server.Metrics())
	web := httptest.NewServer(MetricsHandler(registry))
	defer web.Close()
	answer, err := web.Client().Get(web.URL + "/metrics")
	require.NoError(t, err)
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	require.NoError(t, err)
	for _, want := range []string{
		`assent_acm_decisions_total{policy="test",type="deployment",verdict="defer"} 1`,
		`assent_acm_reasons_total{code="policy.no_approval",policy="test"} 1`,
		`assent_acm_evaluation_seconds_count{policy="test"} 1`,
		`assent_acm_request_seconds_count{code="OK",method="Evaluate"} 2`,
		`assent_acm_facts_age_seconds{application="etcd",cluster="",collector="etcd",namespace="default"} 4`,
		`assent_acm_collector_ok{application="etcd",cluster="",collector="etcd",namespace="default"} 1`,
	} {
		require.Contains(t, string(text), want)
	}
}

func TestHealthOverHTTPTellsReadinessAndBundleProblems(t *testing.T) {
	ready := false
	web := httptest.NewServer(HealthHandler(func() bool { return ready }, func() []string { return []string{"redis/policy.rego:3: oops"} }))
	defer web.Close()
	get := func(path string) (int, string) {
		answer, err := web.Client().Get(web.URL + path)
		require.NoError(t, err)
		defer answer.Body.Close()
		text, err := io.ReadAll(answer.Body)
		require.NoError(t, err)
		return answer.StatusCode, string(text)
	}
	code, text := get("/readyz")
	require.Equal(t, 503, code)
	require.Contains(t, text, "not loaded yet")
	ready = true
	code, text = get("/readyz")
	require.Equal(t, 200, code)
	require.Equal(t, "ok\nredis/policy.rego:3: oops\n", text)
	code, _ = get("/healthz")
	require.Equal(t, 200, code)
}
