package cli

import (
	"go.opentelemetry.io/otel/attribute"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/proto/telemetry/tracing"
)

// Attributes that only the ACM sets.
const (
	policyAttribute   = attribute.Key("assent.policy")
	revisionAttribute = attribute.Key("assent.policy.revision")
)

// decisionSpans adds a span for each decision to the trace of the pod's change. Without a Tracer it does nothing.
type decisionSpans struct{ *tracing.Tracer }

// Decided sends a span for the decision. The span has no facts, so --decision-log-mask need not be applied.
func (s decisionSpans) Decided(e contract.Entry) {
	if s.Tracer == nil || e.Preview || e.Key == "" {
		return
	}
	d := &e.Decision
	attributes := []attribute.KeyValue{
		tracing.Decision.String(d.ID), tracing.Verdict.String(string(d.Verdict)), tracing.Stage.String(string(d.Stage)),
		tracing.Request.Int64(int64(e.Request)), policyAttribute.String(e.Application.Policy), revisionAttribute.String(d.BundleRevision),
	}
	if len(d.Reasons) > 0 {
		attributes = append(attributes, tracing.Reason.String(d.Reasons[0].Code), tracing.Message.String(d.Reasons[0].Message))
	}
	change := tracing.Change{Namespace: e.Application.Namespace, Operation: d.Operation, UID: tracing.UIDOf(e.Key), Index: d.Index}
	s.Child(change, tracing.Span{Name: "decision", Start: e.Time, End: e.Time.Add(e.Took), Pod: d.Pod, Attributes: attributes})
}
