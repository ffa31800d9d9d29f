package scan

import (
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

// Plan is what guards an application.
type Plan struct {
	// Policy names what decides.
	Policy string
	// Application is empty for a set that is one of its own.
	Application string
	// Create is a Policy that is needed. The sets get no label if it has targets.
	Create *v1alpha1.Policy
	// Label: the sets get the labels. Done: they have asked for Policy already.
	Label, Done bool
	// Problem is why a person has to choose. Instead is the command to go on with.
	Problem, Instead string
}

func (g *group) plan(now state) Plan {
	p := Plan{Policy: podsOnly}
	if g.system != nil {
		p.Policy = g.system.Policy
	}
	if g.shared {
		p.Application = g.name
	}
	// What a team has chosen stays.
	chosen := slices.DeleteFunc(slices.Clone(now.policies), func(name string) bool { return name == podsOnly && now.own == nil })
	if len(chosen) == 1 {
		p.Policy = chosen[0]
	}
	owned := slices.IndexFunc(g.members, func(m *member) bool { return m.owner != "" })
	switch {
	case now.asked:
		p.Done, p.Label, p.Instead = true, !now.targeted && owned < 0, g.toEffect(now)
	case len(chosen) > 1:
		p.Problem = "its sets have the policies " + strings.Join(chosen, " and ") + "; choose one"
		p.Instead = g.byHand(chosen[0])
	case now.own != nil && (now.targeted || owned >= 0):
		p.Problem = fmt.Sprintf("Policy %s decides for a part of it; let its spec.targets select all sets, and write spec.application: %s", now.own.Name, g.name)
		p.Instead = g.kubectl("edit", "policies.assent.dev", now.own.Name)
	case owned >= 0:
		g.byTargets(&p, g.members[owned].owner)
	default:
		if p.Label = true; now.own == nil && g.looseCA() != nil {
			p.Create = g.policy(p.Policy)
			p.Policy = p.Create.Name
		}
	}
	return p
}

// toEffect is the command for sets that ask for a policy in vain.
func (g *group) toEffect(now state) string {
	switch {
	case now.whole || g.in.NotInstalled:
		return ""
	case now.own != nil && now.own.Spec.Mode == v1alpha1.PolicyObserve:
		return g.kubectl("patch", "policies.assent.dev", now.own.Name, "--type=merge", "-p", `{"spec":{"mode":"Enforce"}}`)
	}
	return g.shell.Why(g.members[0].Namespace, "set/"+g.members[0].Name)
}

// byTargets is for sets whose owner would drop a label.
func (g *group) byTargets(p *Plan, owner string) {
	targets := g.targets()
	if targets == nil {
		p.Problem = owner + " owns it and may drop a label, and no label of its own tells it from the other sets; have the owner set one, or label it all the same"
		p.Instead = g.byHand(p.Policy)
		return
	}
	p.Create = g.policy(p.Policy)
	p.Policy, p.Create.Spec.Targets, p.Create.Spec.Application = p.Create.Name, targets, p.Application
}

func (g *group) byHand(policy string) string {
	args := []string{"assent", "guard"}
	for _, m := range g.members {
		args = append(args, m.Name)
	}
	if args = append(args, "--policy="+policy); g.shared {
		args = append(args, "--application="+g.name)
	}
	return g.kubectl(args...)
}

// policy has a suffix, since a Policy called redis would take the bundle's place for the whole namespace.
func (g *group) policy(extends string) *v1alpha1.Policy {
	const suffix, longest = "-guard", 63
	name := strings.ReplaceAll(g.members[0].Name, ".", "-")
	if len(g.members) > 1 {
		name = g.name
	}
	if name[0] < 'a' {
		name = "db-" + name
	}
	p := &v1alpha1.Policy{
		TypeMeta:   metav1.TypeMeta{APIVersion: v1alpha1.GroupVersion.String(), Kind: "Policy"},
		ObjectMeta: metav1.ObjectMeta{Namespace: g.members[0].Namespace, Name: name[:min(len(name), longest-len(suffix))] + suffix},
		Spec:       v1alpha1.PolicySpec{PolicyRules: v1alpha1.PolicyRules{Extends: extends}},
	}
	if ca := g.looseCA(); ca != nil {
		secret := &v1alpha1.SecretKeys{NameReference: v1alpha1.NameReference{Name: g.caSecret()}}
		p.Spec.Connection = &v1alpha1.PolicyConnection{TLS: &v1alpha1.ConnectionTLS{CASecretRef: secret, ServerName: ca.ServerName}}
	}
	return p
}
