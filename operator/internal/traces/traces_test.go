package traces

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/stretchr/testify/require"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/approval"
	"assent.dev/assent/operator/internal/plan/operation"
	"assent.dev/assent/operator/internal/plan/statefulpod"
	acmv1 "assent.dev/assent/proto/acm/v1"
	"assent.dev/assent/proto/telemetry/tracing"
)

// swap moves db-1 to its replacement db-1-i1.
func swap(state v1alpha1.InstanceState) *v1alpha1.Operation {
	return &v1alpha1.Operation{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "db-0-swap-2", UID: "7c1d"},
		Spec:       v1alpha1.OperationSpec{Type: v1alpha1.SwapPods, Cause: v1alpha1.CauseMaintenance},
		Status:     v1alpha1.OperationStatus{Instances: []v1alpha1.InstanceStatus{{Index: 1, Pod: "db-1", State: state}}},
	}
}

func granted(name string, stage v1alpha1.Stage, finished string) *v1alpha1.StatefulPod {
	return &v1alpha1.StatefulPod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name},
		Spec:       v1alpha1.StatefulPodSpec{Index: 1, Grant: &v1alpha1.Grant{Operation: "db-0-swap-2", Stage: stage, Decision: "d1"}},
		Status:     v1alpha1.StatefulPodStatus{Finished: finished, Available: true},
	}
}

var (
	replacement = operation.Ref{Operation: "db-0-swap-2", Pod: "db-1-i1"}
	asked       = &operation.SentRequest{Request: acmrequest.Question{
		Application: types.NamespacedName{Namespace: "shop", Name: "db"},
		State:       &acmv1.EvaluateRequest{Instances: []*acmv1.Instance{{Operation: "db-0-swap-2", Pod: "db-1-i1", Index: 1, Key: "7c1d/1/add//"}}},
	}}
)

func deferred(code, message string) map[operation.Ref]operation.LastDecision {
	return map[operation.Ref]operation.LastDecision{replacement: {Verdict: acmrequest.Defer, Reasons: []v1alpha1.Reason{{Code: code, Message: message}}}}
}

// recording returns the spans so far as name, pod, reason and failure. They have to be of one trace.
func recording(t *testing.T) (*Traces, func() []string) {
	scheme, recorder := runtime.NewScheme(), tracetest.NewSpanRecorder()
	require.NoError(t, v1alpha1.AddToScheme(scheme))
	cache := fake.NewClientBuilder().WithScheme(scheme).WithObjects(swap(v1alpha1.Waiting)).Build()
	return New(tracing.New(logr.Discard(), sdk.WithSpanProcessor(recorder)), cache, clocktesting.NewFakePassiveClock(time.Unix(100, 0))), func() (lines []string) {
		for _, s := range recorder.Ended() {
			require.Equal(t, recorder.Ended()[0].SpanContext().TraceID(), s.SpanContext().TraceID(), s.Name())
			line := s.Name()
			for _, a := range s.Attributes() {
				if a.Key == tracing.Pod || a.Key == tracing.Reason {
					line += " " + a.Value.AsString()
				}
			}
			lines = append(lines, strings.TrimSpace(line+" "+s.Status().Description))
		}
		return lines
	}
}

func TestBothPodsOfASwapAreInOneTraceAndNothingIsToldTwice(t *testing.T) {
	traces, spans := recording(t)
	refused := errors.New("refused")
	traces.Stored(swap(v1alpha1.Waiting), &v1alpha1.OperationStatus{})
	traces.Answered(asked, &acmrequest.Answer{Failure: "acm.timeout"}, nil, nil, deferred("acm.timeout", ""))
	traces.Answered(asked, &acmrequest.Answer{}, nil, deferred("acm.timeout", ""), deferred("pace.wait", "9 s left"))
	traces.Answered(asked, &acmrequest.Answer{}, nil, deferred("pace.wait", "9 s left"), deferred("pace.wait", "5 s left"))
	traces.Answered(asked, &acmrequest.Answer{}, []approval.Approval{{Decision: "d1", Operation: "db-0-swap-2", Pod: "db-1-i1"}}, nil, nil)
	traces.Stored(swap(v1alpha1.Granted), &swap(v1alpha1.Waiting).Status)
	require.ErrorIs(t, traces.Act(granted("db-1-i1", v1alpha1.StageAdd, ""), statefulpod.CreatePod, func(context.Context) error { return refused })(t.Context()), refused)
	traces.Reported(t.Context(), granted("db-1-i1", v1alpha1.StageAdd, ""), granted("db-1-i1", v1alpha1.StageAdd, "d1"))
	traces.Reported(t.Context(), granted("db-1-i1", v1alpha1.StageAdd, "d1"), granted("db-1-i1", v1alpha1.StageAdd, "d1"))
	traces.Reported(t.Context(), granted("db-1", v1alpha1.StageDrain, ""), granted("db-1", v1alpha1.StageDrain, "d1"))
	require.NoError(t, traces.Act(granted("db-1", v1alpha1.StageRemove, ""), statefulpod.DeletePod, func(context.Context) error { return nil })(t.Context()))
	traces.Stored(swap(v1alpha1.Succeeded), &swap(v1alpha1.Acting).Status)
	traces.Stored(swap(v1alpha1.Succeeded), &swap(v1alpha1.Succeeded).Status)
	require.Equal(t, []string{
		"maintenance db-1", "question db-1-i1 acm.timeout acm.timeout", "question db-1-i1 pace.wait", "question db-1-i1",
		"act create db-1-i1 refused", "ready db-1-i1", "act delete db-1", "swap db-1",
	}, spans())
}

func TestAnActOutsideAChangeIsMadeWithoutASpan(t *testing.T) {
	traces, spans := recording(t)
	orphan, never := granted("db-1", v1alpha1.StageAdd, ""), granted("db-1", v1alpha1.StageAdd, "")
	orphan.Spec.Grant.Operation, never.Spec.Grant = "gone", nil
	made := 0
	for _, s := range []*v1alpha1.StatefulPod{granted("db-1", v1alpha1.StageAdd, "d1"), orphan, never} {
		require.NoError(t, traces.Act(s, statefulpod.CreatePod, func(context.Context) error { made++; return nil })(t.Context()))
	}
	require.Equal(t, 3, made)
	require.Empty(t, spans())
	require.Nil(t, traces.Act(orphan, statefulpod.Nothing, nil), "nothing to do stays nothing to do")
}

func TestTracingThatIsOffAllocatesNothing(t *testing.T) {
	off := New(nil, nil, nil)
	op, open, finished := swap(v1alpha1.Succeeded), granted("db-1", v1alpha1.StageAdd, ""), granted("db-1", v1alpha1.StageAdd, "d1")
	after, forced := deferred("pace.wait", ""), &operation.Forced{}
	require.Zero(t, testing.AllocsPerRun(100, func() {
		off.Stored(op, &v1alpha1.OperationStatus{})
		off.Answered(asked, &acmrequest.Answer{}, nil, nil, after)
		off.Forced(forced)
		off.Act(open, statefulpod.CreatePod, func(context.Context) error { return nil })
		off.Reported(t.Context(), open, finished)
	}))
}
