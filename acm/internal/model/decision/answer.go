package decision

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"time"
)

// DenyRetry is how long a denied instance waits for its next evaluation, unless a reason has a retry_after.
const DenyRetry = 10 * time.Minute

// Answer is the reply to one request.
type Answer struct {
	SessionID     string
	RequestNumber uint64
	Decisions     []Decision
}

// Decision is the result for one stage of one instance.
type Decision struct {
	ID string
	Step
	Judgement
	// Parameters of an approval are passed on to the pod.
	Parameters     map[string]string
	BundleRevision string
	FactsVersion   string
	// FactsAge is the age of the oldest source used.
	FactsAge time.Duration
	// ExpiresAfter is how long an approval is valid, counted from when the operator sent the request.
	ExpiresAfter time.Duration
	// DenialToken is set for a deny. The operator sends it back with the instance while that is Denied.
	DenialToken string
	// MaxPreparing is set for a defer with needs. It is how many pods may prepare at once, or 0 if the caps' limits apply.
	MaxPreparing int
	// RebuildChecked is true for an approval whose step has passed the library's rules for rebuilds.
	RebuildChecked bool
	// Trial is set for the approved update of a pod that may go with its zone.
	Trial Trial
	// Copies is set for some approvals of a pod that exists. See package copies.
	Copies *Copies
}

// Copies is what is known about one member's data. The protocol's message of that name describes the fields.
type Copies struct {
	Proven   bool
	Groups   [][]string
	History  []string
	Problem  string
	Ahead    bool
	Term     int64
	Position int64
}

// DenialToken returns a hash of the instance's key, the bundle's revision and the overrides in force.
// A denied instance is evaluated again when the hash changes.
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
