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

// Targets is the Policy's selector. Without one, or with a mistake in it, it selects nothing.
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

// Select says whether any of them selects the StatefulSet.
func (all Policies) Select(o metav1.Object) bool { return len(all.selecting(o, "")) > 0 }

// ByNamespace splits a list of several namespaces.
func (all Policies) ByNamespace() map[string]Policies {
	split := map[string]Policies{}
	for i := range all {
		split[all[i].Namespace] = append(split[all[i].Namespace], all[i])
	}
	return split
}

// selecting are those that select the StatefulSet, the one that decides first: a further Policy never takes a set from one that
// enforces. The Policy that has selected it so far keeps it through a mistake in its selector.
func (all Policies) selecting(o metav1.Object, soFar string) (found []*v1alpha1.Policy) {
	if len(all) == 0 {
		return nil
	}
	// A chart may give its StatefulSet no label of its own, and a new label may restart its pods.
	withName := labels.Merge(o.GetLabels(), labels.Set{v1alpha1.LabelStatefulSet: o.GetName()})
	for i := range all {
		if selector, err := Targets(&all[i]); selector.Matches(withName) || err != nil && all[i].Name == soFar {
			found = append(found, &all[i])
		}
	}
	slices.SortFunc(found, decidesFirst)
	return found
}

func decidesFirst(a, b *v1alpha1.Policy) int {
	rank := map[v1alpha1.PolicyMode]int{v1alpha1.PolicyObserve: 1}
	return cmp.Or(rank[a.Spec.Mode]-rank[b.Spec.Mode], a.CreationTimestamp.Compare(b.CreationTimestamp.Time), strings.Compare(a.Name, b.Name))
}

func (all Policies) named(name string) *v1alpha1.Policy {
	if at := slices.IndexFunc(all, func(p v1alpha1.Policy) bool { return p.Name == name }); at >= 0 {
		return &all[at]
	}
	return nil
}

// holdsNothing says whether a Policy observes, with no floor under it. The floor belongs to the ACM, so an answer about an earlier
// generation will do. Until there is one, a set that is guarded stays so. A nil Policy holds.
func holdsNothing(p *v1alpha1.Policy, guarded bool) bool {
	return p != nil && p.Spec.Mode == v1alpha1.PolicyObserve && p.Status.Floor == "" && (p.Status.ObservedGeneration > 0 || !guarded)
}

// Targeted says whether the set stands in for a StatefulSet or for pods that a Policy selects. A nil set does not.
func Targeted(set *v1alpha1.LiStatefulSet) bool {
	return set.StandsIn() && set.Spec.Guards.TargetedBy != ""
}

// Observes says whether the set is a stand-in that holds nothing. A nil set is not.
func Observes(set *v1alpha1.LiStatefulSet) bool {
	return set.StandsIn() && set.Spec.Guards.Hold == v1alpha1.HoldNone
}
