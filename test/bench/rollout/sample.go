package rollout

import (
	"errors"
	"fmt"
	"strings"

	"assent.dev/assent/test/bench/testbed"
)

// Sample is one job, done by one peer in one round.
type Sample struct {
	Job, Peer   string
	Round, Pods int
	testbed.Cost
	// Unavailable is the most pods that were so at once, Allowed how many might be; for pods that are being created it is 0.
	Unavailable, Allowed int
	// Kept is how many pods are the same as before.
	Kept int
}

// title names the job for people.
func (s Sample) title() string {
	switch s.Job {
	case create:
		return fmt.Sprintf("%d pods created", s.Pods)
	case inPlace:
		return fmt.Sprintf("%d pods updated in place, %d at a time", s.Pods, s.Allowed)
	}
	return fmt.Sprintf("%d pods rolled, %d at a time", s.Pods, s.Allowed)
}

func (s Sample) perPod(n int) float64 { return float64(n) / float64(s.Pods) }

func (s Sample) seconds() float64 { return s.Wall.Seconds() }

// cpu is the seconds of the controller's own processes.
func (s Sample) cpu() float64 {
	return (s.CPU[testbed.Operator] + s.CPU[testbed.ACM] + s.CPU[testbed.Peer]).Seconds()
}

// megabytes is the sum of their peak memory.
func (s Sample) megabytes() float64 {
	return float64(s.Memory[testbed.Operator]+s.Memory[testbed.ACM]+s.Memory[testbed.Peer]) / 1e6
}

// maxWrites is how many writes the operator may take for a pod, without statuses and retries: those follow the clock.
const maxWrites = 5

// maxOnce bounds what a job takes however many pods it has: its Revision, its Operation, trying out its template.
const maxOnce = 8

// steps counts the controller's writes and dry runs that do not depend on the machine's speed.
func (s Sample) steps() int {
	sum := 0
	for r, n := range s.Requests {
		if r.Own && r.Class() <= testbed.DryRun && r.Failed == 0 && !strings.HasSuffix(r.Kind, "/status") {
			sum += n
		}
	}
	return sum
}

// Err says what is not as it must be, whatever the machine: every pod but never too many at once, in few writes.
func (r Report) Err() error {
	var errs []error
	for _, s := range r.Samples {
		fault := func(format string, args ...any) {
			errs = append(errs, fmt.Errorf("round %d, %s, %s: %s", s.Round+1, s.Peer, s.title(), fmt.Sprintf(format, args...)))
		}
		keeps := 0
		if s.Job == inPlace {
			keeps = s.Pods
		}
		// A peer that did another job than it was asked for cannot be compared.
		if s.Kept != keeps {
			fault("%d pods are the same as before, want %d", s.Kept, keeps)
		}
		if s.Peer != liStatefulSet && s.Peer != labeled {
			continue
		}
		if s.Unavailable > s.Allowed {
			fault("%d pods were unavailable at once, %d may be", s.Unavailable, s.Allowed)
		}
		if writes := s.steps(); s.Peer == liStatefulSet && writes > maxWrites*s.Pods+maxOnce {
			fault("%.1f writes a pod, want at most %d, and %d for all", s.perPod(writes), maxWrites, maxOnce)
		}
	}
	return errors.Join(errs...)
}
