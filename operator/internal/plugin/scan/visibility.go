package scan

import (
	"cmp"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

// Visibility is whether the ACM sees an application's members. It is empty until the ACM has a reason to query them.
type Visibility string

// The values of Visibility.
const (
	Seen   Visibility = "Seen"
	Unseen Visibility = "Unseen"
	// PodsOnly is for a policy that asks no member, whether the application has it or guard would give it.
	PodsOnly Visibility = "PodsOnly"
)

// visibilityOfSet reads the set's condition MembersVisible. The text is why the members are unseen.
func (g *group) visibilityOfSet(set *v1alpha1.LiStatefulSet) (visibility Visibility, why string) {
	visible := meta.FindStatusCondition(set.Status.Conditions, v1alpha1.ConditionMembersVisible)
	switch {
	case visible == nil && g.systemOf(set.Spec.Policy) == nil:
		return PodsOnly, ""
	case visible == nil:
		return Unseen, "the ACM has not asked the members yet"
	case visible.Status == metav1.ConditionTrue, visible.Reason == "MembersOutside": // those inside answer
		return Seen, ""
	}
	return Unseen, visible.Message
}

// systemOf returns the system of a shipped bundle, or of the one that a Policy extends. It may be nil.
func (g *group) systemOf(policy string) *System {
	if own := g.policyNamed(policy); own != nil {
		policy = own.Spec.Extends
	}
	return g.systems.Named(policy)
}

// memberVisibility returns the visibility of the whole application. For unseen members it also returns what to do.
func (g *group) memberVisibility(own *v1alpha1.Policy) (Visibility, []ToDo) {
	var visibility Visibility
	complete := true
	for _, m := range g.members {
		set := g.setNamed(m.setName())
		if set == nil || (g.chosen != "" && g.chosen != set.Spec.Policy) {
			complete = false
			continue
		}
		if m.replicaCount() == 0 {
			continue
		}
		ofSet, why := g.visibilityOfSet(set)
		if ofSet == Unseen {
			return Unseen, []ToDo{{Text: why, Command: g.shell.Why(m.Namespace, "set/"+set.Name)}}
		}
		visibility = cmp.Or(visibility, ofSet)
	}
	switch {
	case complete:
		return visibility, nil
	case !g.mayAskMembers(own):
		return PodsOnly, nil
	}
	return "", nil
}
