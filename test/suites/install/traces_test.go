//go:build integration

package install_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/proto/telemetry/tracing/tracingtest"
	"assent.dev/assent/test/harness/wait"
)

// traced is a tenant whose programs send spans to a receiver.
type traced struct {
	*tenant
	receiver *tracingtest.Receiver
}

// The ACM sends by gRPC and the operator by HTTP. Both are restarted while the update waits.
func TestOneTraceFollowsAPodFromTheEditToReadyThroughRestartsOfBothPrograms(t *testing.T) {
	cp, c := cluster(t)
	u := traced{newTenant(t, cp, c), tracingtest.Start(t)}
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", u.receiver.URL)
	t.Setenv("OTEL_BSP_SCHEDULE_DELAY", "50")
	runPrograms := func(t *testing.T) {
		address := freeAddress(t)
		t.Setenv("OTEL_EXPORTER_OTLP_PROTOCOL", "http/protobuf")
		startOperator(t, cp, "default", address)
		t.Setenv("OTEL_EXPORTER_OTLP_PROTOCOL", "grpc")
		serveGate(t, cp, address)
	}
	// The manual's example, without its remarks.
	var story []string
	for line := range strings.Lines(monitoringManual(t, "text")[0]) {
		name, rest, _ := strings.Cut(strings.TrimSpace(line), "  ")
		words := strings.Fields(rest)
		if name != "question" && name != "decision" {
			words = words[:1]
		}
		story = append(story, name+" "+strings.Join(words, " "))
	}

	require.True(t, t.Run("until the update waits", func(t *testing.T) {
		u := traced{u.in(t), u.receiver}
		runPrograms(t)
		u.startLSS("db", "default")
		u.startLSS("forced", "default")
		u.awaits("set db 1 Stable", "set forced 1 Stable")
		u.awaitTrace("db-0", "-out-", "scale-out assent-operator", "edit assent-operator", "decision assent-acm approve", "act create assent-operator", "ready assent-operator")
		u.patchLSS("db", gatedUpdate)
		u.patchLSS("forced", gatedUpdate)
		u.awaitTrace("db-0", "-dep-", story[1:4]...)
		u.awaitTrace("forced-0", "-dep-", story[1:4]...)
	}))
	runPrograms(t)
	u.kubectl("label pod db-0 go=deployment")
	spans := u.awaitTrace("db-0", "-dep-", story...)

	byName := map[string]tracingtest.Span{}
	for _, s := range spans {
		byName[s.Name] = s
	}
	root, op := byName["deployment"], &v1alpha1.Operation{}
	require.NoError(t, c.Get(t.Context(), client.ObjectKey{Namespace: u.ns, Name: root.Attributes["assent.operation"]}, op))
	require.Equal(t, "Succeeded", root.Attributes["assent.state"])
	require.Equal(t, op.Spec.Target.Revision, byName["edit"].Attributes["assent.revision.to"])
	require.True(t, root.Start.Equal(op.CreationTimestamp.Time))
	for _, name := range []string{"act create", "ready"} {
		require.Equal(t, op.Status.Instances[0].DecisionID, byName[name].Attributes["assent.decision"], name)
	}
	require.True(t, slices.ContainsFunc(spans, func(s tracingtest.Span) bool {
		return s.Service == "assent-acm" && s.Attributes["assent.decision"] == op.Status.Instances[0].DecisionID
	}), "the decision that was acted on is in the trace")

	forced := u.awaitTrace("forced-0", "-dep-")[0].Attributes["assent.operation"]
	u.overrideLSS("forced", fmt.Sprintf(`"force": %q`, forced))
	other := u.awaitTrace("forced-0", "-dep-", "deployment assent-operator", "override assent-operator", "act delete assent-operator", "ready assent-operator")
	require.NotEqual(t, root.Trace, other[0].Trace)
}

// awaitTrace waits until the spans of a pod in an Operation include the wanted ones, and returns them all. They have to be one
// trace of their own, in which every span is the root or its child.
func (u traced) awaitTrace(pod, operation string, want ...string) (spans []tracingtest.Span) {
	u.Helper()
	var others []tracingtest.Span
	wait.Value(u.T, strings.Join(want, ", "), func() string {
		spans, others = nil, nil
		lines := "\n"
		for _, s := range u.receiver.Spans() {
			a := s.Attributes
			if a["k8s.namespace.name"] != u.ns || a["k8s.pod.name"] != pod || !strings.Contains(a["assent.operation"], operation) {
				others = append(others, s)
				continue
			}
			spans = append(spans, s)
			lines += strings.TrimSpace(strings.Join([]string{s.Name, s.Service, a["assent.verdict"], a["assent.reason"]}, " ")) + "\n"
		}
		return lines
	}, func(lines string) bool {
		return len(spans) > 0 && !slices.ContainsFunc(want, func(line string) bool { return !strings.Contains(lines, "\n"+line+"\n") })
	})
	roots := map[string]bool{}
	for _, s := range spans {
		require.Equal(u, spans[0].Trace, s.Trace, s.Name)
		roots[cmp.Or(s.Parent, s.ID)] = true
	}
	require.Len(u, roots, 1)
	require.False(u, slices.ContainsFunc(others, func(s tracingtest.Span) bool { return s.Trace == spans[0].Trace }))
	return spans
}
