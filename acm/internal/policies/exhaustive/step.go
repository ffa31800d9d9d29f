package exhaustive

import (
	"fmt"

	"assent.dev/assent/acm/internal/model/decision"
)

// stepKind is what is to happen to a pod.
type stepKind int

const (
	update stepKind = iota
	// unpromptedUpdate is of an unready pod that its StatefulSet would leave running.
	unpromptedUpdate
	// drain is an eviction whose deadline has come, so that preferences give way.
	drain
	scaleIn
	// stop is the scale-in of a set with replicas 0.
	stop
	swap
	scaleOut
)

var stepKinds = [...]struct {
	operation decision.Type
	text      string
}{
	update:           {decision.Deployment, "the update of %s"},
	unpromptedUpdate: {decision.Deployment, "the update of %s, which Kubernetes alone would leave running"},
	drain:            {decision.Disruption, "the eviction of %s"},
	scaleIn:          {decision.ScaleIn, "the scale-in of %s"},
	stop:             {decision.ScaleIn, "the stop of %s, with replicas 0"},
	swap:             {decision.Swap, "the swap of %s"},
	scaleOut:         {decision.ScaleOut, "the addition of %s"},
}

// step is one step on the member with that index.
type step struct {
	kind  stepKind
	index int
}

func (s step) String() string { return fmt.Sprintf(stepKinds[s.kind].text, podName(s.index)) }

// isRestart reports whether the pod comes back with its PVCs.
func (s step) isRestart() bool { return s.kind <= drain }

func (s step) changesSize() bool { return s.kind == scaleIn || s.kind == stop || s.kind == scaleOut }

// possibleSteps returns each kind of step for each pod that is not in flight, and the addition of a pod. Of equal members, only the first
// gets steps.
func (s state) possibleSteps() []step {
	all := []step{{scaleOut, len(s.members)}}
	for i, m := range s.members {
		repeatsOther := i > 0 && m == s.members[i-1] && (i > 1 || !s.firstIsSpecial)
		if m.condition == inFlight || repeatsOther {
			continue
		}
		for kind := update; kind < scaleOut; kind++ {
			impossible := (kind == unpromptedUpdate && m.ready) || (kind == scaleIn && len(s.members) == 1)
			if !impossible {
				all = append(all, step{kind, i})
			}
		}
	}
	return all
}
