package server

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/proto/acm/transport"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// ResponseOf gives the answer with what is wrong with the newest content of the application's bundle.
func ResponseOf(a decision.Answer, problem string) *acmv1.EvaluateResponse {
	return &acmv1.EvaluateResponse{
		SessionId: a.SessionID, RequestNumber: a.RequestNumber, Decisions: decisionsOf(a.Decisions),
		BundleError: acmv1.CutBundleError(problem), TakesOmitted: true,
	}
}

func decisionsOf(all []decision.Decision) []*acmv1.Decision {
	out := make([]*acmv1.Decision, 0, len(all))
	for i := range all {
		out = append(out, decisionOf(&all[i]))
	}
	if len(out) > alwaysFit {
		shorten(out, transport.MaxMessage/3)
	}
	return out
}

// alwaysFit is how many decisions fit into one message, however large each is.
const alwaysFit = 256

// shorten leaves each decision after the first so many bytes only the beginning of its first reason.
func shorten(all []*acmv1.Decision, left int) {
	const briefMessage = 64
	for _, d := range all {
		if left -= proto.Size(d); left >= 0 || len(d.Reasons) == 0 {
			continue
		}
		first := d.Reasons[0]
		brief := &acmv1.Reason{Code: first.Code, Message: acmv1.CutText(first.Message, briefMessage), Author: first.Author, Kind: first.Kind}
		d.Reasons, d.Warnings, d.Needs = []*acmv1.Reason{brief}, nil, nil
	}
}

// sendable is for texts that may quote a pod or a file: protobuf sends no message with a text that is not UTF-8.
func sendable(text string) string { return strings.ToValidUTF8(text, "\uFFFD") }

func decisionOf(d *decision.Decision) *acmv1.Decision {
	out := &acmv1.Decision{
		DecisionId: d.ID, Operation: d.Operation, Pod: d.Pod,
		Stage: acmv1.StageOf(string(d.Stage)), Verdict: acmv1.VerdictOf(string(d.Verdict)),
		Reasons: reasonsOf(d.Reasons), Warnings: reasonsOf(d.Warnings), Parameters: d.Parameters,
		BundleRevision: d.BundleRevision, FactsVersion: d.FactsVersion, DenialToken: d.DenialToken, MaxPreparing: int32(d.MaxPreparing),
		FactsAge: positive(d.FactsAge), ExpiresAfter: positive(d.ExpiresAfter), RetryAfter: positive(d.RetryAfter), RebuildChecked: d.RebuildChecked,
	}
	for _, n := range d.Needs {
		out.Needs = append(out.Needs, &acmv1.Need{Action: n.Action, Subject: n.Subject, Parameters: structOf(n.Parameters), ByAcm: n.ByACM, Undo: n.Undo})
	}
	return out
}

func reasonsOf(rs []decision.Reason) []*acmv1.Reason {
	var out []*acmv1.Reason
	for _, r := range rs {
		sent := &acmv1.Reason{
			Code: r.Code, Message: r.Message, Details: structOf(r.Details), RetryAfter: positive(r.RetryAfter), Disabled: r.Disabled,
			Author: acmv1.ReasonAuthor_REASON_AUTHOR_ACM, Subject: sendable(r.Subject),
		}
		if r.ByPolicy {
			sent.Author = acmv1.ReasonAuthor_REASON_AUTHOR_POLICY
		}
		switch {
		case r.OfFloor():
			sent.Kind = acmv1.ReasonKind_REASON_KIND_FLOOR
		case r.UnknownFact:
			sent.Kind = acmv1.ReasonKind_REASON_KIND_UNKNOWN_FACT
		case r.Final:
			sent.Kind = acmv1.ReasonKind_REASON_KIND_FINAL
		}
		out = append(out, sent)
	}
	return out
}

// positive leaves out what is not set.
func positive(d time.Duration) *durationpb.Duration {
	if d <= 0 {
		return nil
	}
	return durationpb.New(d)
}

// structOf gives JSON values as a Struct. What is no JSON is shown as text: details must never cost a decision.
func structOf(values map[string]any) *structpb.Struct {
	if len(values) == 0 {
		return nil
	}
	if s, err := structpb.NewStruct(values); err == nil {
		return s
	}
	s, err := viaJSON(values)
	if err != nil {
		return &structpb.Struct{Fields: map[string]*structpb.Value{"text": structpb.NewStringValue(sendable(fmt.Sprint(values)))}}
	}
	return s
}

func viaJSON(v any) (*structpb.Struct, error) {
	raw, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	s := &structpb.Struct{}
	return s, s.UnmarshalJSON(raw)
}

func stampOf(t time.Time) *timestamppb.Timestamp {
	if t.IsZero() {
		return nil
	}
	return timestamppb.New(t)
}
