// Package traces adds the ACM's decisions to the trace of a pod's change.
package traces

import (
	"github.com/go-logr/logr"
	"go.opentelemetry.io/otel/attribute"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/proto/telemetry/tracing"
)

// Attributes that only the ACM sets.
const (
	policy   = attribute.Key("assent.policy")
	revision = attribute.Key("assent.policy.revision")
)

// Log sends a span for each decision about an instance. Without a Tracer it does nothing.
type Log struct{ *tracing.Tracer }

// Start makes the Log that OpenTelemetry's environment variables ask for.
func Start(log logr.Logger) Log { return Log{tracing.Start("assent-acm", log)} }

// Decided sends no facts, so the masks of the decision log need no counterpart here.
func (l Log) Decided(e contract.Entry) {
	if l.Tracer == nil || e.Preview || e.Key == "" {
		return
	}
	d := &e.Decision
	attributes := []attribute.KeyValue{
		tracing.Decision.String(d.ID), tracing.Verdict.String(string(d.Verdict)), tracing.Stage.String(string(d.Stage)),
		tracing.Request.Int64(int64(e.Request)), policy.String(e.Application.Policy), revision.String(d.BundleRevision),
	}
	if len(d.Reasons) > 0 {
		attributes = append(attributes, tracing.Reason.String(d.Reasons[0].Code), tracing.Message.String(d.Reasons[0].Message))
	}
	change := tracing.Change{Namespace: e.Application.Namespace, Operation: d.Operation, UID: tracing.UIDOf(e.Key), Index: d.Index}
	l.Child(change, tracing.Span{Name: "decision", Start: e.Time, End: e.Time.Add(e.Took), Pod: d.Pod, Attributes: attributes})
}
