package acm

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/structpb"
	"k8s.io/apimachinery/pkg/runtime"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// An Operation's status holds 256 decisions, and must fit into etcd's 1.5 MiB. So one decision's reasons and needs each
// have a size limit, measured as JSON. A frame is what one entry takes without its values.
const (
	maxReasonBytes = 2048
	maxNeedBytes   = 1536
	reasonFrame    = len(`{"code":"","message":"","author":"Policy"},`)
	needFrame      = len(`{"action":"","subject":"","parameters":},`)
)

// Decode returns the answer in a response, or the failure acm.malformed.
func Decode(r *acmv1.EvaluateResponse, q acmrequest.Question) acmrequest.Answer {
	answer, err := answerOf(r, q)
	if err != nil {
		return failureAnswer(q, acmrequest.CodeMalformed, fmt.Sprintf("ACM %q: %v", q.ACM, err))
	}
	return answer
}

// answerOf reads the response to a request. Anything that does not fit the request, such as another session or number, makes the whole
// answer malformed. A decision about a pod that was not asked about is harmless, and is kept.
func answerOf(r *acmv1.EvaluateResponse, q acmrequest.Question) (acmrequest.Answer, error) {
	a := acmrequest.Answer{Session: q.Session, Number: q.Number, Problem: acmv1.CutBundleError(r.GetBundleError()), TakesOmitted: r.GetTakesOmitted()}
	if r.GetSessionId() != q.Session || r.GetRequestNumber() != q.Number {
		return a, fmt.Errorf("the answer is for request %d of session %q, the request was %d of %q",
			r.GetRequestNumber(), r.GetSessionId(), q.Number, q.Session)
	}
	for _, d := range r.GetDecisions() {
		read, err := decisionOf(d)
		if err != nil {
			return a, fmt.Errorf("the decision on %s, pod %s: %w", d.GetOperation(), d.GetPod(), err)
		}
		a.Decisions = append(a.Decisions, read)
	}
	return a, nil
}

func decisionOf(d *acmv1.Decision) (acmrequest.Decision, error) {
	out := acmrequest.Decision{
		ID: d.GetDecisionId(), Operation: d.GetOperation(), Pod: d.GetPod(), Stage: v1alpha1.Stage(d.GetStage().Code()),
		Verdict: acmrequest.Verdict(d.GetVerdict().Code()), RetryAfter: min(nonNegativeDuration(d.GetRetryAfter()), acmv1.MaxRetryAfter),
		Reasons: reasonsOf(d.GetReasons()), Revision: acmv1.CutBundleError(d.GetBundleRevision()),
	}
	if out.Stage == "" {
		return out, fmt.Errorf("stage %v is not known", d.GetStage())
	}
	if size := acmv1.TextSize(out.ID); size > acmv1.MaxDecisionID {
		return out, fmt.Errorf("decision_id has %d bytes, at most %d are stored", size, acmv1.MaxDecisionID)
	}
	var err error
	out.MaxPreparing = min(max(d.GetMaxPreparing(), 0), acmv1.MaxPreparing)
	out.Needs, err = needsOf(d.GetNeeds())
	if err != nil {
		return out, err
	}
	return out, readVerdictFields(&out, d)
}

// reasonsOf converts the first reasons within maxReasonBytes. It keeps all their codes. The remaining bytes go to the subjects, settings and members,
// and then to the messages, in order: a message that does not fit is cut, and any other field is dropped.
func reasonsOf(all []*acmv1.Reason) (out []v1alpha1.Reason) {
	left := maxReasonBytes
	for _, r := range all[:min(len(all), acmv1.MaxReasons)] {
		read := acmrequest.ReasonOf(r)
		left -= reasonFrame + acmv1.TextSize(read.Code)
		left -= fieldSize("kind", string(read.Kind)) + fieldSize("ends", string(read.Ends)) + fieldSize("cost", string(read.Cost))
		out = append(out, read)
	}
	keepIfItFits := func(name, value string) string {
		if fieldSize(name, value) > left {
			return ""
		}
		left -= fieldSize(name, value)
		return value
	}
	for i := range out {
		out[i].Subject = keepIfItFits("subject", out[i].Subject)
		out[i].Setting = keepIfItFits("setting", out[i].Setting)
		out[i].Members = keepIfItFits("members", out[i].Members)
	}
	for i := range out {
		out[i].Message = acmv1.CutText(all[i].GetMessage(), min(left, acmv1.MaxReasonMessage))
		left -= acmv1.TextSize(out[i].Message)
	}
	return out
}

