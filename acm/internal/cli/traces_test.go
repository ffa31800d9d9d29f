package cli

import (
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/stretchr/testify/require"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/proto/telemetry/tracing"
)

func TestADecisionIsASpanUnlessItIsAPreviewOrHasNoInstance(t *testing.T) {
	recorder := tracetest.NewSpanRecorder()
	spans := decisionSpans{tracing.New(logr.Discard(), sdk.WithSpanProcessor(recorder))}
	decided := contract.Entry{Time: time.Unix(100, 0), Took: time.Second, Key: "7c1d/1/remove//", Decision: decision.Decision{
		ID: "d1", Judgement: decision.Judgement{Verdict: decision.Deny, Reasons: []decision.Reason{{Code: "team.frozen"}}},
	}}
	preview, forced := decided, decided
	preview.Preview, forced.Key = true, ""
	for _, e := range []contract.Entry{preview, forced, decided} {
		spans.Decided(e)
	}
	require.Len(t, recorder.Ended(), 1)
	span := recorder.Ended()[0]
	require.Equal(t, time.Unix(101, 0), span.EndTime())
	require.Subset(t, span.Attributes(), []any{tracing.Decision.String("d1"), tracing.Verdict.String("deny"), tracing.Reason.String("team.frozen")})
	require.Empty(t, span.Status().Description, "a deny is no failure")

	require.Zero(t, testing.AllocsPerRun(100, func() { decisionSpans{}.Decided(decided) }), "tracing that is off costs nothing")
}
