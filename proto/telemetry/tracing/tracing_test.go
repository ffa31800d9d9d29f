package tracing

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	"github.com/stretchr/testify/require"
	"go.opentelemetry.io/otel/attribute"

	"assent.dev/assent/proto/telemetry/tracing/tracingtest"
)

var update = Change{Namespace: "shop", Operation: "db-0-dep-2", UID: "7c1d", Index: 1}

func span(name string) Span {
	return Span{Name: name, Pod: "db-1", Start: time.Unix(100, 0), End: time.Unix(101, 0)}
}

// environment sets OTEL_<name> for pairs of name and value, and clears what this machine may say of endpoints.
func environment(t *testing.T, pairs ...string) {
	pairs = append([]string{"EXPORTER_OTLP_ENDPOINT", "", "EXPORTER_OTLP_TRACES_ENDPOINT", ""}, pairs...)
	for i := 0; i < len(pairs); i += 2 {
		t.Setenv("OTEL_"+pairs[i], pairs[i+1])
	}
}

// flush waits for the receiver however long it takes, which Close does not.
func flush(t *testing.T, tracers ...*Tracer) {
	t.Helper()
	for _, tracer := range tracers {
		require.NoError(t, tracer.provider.ForceFlush(t.Context()))
		tracer.Close()
	}
}

func TestTwoProcessesMeetInOneTraceByEitherProtocol(t *testing.T) {
	receiver := tracingtest.Start(t)
	environment(t, "EXPORTER_OTLP_TRACES_ENDPOINT", receiver.URL+"/v1/traces")
	operator := Start("operator", logr.Discard())
	environment(t, "EXPORTER_OTLP_ENDPOINT", receiver.URL, "EXPORTER_OTLP_PROTOCOL", "grpc", "SERVICE_NAME", "renamed")
	acm := Start("acm", logr.Discard())
	operator.Root(update, span("deployment"))
	flush(t, operator)
	acm.Child(update, span("decision"))
	flush(t, acm)

	spans := receiver.Spans()
	require.Len(t, spans, 2)
	root, child := spans[0], spans[1]
	require.Equal(t, tracingtest.Span{
		// Other versions derive the same ids: the first 24 bytes of the SHA-256 of `"shop" "db-0-dep-2" "7c1d" 1`.
		Trace: "a6687bd665b1197f46f35c55bbe94994", ID: "5b72937c7c9a3d12", Service: "operator", Name: "deployment", Start: time.Unix(100, 0), End: time.Unix(101, 0),
		Attributes: map[string]string{"k8s.namespace.name": "shop", "k8s.pod.name": "db-1", "assent.operation": "db-0-dep-2"},
	}, root)
	require.Equal(t, []string{"renamed", root.Trace, root.ID}, []string{child.Service, child.Trace, child.Parent})
	require.NotEqual(t, root.ID, child.ID)
}

func TestEachStageHasTheSameTraceAndEachChangeItsOwn(t *testing.T) {
	require.Equal(t, UIDOf("7c1d/1/drain/db-2ec/"), UIDOf("7c1d/1/remove/db-2ec/"))
	others := []Change{{"bank", "db-0-dep-2", "7c1d", 1}, {"shop", "db-0-dep-3", "7c1d", 1}, {"shop", "db-0-dep-2", "9e0f", 1}, {"shop", "db-0-dep-2", "7c1d", 2}}
	for _, other := range others {
		require.NotEqual(t, update.rootIDs().trace, other.rootIDs().trace, other)
	}
}

