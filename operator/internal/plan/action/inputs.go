package action

import (
	"maps"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/actionrecord"
)

// Names are those of some sets and applications of a namespace, sorted.
type Names struct {
	Sets, Applications []string
}

// Concerned returns the sets and applications with a record or a need. Inputs can do without all other sets, and without the
// Operations of all other applications.
func Concerned(policies []v1alpha1.Policy, sets []v1alpha1.LiStatefulSet, operations []v1alpha1.Operation) Names {
	setNames := map[string]bool{}
	applications := map[string]bool{}
	addRecords := func(records []v1alpha1.ActionRecord) {
		for i := range records {
			setNames[records[i].Set] = true
			applications[records[i].Application] = true
		}
	}
	for i := range policies {
		addRecords(policies[i].Status.Actions)
	}
	for i := range sets {
		addRecords(sets[i].Status.Actions)
	}
	for i := range operations {
		if op := &operations[i]; actionrecord.HasNeeds(op) {
			setNames[op.Spec.Set] = true
			applications[op.Spec.Application] = true
		}
	}
	return Names{Sets: slices.Sorted(maps.Keys(setNames)), Applications: slices.Sorted(maps.Keys(applications))}
}

// Inputs returns one Input, without Pods, Tried and Now, for each Policy and each set of a namespace that has records or may get some.
func Inputs(policies []v1alpha1.Policy, sets []v1alpha1.LiStatefulSet, operations []v1alpha1.Operation) (all []Input) {
	policyByName := map[string]*v1alpha1.Policy{}
	needsACMAction := map[string]bool{}
	for i := range policies {
		p := &policies[i]
		policyByName[p.Name] = p
		if len(p.Spec.Actions)+len(p.Status.Actions) > 0 {
			all = append(all, Input{Policy: p, Sets: sets, Operations: operations})
		}
	}
	for o := range operations {
		steps := operations[o].Status.Instances
		for i := range steps {
			if slices.ContainsFunc(steps[i].Needs, func(n v1alpha1.Need) bool { return n.ByACM }) {
				needsACMAction[operations[o].Spec.Set] = true
			}
		}
	}
	for i := range sets {
		s := &sets[i]
		if !needsACMAction[s.Name] && len(s.Status.Actions) == 0 {
			continue
		}
		in := Input{Policy: policyByName[s.Spec.Policy], Set: s, Sets: sets[i : i+1], Operations: operations}
		if in.Policy == nil {
			in.Policy = &v1alpha1.Policy{ObjectMeta: metav1.ObjectMeta{Namespace: s.Namespace, Name: s.Spec.Policy}}
		}
		all = append(all, in)
	}
	return all
}
