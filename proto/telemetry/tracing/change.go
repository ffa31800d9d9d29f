package tracing

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strings"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"
)

// Attributes that both binaries set. Those of Kubernetes are named as in OpenTelemetry's semantic conventions.
const (
	Namespace = attribute.Key("k8s.namespace.name")
	Pod       = attribute.Key("k8s.pod.name")
	Operation = attribute.Key("assent.operation")
	Stage     = attribute.Key("assent.stage")
	Request   = attribute.Key("assent.request")
	Decision  = attribute.Key("assent.decision")
	Verdict   = attribute.Key("assent.verdict")
	Reason    = attribute.Key("assent.reason")
	Message   = attribute.Key("assent.message")
)

// Change is one pod's part of one Operation. It has an index instead of a pod's name, because a swap concerns two pods.
type Change struct {
	Namespace, Operation string
	// UID of the Operation. A set that is recreated, or one in another cluster, uses the same names.
	UID   string
	Index int
}

// UIDOf returns the Operation's UID in the key of an instance: the operator puts it before the first slash. The rest of the
// key changes with each stage.
func UIDOf(key string) string {
	uid, _, _ := strings.Cut(key, "/")
	return uid
}

// spanIDs are the trace id and the span id for the next span.
type spanIDs struct {
	trace trace.TraceID
	span  trace.SpanID
}

// rootIDs derives the ids of the change's root span. The formula must not change: an operator and an ACM of different versions have to
// agree on it.
func (c Change) rootIDs() spanIDs {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %d", c.Namespace, c.Operation, c.UID, c.Index))
	return spanIDs{trace.TraceID(sum[:16]), trace.SpanID(sum[16:24])}
}

// childIDs derives the ids of a child span. It needs no randomness, because two spans of a trace differ in name, time or attributes.
func (i spanIDs) childIDs(s Span) spanIDs {
	set := attribute.NewSet(s.Attributes...)
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %q %d %s", i.trace, s.Name, s.Start.UnixNano(), set.Encoded(attribute.DefaultEncoder())))
	return spanIDs{i.trace, trace.SpanID(sum[:8])}
}

type idsKey struct{}

func (i spanIDs) intoContext(ctx context.Context) context.Context {
	return context.WithValue(ctx, idsKey{}, i)
}

// contextIDGenerator gives the SDK the ids that are in the context.
type contextIDGenerator struct{}

// NewIDs returns the ids in the context. The SDK calls it for a span without a parent.
func (contextIDGenerator) NewIDs(ctx context.Context) (trace.TraceID, trace.SpanID) {
	i, _ := ctx.Value(idsKey{}).(spanIDs)
	return i.trace, i.span
}

// NewSpanID returns the span id in the context. The SDK calls it for every other span.
func (d contextIDGenerator) NewSpanID(ctx context.Context, _ trace.TraceID) trace.SpanID {
	_, span := d.NewIDs(ctx)
	return span
}
