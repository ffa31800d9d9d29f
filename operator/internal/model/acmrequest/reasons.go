package acmrequest

import (
	"encoding/json"
	"slices"
	"strings"

	"assent.dev/assent/operator/api/v1alpha1"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// ReasonOf converts an ACM's reason, without its message. Another ACM may name neither author nor kind. They are then derived from the code.
func ReasonOf(r *acmv1.Reason) v1alpha1.Reason {
	out := v1alpha1.Reason{Code: acmv1.CutText(r.GetCode(), acmv1.MaxCode), Author: v1alpha1.AuthorPolicy}
	if author := r.GetAuthor(); author == acmv1.ReasonAuthor_REASON_AUTHOR_ACM || author == acmv1.ReasonAuthor_REASON_AUTHOR_UNSPECIFIED {
		if givenByACMs(out.Code) {
			out.Author = v1alpha1.AuthorACM
		}
	}
	details := r.GetDetails().AsMap()
	out.Members = strings.Join(acmv1.MembersIn(details), ",")
	if details[acmv1.DetailAwaitsAction] == true {
		out.Kind = v1alpha1.KindAwaitsAction
	}
	if details[acmv1.DetailAwaitsRemoval] == true {
		out.Kind = v1alpha1.KindAwaitsRemoval
	}
	if r.GetKind() == acmv1.ReasonKind_REASON_KIND_UNKNOWN_FACT || strings.HasSuffix(out.Code, "unknown") {
		out.Kind = v1alpha1.KindUnknownFact
	}
	if r.GetKind() == acmv1.ReasonKind_REASON_KIND_FINAL {
		out.Kind = v1alpha1.KindFinal
	}
	if r.GetKind() == acmv1.ReasonKind_REASON_KIND_FLOOR {
		out.Kind = v1alpha1.KindFloor
	}
	if acmv1.TextSize(r.GetSubject()) <= acmv1.MaxSubject {
		out.Subject = r.GetSubject()
	}
	out.Ends = v1alpha1.ReasonEnd(r.GetEnds().Code())
	out.Cost = v1alpha1.ReasonCost(r.GetCost().Code())
	if isSetting(r.GetSetting()) {
		out.Setting = r.GetSetting()
	}
	return out
}

// MembersOf returns the members that a reason names.
func MembersOf(r v1alpha1.Reason) []string {
	if r.Subject != "" {
		return []string{r.Subject}
	}
	return strings.FieldsFunc(r.Members, func(c rune) bool { return c == ',' })
}

// isSetting reports whether the text is a short JSON object. It becomes part of a command that a user may copy.
func isSetting(text string) bool {
	var checks map[string]any
	return text != "" && acmv1.TextSize(text) <= acmv1.MaxSetting && json.Unmarshal([]byte(text), &checks) == nil && len(checks) > 0
}

// givenByACMs reports whether the code is one of the protocol's that an ACM may give.
func givenByACMs(code string) bool {
	family, _, _ := strings.Cut(code, ".")
	if acmv1.ReasonCodeOf(code) == acmv1.ReasonCode_REASON_CODE_UNSPECIFIED {
		return false
	}
	inACMFamily := slices.Contains([]string{"acm", "bundle", "facts", "policy", "rebuild", "session"}, family)
	sharedWithOperator := slices.Contains([]string{CodeCapFull, CodePreparing, CodePodBusy, CodeOnlyCopy, CodeForced}, code)
	return inACMFamily || sharedWithOperator
}

// ByPolicy reports whether a rule gave the reason. A reason without an author is judged by its code.
func ByPolicy(r v1alpha1.Reason) bool {
	if r.Author != "" {
		return r.Author == v1alpha1.AuthorPolicy
	}
	return r.Code != "" && acmv1.ReasonCodeOf(r.Code) == acmv1.ReasonCode_REASON_CODE_UNSPECIFIED
}

// SystemCode returns the code of a reason that the operator or the ACM gave, and empty for a policy's. Compare only this with the
// system's codes: a rule may use any of them.
func SystemCode(r v1alpha1.Reason) string {
	if ByPolicy(r) {
		return ""
	}
	return r.Code
}
