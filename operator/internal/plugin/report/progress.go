package report

import (
	"slices"
	"time"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/listatefulset"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

// Progress counts the steps of what goes on in a set.
type Progress struct {
	Done  int `json:"done"`
	Total int `json:"total"`
	// SecondsLeft at the pace so far. It is absent before the first step has ended, and while the next one is overdue.
	SecondsLeft *int `json:"secondsLeft,omitempty"`
}

const (
	// gap is the longest pause between two Operations of one change. A scale-in has one for each pod, and a rollout one for each block.
	gap = 5 * time.Second
	// overdue is how many usual steps may pass without an end before the pace says nothing anymore.
	overdue = 3
	// longStep may be a wait.
	longStep = time.Minute
)

// progressOf is nil while no Operation is open.
func progressOf(s *snapshot.Set, now time.Time) *Progress {
	steps := s.Steps()
	if len(steps) == 0 {
		return nil
	}
	types, began, leaving := map[v1alpha1.OperationType]bool{}, now, 0
	for _, step := range steps {
		types[step.Operation.Spec.Type], began = true, earlier(began, step.Operation.CreationTimestamp.Time)
		if step.Operation.Spec.Type == v1alpha1.ScaleIn {
			leaving++
		}
	}
	left := len(steps)
	if leaving > 0 { // the further pods of a scale-in have no Operation yet
		left += max(0, int(s.Status.Replicas-listatefulset.Replicas(s.LiStatefulSet))-leaving)
	}
	began, ends := succeeded(s.Operations, types, began)
	p := &Progress{Done: len(ends), Total: len(ends) + left}
	each, known := pace(began, ends)
	if !known {
		return p
	}
	if idle := now.Sub(ends[len(ends)-1]); idle <= overdue*each+gap {
		p.SecondsLeft = new(int(max(each*time.Duration(left)-idle, each/2, time.Second).Round(time.Second).Seconds()))
	}
	return p
}

// pace is how long a step takes. A long step that took more than all others together has waited for something, and is left out.
func pace(began time.Time, ends []time.Time) (each time.Duration, known bool) {
	var whole, longest time.Duration
	for _, end := range ends {
		whole, longest, began = whole+end.Sub(began), max(longest, end.Sub(began)), end
	}
	steps := len(ends)
	if longest > longStep && longest > whole/2 {
		whole, steps = whole-longest, steps-1
	}
	if steps == 0 {
		return 0, false
	}
	return max(whole, time.Second) / time.Duration(steps), true // times are stored in whole seconds
}

// succeeded has the sorted ends of the steps of the open Operations, and of those that ended since they began or just before.
func succeeded(operations []v1alpha1.Operation, types map[v1alpha1.OperationType]bool, open time.Time) (began time.Time, ends []time.Time) {
	newestFirst := slices.SortedFunc(slices.Values(operations), func(a, b v1alpha1.Operation) int {
		return b.CreationTimestamp.Compare(a.CreationTimestamp.Time)
	})
	began, wanted := open, map[v1alpha1.Target]bool{}
	for i := range operations {
		wanted[operations[i].Spec.Target] = wanted[operations[i].Spec.Target] || !operations[i].Ended()
	}
	for i := range newestFirst {
		op := &newestFirst[i]
		if ended := op.Status.CompletedAt; !types[op.Spec.Type] || !wanted[op.Spec.Target] || ended != nil && ended.Add(gap).Before(began) {
			continue
		}
		began = earlier(began, op.CreationTimestamp.Time)
		for _, s := range op.Status.Instances {
			if s.State == v1alpha1.Succeeded && s.Since != nil {
				ends = append(ends, s.Since.Time)
			}
		}
	}
	slices.SortFunc(ends, time.Time.Compare)
	return began, ends
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}