// fieldSize returns how many bytes an optional text adds to a JSON object.
func fieldSize(name, value string) int {
	if value == "" {
		return 0
	}
	return len(`,"":""`) + len(name) + acmv1.TextSize(value)
}

// needsOf keeps the first needs, each whole. The others come once those are met.
func needsOf(all []*acmv1.Need) (out []v1alpha1.Need, err error) {
	left := maxNeedBytes
	for _, n := range all[:min(len(all), acmv1.MaxNeeds)] {
		if err := acmv1.CheckNeed(n.GetAction(), n.GetSubject(), n.GetParameters().AsMap()); err != nil {
			return nil, err
		}
		need := v1alpha1.Need{Action: n.GetAction(), Subject: n.GetSubject(), ByACM: n.GetByAcm(), Undo: n.GetByAcm() && n.GetUndo()}
		raw := jsonOf(n.GetParameters())
		if raw != nil {
			need.Parameters = &runtime.RawExtension{Raw: raw}
		}
		if need.ByACM {
			left -= len(`,"byACM":true,"undo":true`)
		}
		left -= needFrame + acmv1.TextSize(need.Action) + acmv1.TextSize(need.Subject) + len(raw)
		if left < 0 {
			break
		}
		out = append(out, need)
	}
	return out, nil
}

// sickMembersOf returns the decision's sick members that fit the limits. Leaving one out only makes the rebuild wait for it.
func sickMembersOf(d *acmv1.Decision) []string {
	isTooLong := func(name string) bool { return len(name) > acmv1.MaxMemberName }
	names := slices.DeleteFunc(slices.Clone(d.GetSickMembers()), isTooLong)
	return names[:min(len(names), acmv1.MaxSickMembers)]
}

// readVerdictFields copies the fields that belong to the verdict into out, and returns an error if a required one is missing or too large.
func readVerdictFields(out *acmrequest.Decision, d *acmv1.Decision) error {
	switch out.Verdict {
	case acmrequest.Approve:
		out.ExpiresAfter = nonNegativeDuration(d.GetExpiresAfter())
		out.RebuildChecked = d.GetRebuildChecked()
		out.SickMembers = sickMembersOf(d)
		out.Empty = d.GetEmpty()
		if d.GetCopies() != nil {
			out.Copies = new(statementOf(d.GetCopies()))
		}
		if d.GetSoak() != nil {
			out.Soak = new(nonNegativeDuration(d.GetSoak()))
		}
		if out.ID == "" || out.ExpiresAfter == 0 {
			return fmt.Errorf("an approval needs decision_id and expires_after")
		}
		if warning := observeWarning(d); warning != nil {
			out.WouldHold = wouldHold(warning)
		} else {
			out.Warnings = reasonsOf(slices.DeleteFunc(slices.Clone(d.GetWarnings()), (*acmv1.Reason).GetDisabled))
		}
		if len(d.GetParameters()) > 0 {
			out.Parameters = maps.Clone(d.GetParameters())
		}
		return acmv1.CheckParameters(out.Parameters)
	case acmrequest.Defer, acmrequest.Deny:
		if len(out.Reasons) == 0 {
			return fmt.Errorf("a %s needs a reason", out.Verdict)
		}
		out.DenialToken = d.GetDenialToken()
		if len(out.DenialToken) > acmv1.MaxDenialToken {
			return fmt.Errorf("denial_token has %d bytes, at most %d are stored", len(out.DenialToken), acmv1.MaxDenialToken)
		}
	default:
		return fmt.Errorf("verdict %v is not known", d.GetVerdict())
	}
	return nil
}

// jsonOf returns the struct as JSON, or nil if it is absent, empty or cannot be encoded.
func jsonOf(s *structpb.Struct) []byte {
	if len(s.GetFields()) == 0 {
		return nil
	}
	raw, err := json.Marshal(s.AsMap())
	if err != nil {
		return nil
	}
	return raw
}

// nonNegativeDuration reads a duration; absent, invalid and negative ones are 0.
func nonNegativeDuration(d *durationpb.Duration) time.Duration {
	if d == nil || !d.IsValid() {
		return 0
	}
	return max(0, d.AsDuration())
}
