package acmrequest

import (
	"slices"
	"strings"

	"assent.dev/assent/operator/api/v1alpha1"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// ReasonOf converts an ACM's reason, without its message. An older ACM names neither author nor kind, so they are derived from the code.
func ReasonOf(r *acmv1.Reason) v1alpha1.Reason {
	out := v1alpha1.Reason{Code: acmv1.CutText(r.GetCode(), acmv1.MaxCode), Author: v1alpha1.AuthorPolicy}
	if author := r.GetAuthor(); author == acmv1.ReasonAuthor_REASON_AUTHOR_ACM || author == acmv1.ReasonAuthor_REASON_AUTHOR_UNSPECIFIED {
		if givenByACMs(out.Code) {
			out.Author = v1alpha1.AuthorACM
		}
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
	return out
}

// Codes of the check guard for a member whose data would be lost, or might be.
const (
	CodeDiskFails   = "guard.disk_fails"
	CodeNotOnDisk   = "guard.not_on_disk"
	CodeDataUnknown = "guard.data_unknown"
)

// ProtectsData reports whether the reason is one of those three.
func ProtectsData(r v1alpha1.Reason) bool {
	return r.Code == CodeDiskFails || r.Code == CodeNotOnDisk || r.Code == CodeDataUnknown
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

// ByPolicy reports whether a rule gave the reason. The status of an earlier release names no author.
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

// PassesInHealthyDrain reports whether a shipped check gives that code during every healthy drain. prepared is true if the decision has a need.
func PassesInHealthyDrain(code string, prepared bool) bool {
	switch code {
	case "leader.transfer_first", "shards.transfer_first":
		return prepared
	case "leader.settling", "galera.settling", "leader.last", "primary.last", "shards.leader_last":
		return true
	}
	return false
}
