package operation

import (
	"sync/atomic"
	"time"

	plan "assent.dev/assent/operator/internal/plan/operation"
)

const (
	// An application rests between two looks for restForPod each index beyond the first smallApplication.
	smallApplication = 100
	restForPod       = 200 * time.Microsecond
	// While its caps are full it rests fullTimes as long, and fullRest more.
	fullTimes = 20
	fullRest  = 200 * time.Millisecond
	// The rest is over once one pod in lookShare has ended its step, or half of those in flight have.
	lookShare = 20
)

// pace decides when an application is looked at. A look reads every block that does not rest. So the change of one
// pod only moves a count, and a look comes once a share of the application has moved, or half of those in flight.
type pace struct {
	// The watches count ended steps since the last look began, and surprises: edits, and pods that go down without a grant.
	ended, surprises atomic.Int64
	// known is how many surprises there were when the last look began.
	known int64

	began time.Time
	// soonest is the end of the rest after a surprise, latest without one. So many ended steps end it at once.
	soonest, latest time.Time
	awaited         int64
}

// left is what remains of the rest. It does not put off the heartbeat that follows the last question.
func (p *pace) left(now, asked time.Time) time.Duration {
	end := p.latest
	switch {
	case p.ended.Load() >= p.awaited:
		return 0
	case p.surprises.Load() != p.known:
		end = p.soonest
	}
	if beat := asked.Add(plan.Heartbeat); beat.After(p.began) && beat.Before(end) {
		end = beat
	}
	return max(0, end.Sub(now))
}

// look starts the counts anew.
func (p *pace) look() {
	p.ended.Store(0)
	p.known, p.awaited = p.surprises.Load(), 0
}

// rest begins the rest after a look.
func (p *pace) rest(now time.Time, in plan.Input, planned plan.Plan) {
	p.began, p.soonest = now, now.Add(rest(in))
	p.latest = p.soonest
	if planned.Full {
		p.latest = now.Add(min(fullRest+fullTimes*rest(in), plan.Heartbeat))
	}
	inFlight := len(planned.Grants)
	for kind, n := range planned.Count {
		if kind.State.InFlight() {
			inFlight += n
		}
	}
	p.awaited = int64(max(1, min(size(in)/lookShare, inFlight/2)))
}

// rest is the shortest time between two looks that no ended step asks for.
func rest(in plan.Input) time.Duration {
	return min(restForPod*time.Duration(max(0, size(in)-smallApplication)), plan.Heartbeat)
}

func size(in plan.Input) int {
	n := 0
	for i := range in.Indexes {
		n += len(in.Indexes[i].Spec.Indices)
	}
	return n
}
