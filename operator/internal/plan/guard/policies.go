package guard

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"assent.dev/assent/operator/api/v1alpha1"
)

// maxTargetTerms bounds the labels, expressions and values of spec.targets, which is parsed for each change of a StatefulSet.
const maxTargetTerms = 64

// Policies are those of one namespace.
type Policies []v1alpha1.Policy

// Targets returns the Policy's selector. Without one, or with a mistake in it, it selects nothing.
func Targets(p *v1alpha1.Policy) (labels.Selector, error) {
	t := p.Spec.Targets
	if t == nil {
		return labels.Nothing(), nil
	}
	terms := len(t.MatchLabels)
	for _, e := range t.MatchExpressions {
		terms += max(1, len(e.Values))
	}
	switch {
	case terms == 0: // to Kubernetes that means all, and a template with a missing value renders it
		return labels.Nothing(), errors.New("spec.targets: is empty; write matchLabels or matchExpressions, or remove the field")
	case terms > maxTargetTerms:
		return labels.Nothing(), fmt.Errorf("spec.targets: has %d labels and values; write at most %d", terms, maxTargetTerms)
	}
	selector, err := metav1.LabelSelectorAsSelector(t)
	if err != nil {
		return labels.Nothing(), fmt.Errorf("spec.targets: %.400s; write a label selector, as in a StatefulSet", err.Error())
	}
	return selector, nil
}

// Select reports whether any of them selects the StatefulSet.
func (all Policies) Select(o metav1.Object) bool { return len(all.selectingSet(o, "")) > 0 }

// ByNamespace splits a list of several namespaces.
func (all Policies) ByNamespace() map[string]Policies {
	split := map[string]Policies{}
	for i := range all {
		split[all[i].Namespace] = append(split[all[i].Namespace], all[i])
	}
	return split
}

// selectingSet returns the Policies that select the StatefulSet, in the order of their precedence: a new Policy never takes a set from one
// that enforces. selectedBy names the Policy that has selected it until now, which keeps it despite a mistake in its selector.
func (all Policies) selectingSet(o metav1.Object, selectedBy string) (found []*v1alpha1.Policy) {
	if len(all) == 0 {
		return nil
	}
	// A chart may give its StatefulSet no label of its own, and a new label may restart its pods.
	withName := labels.Merge(o.GetLabels(), labels.Set{v1alpha1.LabelStatefulSet: o.GetName()})
	for i := range all {
		selector, err := Targets(&all[i])
		keepsDespiteError := err != nil && all[i].Name == selectedBy
		if selector.Matches(withName) || keepsDespiteError {
			found = append(found, &all[i])
		}
	}
	slices.SortFunc(found, comparePrecedence)
	return found
}

// comparePrecedence orders Policies: those that enforce come first, then the older ones, then by name.
func comparePrecedence(a, b *v1alpha1.Policy) int {
	return cmp.Or(modeRank(a)-modeRank(b), a.CreationTimestamp.Compare(b.CreationTimestamp.Time), strings.Compare(a.Name, b.Name))
}

func modeRank(p *v1alpha1.Policy) int {
	if p.Spec.Mode == v1alpha1.PolicyObserve {
		return 1
	}
	return 0
}

// Named returns the Policy of that name, or nil.
func (all Policies) Named(name string) *v1alpha1.Policy {
	if at := slices.IndexFunc(all, func(p v1alpha1.Policy) bool { return p.Name == name }); at >= 0 {
		return &all[at]
	}
	return nil
}

// onlyObserves reports whether a Policy has mode Observe, and its status shows no floor. A floor is enforced even under Observe.
// It belongs to the ACM, so a status of an earlier generation is good enough.
//
// Without a status, the floor is unknown. The result is then false for a set that is alreadyGuarded, so that set stays guarded.
// It is false for a nil Policy.
func onlyObserves(p *v1alpha1.Policy, alreadyGuarded bool) bool {
	if p == nil || p.Spec.Mode != v1alpha1.PolicyObserve || p.Status.Floor != "" {
		return false
	}
	return p.Status.ObservedGeneration > 0 || !alreadyGuarded
}

// Targeted reports whether the set stands in for a StatefulSet or for pods that a Policy selects. A nil set does not.
func Targeted(set *v1alpha1.LiStatefulSet) bool {
	return set.StandsIn() && set.Spec.Guards.TargetedBy != ""
}

// Observes reports whether the set is a stand-in in mode Observe, which holds nothing. A nil set is not.
func Observes(set *v1alpha1.LiStatefulSet) bool {
	return set.StandsIn() && set.Spec.Guards.Hold == v1alpha1.HoldNone
}
