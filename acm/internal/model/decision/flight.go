package decision

import (
	"maps"
	"slices"
	"time"
)

// Flight is everything that executes or is approved in one application: what the operator reports
// plus approvals that it does not show yet. The entries are the questions' in_flight.
type Flight struct {
	byPod map[string]*InFlight
	steps map[string]Step
	// sorted are the keys of byPod; nil until a question needs them.
	sorted []string
	// approved leads from each index that is approved and has no grant yet to its entry in reservations.
	approved     map[place]int
	reservations []Reservation
	now          time.Time
	expiresAfter time.Duration
	// shared: a question holds byPod, so it must not change anymore.
	shared bool
}

// place is one index of one set.
type place struct {
	set   string
	index int
}

func (s Step) place() place { return place{s.Set, s.Index} }

// NewFlight is what the operator reports as in flight, and then what it holds. Approvals last for expiresAfter.
func NewFlight(s *State, now time.Time, expiresAfter time.Duration) *Flight {
	f := &Flight{byPod: map[string]*InFlight{}, steps: map[string]Step{}, approved: map[place]int{}, now: now, expiresAfter: expiresAfter}
	for i := range s.Instances {
		if in := &s.Instances[i]; in.State.InFlight() {
			f.add(in.Step, runningEntry(in))
		}
	}
	for _, h := range s.Holding {
		f.hold(h)
	}
	return f
}

// Approve puts a step in flight at once, so that the next question of the same request sees it.
func (f *Flight) Approve(i *Instance, decisionID string) {
	if f.byPod[i.Pod] != nil {
		f.byPod, f.shared = f.around(i.Pod), false
	}
	f.hold(Holding{Step: i.Step, DecisionID: decisionID, Cause: i.Cause, DeletesData: i.DeletesData})
}

func (f *Flight) hold(h Holding) {
	r := Reservation{Holding: h}
	if h.ApprovedAt.IsZero() {
		r.ApprovedAt = f.now
	}
	if !h.OutcomeUnknown {
		r.ExpiresAt, f.approved[h.place()] = r.ApprovedAt.Add(f.expiresAfter), len(f.reservations)
	}
	f.reservations = append(f.reservations, r)
	f.add(h.Step, approvedEntry(&r))
}

// Reservations are the approvals that the operator holds, and then those of this request.
func (f *Flight) Reservations() []Reservation { return f.reservations }

// add puts a step in flight; the first entry of a pod stays, because one pod executes one step.
func (f *Flight) add(step Step, entry *InFlight) {
	if f.byPod[step.Pod] != nil {
		return
	}
	if f.shared {
		f.byPod, f.shared = maps.Clone(f.byPod), false
	}
	f.byPod[step.Pod], f.steps[step.Pod] = entry, step
	if f.sorted != nil {
		f.sorted = with(f.sorted, step.Pod)
	}
}

// pods are those in flight, sorted. The list is valid until the next approval.
func (f *Flight) pods() []string {
	if f.sorted == nil {
		f.sorted = slices.Sorted(maps.Keys(f.byPod))
	}
	return f.sorted
}

// around is in_flight for a question about the pod: everybody else's entries, which stay as they are now. The decision log
// reads them later, while further steps are taken.
func (f *Flight) around(pod string) map[string]*InFlight {
	if f.byPod[pod] == nil {
		f.shared = true
		return f.byPod
	}
	others := maps.Clone(f.byPod)
	delete(others, pod)
	return others
}

// Steps are the steps in flight by pod. Callers must not change it.
func (f *Flight) Steps() map[string]Step { return f.steps }

// Len is how many pods are in flight.
func (f *Flight) Len() int { return len(f.byPod) }

func entryOf(step Step, cause string, deletesData bool) InFlight {
	return InFlight{
		Operation: step.Operation, Type: step.Type, Stage: step.Stage, Set: step.Set, Cause: cause,
		TakesDown: step.TakesDown(), Leaves: step.Leaves(), Joins: step.Joins(), DeletesData: deletesData && step.Leaves(),
	}
}

func runningEntry(i *Instance) *InFlight {
	e := entryOf(i.Step, i.Cause, i.DeletesData)
	e.State, e.Since = Running, Unix(i.StateSince)
	return &e
}

func approvedEntry(r *Reservation) *InFlight {
	e := entryOf(r.Step, r.Cause, r.DeletesData)
	e.State, e.Since = Approved, Unix(r.ApprovedAt)
	if r.ExpiresAt.IsZero() {
		e.State = Running
		return &e
	}
	expires := Unix(r.ExpiresAt)
	e.ExpiresAt = &expires
	return &e
}

// Approved is the step that has an approval without a grant on the same index as this one. Who has a pod's lock is for the
// operator to say: it does not ask about a step that has to wait for the lock.
func (f *Flight) Approved(step Step) (Step, bool) {
	if n, found := f.approved[step.place()]; found {
		return f.reservations[n].Step, true
	}
	return Step{}, false
}

// Reservation is an approval that counts as in flight. A zero ExpiresAt never expires: its act was
// sent and the outcome is unknown.
type Reservation struct {
	Holding
	ExpiresAt time.Time
}