func TestASamplerKeepsOrDropsATraceAsAWhole(t *testing.T) {
	for _, sampler := range []string{"traceidratio", "parentbased_traceidratio"} {
		receiver := tracingtest.Start(t)
		environment(t, "EXPORTER_OTLP_ENDPOINT", receiver.URL, "TRACES_SAMPLER", sampler, "TRACES_SAMPLER_ARG", "0.5")
		operator, acm := Start("operator", logr.Discard()), Start("acm", logr.Discard())
		for index := range 100 {
			operator.Root(Change{Index: index}, span("deployment"))
			acm.Child(Change{Index: index}, span("decision"))
		}
		flush(t, operator, acm)
		kept := map[string]int{}
		for _, s := range receiver.Spans() {
			kept[s.Trace]++
		}
		require.InDelta(t, 50, len(kept), 20, sampler)
		for _, spans := range kept {
			require.Equal(t, 2, spans, sampler)
		}
	}
}

func TestTextsAreCutAndABrokenOneCostsNoSpan(t *testing.T) {
	receiver := tracingtest.Start(t)
	environment(t, "EXPORTER_OTLP_ENDPOINT", receiver.URL)
	tracer, s := Start("acm", logr.Discard()), span("decision")
	s.Failure, s.Attributes = "bad \xff byte", []attribute.KeyValue{Message.String("x" + strings.Repeat("é", maxText)), Reason.String("")}
	tracer.Child(update, s)
	flush(t, tracer)
	got := receiver.Spans()[0]
	require.Equal(t, "bad  byte", got.Failure)
	require.Equal(t, "x"+strings.Repeat("é", maxText/2-1), got.Attributes["assent.message"])
	require.NotContains(t, got.Attributes, "assent.reason")
}

func TestAReceiverThatNeverAnswersHoldsNobodyUp(t *testing.T) {
	answer := make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-answer }))
	defer server.Close()
	// With these limits, a sender that waited for room in the queue would wait until the test's own limit.
	environment(t, "EXPORTER_OTLP_ENDPOINT", server.URL, "BSP_MAX_QUEUE_SIZE", "4", "BSP_MAX_EXPORT_BATCH_SIZE", "2",
		"EXPORTER_OTLP_TIMEOUT", "86400000", "BSP_EXPORT_TIMEOUT", "86400000")
	tracer := Start("acm", logr.Discard())
	for range 100 {
		tracer.Child(update, span("decision"))
	}
	tracer.Close()
	close(answer)
}

func TestTracingIsOffWithoutAnEndpointAndAWrongVariableIsNamed(t *testing.T) {
	url := tracingtest.Start(t).URL
	for name, c := range map[string]struct {
		variables []string
		logged    string
	}{
		"nothing":      {nil, ""},
		"disabled":     {[]string{"EXPORTER_OTLP_ENDPOINT", url, "SDK_DISABLED", "TRUE"}, ""},
		"no exporter":  {[]string{"EXPORTER_OTLP_ENDPOINT", url, "TRACES_EXPORTER", "none"}, ""},
		"no scheme":    {[]string{"EXPORTER_OTLP_ENDPOINT", strings.TrimPrefix(url, "http://")}, "OTEL_EXPORTER_OTLP_ENDPOINT: want a URL"},
		"no host":      {[]string{"EXPORTER_OTLP_ENDPOINT", url, "EXPORTER_OTLP_TRACES_ENDPOINT", "http://me:secret@"}, "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: want a URL"},
		"odd protocol": {[]string{"EXPORTER_OTLP_ENDPOINT", url, "EXPORTER_OTLP_PROTOCOL", "http"}, "want http/protobuf, http/json or grpc"},
	} {
		t.Run(name, func(t *testing.T) {
			environment(t, c.variables...)
			var mu sync.Mutex // the SDK's logger belongs to the process, and earlier tracers may still use it
			logged := ""
			tracer := Start("acm", funcr.New(func(_, line string) { mu.Lock(); defer mu.Unlock(); logged += line }, funcr.Options{}))
			require.Nil(t, tracer)
			tracer.Close()
			mu.Lock()
			defer mu.Unlock()
			require.Contains(t, logged, c.logged)
			require.Equal(t, c.logged != "", strings.Contains(logged, "tracing is off"))
			require.NotContains(t, logged, "secret")
		})
	}
}
