package tracing

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/go-logr/logr"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
)

// closeLimit is how long a process that ends waits for a receiver.
const closeLimit = 3 * time.Second

// Span is something that has happened.
type Span struct {
	Name       string
	Start, End time.Time
	// Pod that it happened to.
	Pod        string
	Attributes []attribute.KeyValue
	// Failure says what went wrong; empty when nothing did. A defer or a deny is no failure.
	Failure string
}

// Tracer sends spans. It never blocks: when its queue is full, it drops them. Safe for concurrent use.
type Tracer struct {
	provider *sdk.TracerProvider
	tracer   trace.Tracer
	log      logr.Logger
}

// New creates a tracer with the SDK's options. Binaries call Start instead.
func New(log logr.Logger, options ...sdk.TracerProviderOption) *Tracer {
	provider := sdk.NewTracerProvider(append(options, sdk.WithIDGenerator(contextIDGenerator{}))...)
	return &Tracer{provider: provider, tracer: provider.Tracer("assent.dev/assent"), log: log}
}

// Root sends the span of the whole change.
func (t *Tracer) Root(c Change, s Span) {
	t.sendSpan(c.rootIDs().intoContext(context.Background()), c, s)
}

// Child sends a span of one part of the change.
func (t *Tracer) Child(c Change, s Span) {
	// The parent span is never ended, so the SDK never sends it. Starting it makes the sampler decide on the root, as the
	// operator's sampler will later. So a sampler by trace id keeps or drops a trace as a whole, in both binaries.
	root := c.rootIDs()
	_, parent := t.tracer.Start(root.intoContext(context.Background()), "")
	ctx := trace.ContextWithSpanContext(context.Background(), parent.SpanContext())
	t.sendSpan(root.childIDs(s).intoContext(ctx), c, s)
}

// sendSpan starts and ends a span with the ids in ctx. It drops empty string attributes, and truncates the others.
func (t *Tracer) sendSpan(ctx context.Context, c Change, s Span) {
	about := []attribute.KeyValue{Namespace.String(c.Namespace), Pod.String(s.Pod), Operation.String(c.Operation)}
	attributes := slices.DeleteFunc(append(about, s.Attributes...), func(a attribute.KeyValue) bool {
		return a.Value.Type() == attribute.STRING && a.Value.AsString() == ""
	})
	for i, a := range attributes {
		if a.Value.Type() == attribute.STRING {
			attributes[i] = a.Key.String(truncateText(a.Value.AsString()))
		}
	}
	_, span := t.tracer.Start(ctx, s.Name, trace.WithTimestamp(s.Start), trace.WithAttributes(attributes...))
	if s.Failure != "" {
		span.SetStatus(codes.Error, truncateText(s.Failure))
	}
	span.End(trace.WithTimestamp(s.End))
}

// maxText limits one text in a span, in bytes.
const maxText = 1024

// truncateText cuts a text to maxText bytes of valid UTF-8. protobuf refuses a whole batch for one string that is not valid.
func truncateText(s string) string { return strings.ToValidUTF8(s[:min(len(s), maxText)], "") }

// Close sends what is queued. A nil Tracer has nothing to send.
func (t *Tracer) Close() {
	if t == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), closeLimit)
	defer cancel()
	if err := t.provider.Shutdown(ctx); err != nil {
		t.log.Error(err, "the last spans are lost")
	}
}
