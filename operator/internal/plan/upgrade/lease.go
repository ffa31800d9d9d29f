package upgrade

import "time"

const (
	// RenewEvery is how often a run renews its Lease.
	RenewEvery = 2 * time.Second
	// MaxOutage is how long a run goes on without renewing. Then it interrupts its commands.
	// It is long because the API server may run on a node that reboots.
	MaxOutage = 10 * time.Minute

	shortLease = 10 * time.Second
	// longLease outlasts the commands of a run that is cut off from the API server. The extra minute is for clocks that differ.
	longLease = MaxOutage + time.Minute
)

// LeaseDuration returns how long other runs must wait after a renewal with this State. The Lease is long while a node's command may be
// running, so that no other run takes over before that command is interrupted.
func (s State) LeaseDuration() time.Duration {
	for _, m := range s.Members {
		if !m.Skipped && m.Stage == Running {
			return longLease
		}
	}
	return shortLease
}

// ForeignLease is a Lease that names another run as its holder.
type ForeignLease struct {
	Renewed  time.Time
	Duration time.Duration
	// UnchangedFor is how long this run has watched the Lease without seeing a renewal.
	UnchangedFor time.Duration
	// HolderEnded is true if the holder was a process on this machine that no longer exists.
	HolderEnded bool
}

// TakeOverIn returns how long it is until the Lease may be taken. Even a Lease that seems long expired is watched first,
// since the holder's clock may be wrong.
func (l ForeignLease) TakeOverIn(now time.Time) time.Duration {
	untilWatched := max(0, shortLease-l.UnchangedFor)
	if l.HolderEnded {
		return untilWatched
	}
	untilExpiry := min(l.Renewed.Add(l.Duration).Sub(now), l.Duration-l.UnchangedFor)
	return max(untilWatched, untilExpiry)
}
