package decision

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"time"
)

// DenyRetry is how long a deny parks its instance when no reason gives a retry_after.
const DenyRetry = 10 * time.Minute

// Answer is the reply to one request.
type Answer struct {
	SessionID     string
	RequestNumber uint64
	Decisions     []Decision
}

// Decision answers one instance and stage.
type Decision struct {
	ID string
	Step
	Judgement
	// Parameters, for an approval, reach the pod.
	Parameters     map[string]string
	BundleRevision string
	FactsVersion   string
	// FactsAge is the age of the oldest source used.
	FactsAge time.Duration
	// ExpiresAfter, for an approval, counts from the send of the request.
	ExpiresAfter time.Duration
	// DenialToken, for a deny, comes back with the instance while it is parked.
	DenialToken string
	// MaxPreparing, for a defer with needs, is how many pods the policy lets prepare at once; 0 when it leaves that to the caps.
	MaxPreparing int
	// RebuildChecked, for an approval, says that the step has passed RebuildRefusal and RebuildDelay.
	RebuildChecked bool
}

// DenialToken changes when a denied instance deserves a new answer: with its key, the bundle's revision, or the overrides in force.
func (s *State) DenialToken(i *Instance, revision string, now time.Time) string {
	text := fmt.Appendf(nil, "%q %q", i.Key, revision)
	for n := range s.Disabled {
		if d := &s.Disabled[n]; d.inForce(i.Set, i.Index, now) {
			text = fmt.Appendf(text, " %q %d", d.Name, d.Until.UnixNano())
		}
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:8])
}
