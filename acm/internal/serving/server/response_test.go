package server

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/proto/acm/transport"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

func TestResponse(t *testing.T) {
	t.Run("texts that are not UTF-8", func(t *testing.T) {
		odd := map[string]any{"code": "a.b", "message": "a\xff", "details": map[string]any{"\xff": "\xff"}}
		w := acm(t, "a", &policy{outcome: decision.Outcome{Defer: []any{odd}}}, func(o *Options) {
			o.BundleStatus = func(string) (string, string) { return "", "b\xff" }
		})
		opened(t, w)
		w.source("etcd").Apply(facts.Changes{Reports: []facts.Report{{Collector: "x", Error: "c\xff"}}})
		r := w.evaluate(request(2))
		require.Equal(t, "a\uFFFD", r.GetDecisions()[0].GetReasons()[0].GetMessage())
		require.Equal(t, "b\uFFFD", r.GetBundleError())
		seen, err := w.inspect.GetApplication(t.Context(), &acmv1.GetApplicationRequest{Application: request(0).GetApplication()})
		require.NoError(t, err)
		require.Equal(t, "c\uFFFD", seen.GetCollectors()[0].GetError())
	})
	t.Run("a deferral says which reasons wait for an action", func(t *testing.T) {
		reasons := []decision.Reason{{Need: &decision.Need{Action: "flush"}}, {Postponed: true, Details: map[string]any{"a": "b"}}, {}}
		marks := func(verdict decision.Verdict) (all []any) {
			for _, r := range decisionOf(&decision.Decision{Judgement: decision.Judgement{Verdict: verdict, Reasons: reasons}}).GetReasons() {
				all = append(all, r.GetDetails().AsMap()[acmv1.DetailAwaitsAction])
			}
			return all
		}
		require.Equal(t, []any{true, true, nil}, marks(decision.Defer))
		require.Equal(t, []any{nil, nil, nil}, marks(decision.Deny), "nothing is prepared for a denied step")
	})
	t.Run("the largest set with the longest reason", func(t *testing.T) {
		name := strings.Repeat("x", 63)
		d := decision.Decision{
			ID: name, Step: decision.Step{Operation: name, Pod: name}, BundleRevision: name,
			Judgement: decision.Failed(&decision.SystemError{Code: strings.Repeat("x", acmv1.MaxCode), Message: strings.Repeat("x", acmv1.MaxReasonMessage)}),
		}
		answer := decision.Answer{Decisions: make([]decision.Decision, 100_000)}
		for i := range answer.Decisions {
			answer.Decisions[i] = d
		}
		r := ResponseOf(answer, "")
		require.Less(t, proto.Size(r), transport.MaxMessage)
		require.Len(t, r.GetDecisions(), len(answer.Decisions))
		require.Equal(t, d.Reasons[0].Message, r.GetDecisions()[0].GetReasons()[0].GetMessage())
	})
}
