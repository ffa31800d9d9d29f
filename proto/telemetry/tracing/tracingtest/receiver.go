// Package tracingtest has an OTLP receiver for tests.
//
// It serves this project's tests, and is no public API.
package tracingtest

import (
	"context"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"time"

	collector "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	common "go.opentelemetry.io/proto/otlp/common/v1"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
)

// Span is one that arrived. Ids are in hex; the Parent of a root is empty.
type Span struct {
	Service, Name, Failure string
	Trace, ID, Parent      string
	Start, End             time.Time
	Attributes             map[string]string
}

// Receiver takes spans by OTLP/gRPC and by OTLP/HTTP with protobuf, both at URL.
type Receiver struct {
	collector.UnimplementedTraceServiceServer
	URL string

	mu    sync.Mutex
	spans []Span
}

// Start listens on the loopback address until the test ends.
func Start(t *testing.T) *Receiver {
	r := &Receiver{}
	calls := grpc.NewServer()
	paths := http.NewServeMux()
	collector.RegisterTraceServiceServer(calls, r)
	paths.Handle("/", calls)
	paths.HandleFunc("POST /v1/traces", r.handlePost)
	server := httptest.NewUnstartedServer(paths)
	server.Config.Protocols = &http.Protocols{}
	server.Config.Protocols.SetHTTP1(true)
	server.Config.Protocols.SetUnencryptedHTTP2(true)
	server.Start()
	t.Cleanup(server.Close)
	r.URL = server.URL
	return r
}

func (r *Receiver) handlePost(w http.ResponseWriter, request *http.Request) {
	batch := &collector.ExportTraceServiceRequest{}
	body, err := io.ReadAll(request.Body)
	if err != nil || proto.Unmarshal(body, batch) != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	r.storeSpans(batch)
	w.Header().Set("Content-Type", "application/x-protobuf") // an empty body is the response that accepts all
}

// Export takes a batch by gRPC.
func (r *Receiver) Export(_ context.Context, batch *collector.ExportTraceServiceRequest) (*collector.ExportTraceServiceResponse, error) {
	r.storeSpans(batch)
	return &collector.ExportTraceServiceResponse{}, nil
}

func (r *Receiver) storeSpans(batch *collector.ExportTraceServiceRequest) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, process := range batch.ResourceSpans {
		service := attributeTexts(process.Resource.GetAttributes())["service.name"]
		for _, scope := range process.ScopeSpans {
			for _, s := range scope.Spans {
				r.spans = append(r.spans, Span{
					Service: service, Name: s.Name, Failure: s.Status.GetMessage(), Attributes: attributeTexts(s.Attributes),
					Trace: hex.EncodeToString(s.TraceId), ID: hex.EncodeToString(s.SpanId), Parent: hex.EncodeToString(s.ParentSpanId),
					Start: time.Unix(0, int64(s.StartTimeUnixNano)), End: time.Unix(0, int64(s.EndTimeUnixNano)),
				})
			}
		}
	}
}

func attributeTexts(attributes []*common.KeyValue) map[string]string {
	all := map[string]string{}
	for _, a := range attributes {
		all[a.Key] = a.Value.GetStringValue()
		if number, ok := a.Value.GetValue().(*common.AnyValue_IntValue); ok {
			all[a.Key] = fmt.Sprint(number.IntValue)
		}
	}
	return all
}

// Spans returns all spans that have arrived, sorted by their start.
func (r *Receiver) Spans() []Span {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.SortedStableFunc(slices.Values(r.spans), func(a, b Span) int { return a.Start.Compare(b.Start) })
}
