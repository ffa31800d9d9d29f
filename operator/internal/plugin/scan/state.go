package scan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/guard"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

// podsOnly is the policy for a system that is not recognized.
const podsOnly = "default"

// allSteps is how many kinds of step can be held.
const allSteps = 4

// state is how far an application is guarded today.
type state struct {
	// policies are those that its sets have, sorted.
	policies []string
	// own is the namespace's Policy among them.
	own *v1alpha1.Policy
	// targeted: a Policy selects one of its sets.
	targeted bool
	// asked: each set has the same fitting policy, and the same application. whole: that holds its pods, as far as is known.
	asked, whole bool
	text         string
	// holds is nil for all steps.
	holds v1alpha1.Holds
}

func (g *group) state() state {
	if m := g.members[0]; m.ofPods() && m.managed != "" {
		return g.managedState(g.set(m.managed))
	}
	var s state
	var without, applications []string
	for _, m := range g.members {
		policy := m.Labels[v1alpha1.LabelPolicy]
		if p := g.selecting(m); p != nil && policy == "" {
			policy, s.targeted, s.holds = p.Name, true, p.Spec.Holds
			if p == m.byPods {
				s.holds, without = v1alpha1.Holds{v1alpha1.HeldDrains}, append(without, m.unselected...)
			}
		}
		if policy == "" {
			without = append(without, m.Name)
			continue
		}
		s.policies, applications = append(s.policies, policy), append(applications, cmp.Or(g.applicationOf(m), m.Name))
		s.own = cmp.Or(s.own, g.policyNamed(policy))
	}
	if len(s.holds) == allSteps {
		s.holds = nil
	}
	slices.Sort(s.policies)
	s.policies = slices.Compact(s.policies)
	switch policy := strings.Join(s.policies, " and "); {
	case policy == "":
	case len(without) > 0:
		s.text = "only partly: " + few(without) + " without a policy"
	case len(s.policies) > 1:
		s.text = "only partly: its sets have the policies " + policy
	case slices.ContainsFunc(applications, func(name string) bool { return name != g.name }):
		s.text = "only partly: its sets are not all in application " + g.name
	case policy == podsOnly && g.system != nil && s.own == nil:
		s.text = "only partly: policy default looks at pods only"
	default:
		s.asked = true
		s.whole, s.text = g.effect(policy, s.own)
		if s.whole && s.holds != nil {
			s.text += ", which holds only " + snapshot.InWords(s.holds)
		}
	}
	return s
}

// managedState is that of pods whose set names their policy. The set is nil if it cannot be read.
func (g *group) managedState(set *v1alpha1.LiStatefulSet) state {
	if set == nil {
		return state{asked: true, whole: true, text: "by the policy of set " + g.members[0].managed}
	}
	policy := cmp.Or(set.Spec.Policy, podsOnly)
	s := state{policies: []string{policy}, own: g.policyNamed(policy), asked: true}
	s.whole, s.text = g.effect(policy, s.own)
	return s
}

// effect is that of a policy that all sets ask for.
func (g *group) effect(policy string, own *v1alpha1.Policy) (holds bool, text string) {
	unseen := slices.IndexFunc(g.members, func(m *member) bool {
		return m.managed == "" && !g.set(m.setName()).StandsIn()
	})
	switch {
	case own != nil && own.Spec.Mode == v1alpha1.PolicyObserve:
		return false, fmt.Sprintf("no: Policy %s has mode Observe", policy)
	case g.in.NotInstalled:
		return false, fmt.Sprintf("no: it asks for policy %s, and Assent is not installed", policy)
	case unseen >= 0 && !g.in.NoStandIns:
		return false, fmt.Sprintf("no: %s asks for policy %s, and that has no effect", g.members[unseen].Name, policy)
	case g.in.FromFiles:
		return true, "once applied, by policy " + policy
	}
	return true, "by policy " + policy
}

func (g *group) policyNamed(name string) *v1alpha1.Policy {
	if at := slices.IndexFunc(g.Policies, func(p v1alpha1.Policy) bool { return p.Name == name }); at >= 0 {
		return &g.Policies[at]
	}
	return nil
}

func (g *group) selecting(m *member) *v1alpha1.Policy {
	for i := range g.Policies {
		if !m.ofPods() && (guard.Policies{g.Policies[i]}).Select(m) {
			return &g.Policies[i]
		}
	}
	return m.byPods
}

// setName is that of the member's stand-in or LiStatefulSet.
func (m *member) setName() string { return cmp.Or(m.standIn, m.managed, m.Name) }

// applicationOf is empty for a set that is an application of its own.
func (g *group) applicationOf(m *member) string {
	switch p := g.selecting(m); {
	case m.ofPods() && m.managed != "":
		return m.Spec.Template.Labels[v1alpha1.LabelApplication]
	case m.byPods != nil:
		return m.standIn
	case p != nil:
		return cmp.Or(m.Labels[v1alpha1.LabelApplication], m.Labels[p.Spec.ApplicationLabel], p.Spec.Application)
	}
	return m.Labels[v1alpha1.LabelApplication]
}
