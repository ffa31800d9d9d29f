package decision

import (
	"fmt"
	"time"
)

// ExpiryMargin is added to the life of an approval, for an act that was sent at its very end.
const ExpiryMargin = 5 * time.Second

// Session is one leadership term of an operator.
type Session struct {
	ID string
	// ExclusiveFor is for how long no other leader can have been given an approval that it may still act on.
	ExclusiveFor time.Duration
}

// TooNew says why this leader may only add pods for now; nil when it may do everything.
//
// A request lists what its own leader holds. What the previous leader holds is in no request, so it has to run out first,
// unless the operator knows that the previous leader can no longer use it.
// This one rule is why an ACM needs no memory.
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
