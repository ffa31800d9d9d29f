package scan

import (
	"cmp"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

// Sight says what the ACM knows of an application's members. It is empty until the ACM has a reason to ask them.
type Sight string

// Sights.
const (
	Seen   Sight = "Seen"
	Unseen Sight = "Unseen"
	// PodsOnly is for a policy that asks no member, whether the application has it or guard would give it.
	PodsOnly Sight = "PodsOnly"
)

// sightOf reads the condition MembersVisible. The text says why members are unseen.
func (g *group) sightOf(set *v1alpha1.LiStatefulSet) (sight Sight, why string) {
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

// sight returns that of the whole application. For unseen members it also returns what to do.
func (g *group) sight(own *v1alpha1.Policy) (Sight, []ToDo) {
	var sight Sight
	complete := true
	for _, m := range g.members {
		set := g.set(m.setName())
		if set == nil || (g.chosen != "" && g.chosen != set.Spec.Policy) {
			complete = false
			continue
		}
		if m.replicas() == 0 {
			continue
		}
		ofSet, why := g.sightOf(set)
		if ofSet == Unseen {
			return Unseen, []ToDo{{Text: why, Command: g.shell.Why(m.Namespace, "set/"+set.Name)}}
		}
		sight = cmp.Or(sight, ofSet)
	}
	switch {
	case complete:
		return sight, nil
	case !g.mayAskMembers(own):
		return PodsOnly, nil
	}
	return "", nil
}
