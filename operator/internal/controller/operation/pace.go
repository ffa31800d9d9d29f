package operation

import (
	"sync/atomic"
	"time"

	plan "assent.dev/assent/operator/internal/plan/operation"
)

const (
	// The minimum delay between reconciles is delayPerPod for each index beyond the first smallApplication.
	smallApplication = 100
	delayPerPod      = 200 * time.Microsecond
	// While the caps are full, the delay is fullDelayFactor times as long, plus fullDelay.
	fullDelayFactor = 20
	fullDelay       = 200 * time.Millisecond
	// The delay ends early once one pod in progressDivisor has ended its step, or half of those in flight have.
	progressDivisor = 20
)

// pace decides when an application is reconciled. A reconcile reads every block that is not idle, which is costly. So a change of one
// pod only increments a counter. The reconcile comes once a share of the application's pods, or half of those in flight, have ended
// their steps.
type pace struct {
	// The watches count the steps that ended since the last reconcile began, and unplanned changes: edits, and pods that go down without a
	// grant.
	ended, unplanned atomic.Int64
	// unplannedAtStart is the count of unplanned changes when the last reconcile began.
	unplannedAtStart int64

	// began is when the delay began.
	began time.Time
	// The delay ends at soonest after an unplanned change, and else at latest. It ends at once when ended reaches awaited.
	soonest, latest time.Time
	awaited         int64
}

// remainingDelay returns how long the next reconcile still has to wait. It never postpones the heartbeat that follows the last request.
func (p *pace) remainingDelay(now, lastRequest time.Time) time.Duration {
	end := p.latest
	switch {
	case p.ended.Load() >= p.awaited:
		return 0
	case p.unplanned.Load() != p.unplannedAtStart:
		end = p.soonest
	}
	if beat := lastRequest.Add(plan.Heartbeat); beat.After(p.began) && beat.Before(end) {
		end = beat
	}
	return max(0, end.Sub(now))
}

// resetCounts starts counting anew. It is called when a reconcile begins.
func (p *pace) resetCounts() {
	p.ended.Store(0)
	p.unplannedAtStart = p.unplanned.Load()
	p.awaited = 0
}

// startDelay computes the delay until the next reconcile. It is called when a reconcile ends.
func (p *pace) startDelay(now time.Time, in plan.Input, planned plan.Plan) {
	p.began = now
	p.soonest = now.Add(minDelay(in))
	p.latest = p.soonest
	if planned.Full {
		p.latest = now.Add(min(fullDelay+fullDelayFactor*minDelay(in), plan.Heartbeat))
	}
	inFlight := len(planned.Grants)
	for kind, n := range planned.Count {
		if kind.State.InFlight() {
			inFlight += n
		}
	}
	p.awaited = int64(max(1, min(countIndices(in)/progressDivisor, inFlight/2)))
}

// minDelay returns the minimum time between two reconciles, unless enough steps have ended.
func minDelay(in plan.Input) time.Duration {
	return min(delayPerPod*time.Duration(max(0, countIndices(in)-smallApplication)), plan.Heartbeat)
}

func countIndices(in plan.Input) int {
	n := 0
	for i := range in.Indexes {
		n += len(in.Indexes[i].Spec.Indices)
	}
	return n
}
