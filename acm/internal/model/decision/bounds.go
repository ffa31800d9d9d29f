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

// bounded shortens what is only for people. The verdict, and the reasons that the operator stores, stay.
func (j Judgement) bounded() Judgement {
	left := maxJudgementBytes
	j.Reasons, j.Warnings = fitting(j.Reasons, &left), fitting(j.Warnings, &left)
	for _, reasons := range [...][]Reason{j.Reasons, j.Warnings} {
		for i := range reasons {
			if after := left; fits(reasons[i].Details, maxDetailsDepth, &after) {
				left = after
			} else {
				reasons[i].Details = nil
			}
		}
	}
	return j
}

// fitting cuts the messages, and keeps the reasons for which room is left.
func fitting(reasons []Reason, left *int) []Reason {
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

// fits takes the size of decoded JSON off what is left.
func fits(value any, depth int, left *int) bool {
	switch v := value.(type) {
	case string:
		*left -= len(v)
	case []any:
		for _, member := range v {
			if *left -= valueBytes; depth == 0 || !fits(member, depth-1, left) {
				return false
			}
		}
	case map[string]any:
		for key, member := range v {
			if *left -= valueBytes + len(key); depth == 0 || !fits(member, depth-1, left) {
				return false
			}
		}
	}
	return *left >= 0
}
