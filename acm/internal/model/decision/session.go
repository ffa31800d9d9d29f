package decision

import (
	"fmt"
	"time"
)

// ExpiryMargin is added to an approval's validity, to cover a call that the operator sent just before it expired.
const ExpiryMargin = 5 * time.Second

// Session is one leadership term of an operator.
type Session struct {
	ID string
	// ExclusiveFor is how long this leader has been the only one that could receive an approval and act on it.
	ExclusiveFor time.Duration
}

// TooNew returns session.new while this leader may only add pods, and nil once it may do everything.
//
// A request lists only the approvals of its own leader.
// Those of the previous leader are in no request, so they have to expire first, unless the operator knows that the previous leader can no
// longer use them. Because of this rule, an ACM need not store any state.
func (s Session) TooNew(expiresAfter time.Duration) *SystemError {
	enough := expiresAfter + ExpiryMargin
	if s.ExclusiveFor >= enough {
		return nil
	}
	return &SystemError{
		Code:    CodeSessionNew,
		Message: fmt.Sprintf("the operator has a new leader, and the previous one may still act on an approval; this ends at most %s after the change", enough),
		Details: map[string]any{"retry_after_seconds": (enough - s.ExclusiveFor).Seconds()},
	}
}
