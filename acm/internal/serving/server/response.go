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

// ResponseOf converts an answer to the protocol. problem is what is wrong with the newest content of the application's bundle, if
// anything.
func ResponseOf(a decision.Answer, problem string) *acmv1.EvaluateResponse {
	return &acmv1.EvaluateResponse{
		SessionId: a.SessionID, RequestNumber: a.RequestNumber, Decisions: decisionsOf(a.Decisions),
		BundleError: acmv1.CutBundleError(problem), TakesOmitted: true,
	}
}

// decisionsOf converts decisions to the protocol. If they are many, it truncates their reasons so that they fit into one message.
func decisionsOf(all []decision.Decision) []*acmv1.Decision {
	out := make([]*acmv1.Decision, 0, len(all))
	for i := range all {
		out = append(out, decisionOf(&all[i]))
	}
	if len(out) > alwaysFit {
		truncateReasons(out, transport.MaxMessage/3)
	}
	return out
}

// alwaysFit is how many decisions fit into one message, however large each is.
const alwaysFit = 256

// truncateReasons keeps the decisions whole until they have used up bytesLeft. Each later decision that has reasons keeps only the
// start of its first reason, and loses its warnings and needs.
func truncateReasons(all []*acmv1.Decision, bytesLeft int) {
	const briefMessage = 64
	for _, d := range all {
		bytesLeft -= proto.Size(d)
		if bytesLeft >= 0 || len(d.Reasons) == 0 {
			continue
		}
		first := d.Reasons[0]
		brief := &acmv1.Reason{Code: first.Code, Message: acmv1.CutText(first.Message, briefMessage), Author: first.Author, Kind: first.Kind}
		d.Reasons = []*acmv1.Reason{brief}
		d.Warnings = nil
		d.Needs = nil
	}
}

// toValidUTF8 replaces invalid bytes in a text that may quote a pod or a file. protobuf refuses to send a message with a string that
// is not UTF-8.
func toValidUTF8(text string) string { return strings.ToValidUTF8(text, "\uFFFD") }

func decisionOf(d *decision.Decision) *acmv1.Decision {
	out := &acmv1.Decision{
		DecisionId: d.ID, Operation: d.Operation, Pod: d.Pod,
		Stage: acmv1.StageOf(string(d.Stage)), Verdict: acmv1.VerdictOf(string(d.Verdict)),
		Reasons: reasonsOf(d.ReasonsWithActionsMarked()), Warnings: reasonsOf(d.Warnings), Parameters: d.Parameters,
		BundleRevision: d.BundleRevision, FactsVersion: d.FactsVersion, DenialToken: d.DenialToken, MaxPreparing: int32(d.MaxPreparing),
		FactsAge: durationOrNil(d.FactsAge), ExpiresAfter: durationOrNil(d.ExpiresAfter), RetryAfter: durationOrNil(d.RetryAfter), RebuildChecked: d.RebuildChecked,
	}
	out.Copies = copiesOf(d.Copies)
	out.Empty = d.Trial.Empty
	if d.Trial.Soak != nil {
		out.Soak = durationpb.New(*d.Trial.Soak)
	}
	for _, name := range d.SickMembers {
		out.SickMembers = append(out.SickMembers, toValidUTF8(name))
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
			Code: r.Code, Message: r.Message, Details: structOf(r.Details), RetryAfter: durationOrNil(r.RetryAfter), Disabled: r.Disabled,
			Author: acmv1.ReasonAuthor_REASON_AUTHOR_ACM, Subject: toValidUTF8(r.Subject),
			Ends: acmv1.ReasonEndOf(string(r.Meaning.Ends)), Cost: acmv1.ReasonCostOf(string(r.Meaning.Cost)), Setting: r.Meaning.Setting,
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

// durationOrNil converts a duration. It returns nil unless the duration is positive.
func durationOrNil(d time.Duration) *durationpb.Duration {
	if d <= 0 {
		return nil
	}
	return durationpb.New(d)
}

// structOf converts JSON values to a Struct. Values that are not JSON become a text, because details must never make a decision fail.
func structOf(values map[string]any) *structpb.Struct {
	if len(values) == 0 {
		return nil
	}
	if s, err := structpb.NewStruct(values); err == nil {
		return s
	}
	s, err := structViaJSON(values)
	if err != nil {
		return &structpb.Struct{Fields: map[string]*structpb.Value{"text": structpb.NewStringValue(toValidUTF8(fmt.Sprint(values)))}}
	}
	return s
}

// structViaJSON converts a value to a Struct by way of its JSON.
func structViaJSON(v any) (*structpb.Struct, error) {
	raw, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	s := &structpb.Struct{}
	return s, s.UnmarshalJSON(raw)
}

func timestampOrNil(t time.Time) *timestamppb.Timestamp {
	if t.IsZero() {
		return nil
	}
	return timestamppb.New(t)
}
