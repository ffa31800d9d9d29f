package decision

import (
	"slices"

	acmv1 "assent.dev/assent/proto/acm/v1"
)

const (
	// maxJudgementBytes is about how much the reasons and warnings of one decision take. The ACM keeps a decision for each
	// pod that waits, and sends them all in one message.
	maxJudgementBytes = 16 << 10
	// maxDetailsDepth stays far below the depth at which protobuf's libraries refuse a message: 100 in C++ and Java, where
	// one level of a Struct counts as three.
	maxDetailsDepth = 16
	// valueBytes is what any value costs beside its text.
	valueBytes = 8
)

// withinSizeLimit drops details and surplus reasons until the judgement takes about maxJudgementBytes.
// It keeps the verdict, and the reasons that the operator stores.
func (j Judgement) withinSizeLimit() Judgement {
	left := maxJudgementBytes
	j.Reasons = truncateReasons(j.Reasons, &left)
	j.Warnings = truncateReasons(j.Warnings, &left)
	for _, reasons := range [...][]Reason{j.Reasons, j.Warnings} {
		for i := range reasons {
			after := left
			if detailsFit(reasons[i].Details, maxDetailsDepth, &after) {
				left = after
			} else {
				reasons[i].Details = nil
			}
		}
	}
	return j
}

// truncateReasons shortens each message, and subtracts each reason's size from left.
// It returns the reasons that fit, but at least the first acmv1.MaxReasons.
func truncateReasons(reasons []Reason, left *int) []Reason {
	for i := range reasons {
		r := &reasons[i]
		r.Message = acmv1.CutText(r.Message, acmv1.MaxReasonMessage)
		size := valueBytes + len(r.Code) + len(r.Message)
		if r.Need != nil {
			size += acmv1.MaxNeed
		}
		if size > *left && i >= acmv1.MaxReasons {
			return slices.Clone(reasons[:i]) // frees the others
		}
		*left -= size
	}
	return reasons
}

// detailsFit subtracts the size of decoded JSON from left, and reports whether the value stays within left and depth.
func detailsFit(value any, depth int, left *int) bool {
	switch v := value.(type) {
	case string:
		*left -= len(v)
	case []any:
		for _, member := range v {
			*left -= valueBytes
			if depth == 0 || !detailsFit(member, depth-1, left) {
				return false
			}
		}
	case map[string]any:
		for key, member := range v {
			*left -= valueBytes + len(key)
			if depth == 0 || !detailsFit(member, depth-1, left) {
				return false
			}
		}
	}
	return *left >= 0
}
