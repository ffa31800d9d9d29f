package scan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"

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
	// Problem is why a person has to choose. Instead is the command to go on with, if there is one.
	Problem, Instead string
	// Group names the stand-in of pods that a Policy selects.
	Group string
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
	owned := g.ofPods() || g.runBy() != ""
	switch {
	case now.asked:
		p.Done, p.Label, p.Instead = true, !now.targeted && !owned, g.toEffect(now)
		p.Group = g.members[0].standIn
	case g.staysOut() != "":
		p.Problem = g.staysOut()
	case len(chosen) > 1 && !g.ofPods():
		p.Problem = "its sets have the policies " + strings.Join(chosen, " and ") + "; choose one"
		p.Instead = g.byHand(chosen[0])
	case now.own != nil && (now.targeted || owned):
		p.Problem = fmt.Sprintf("Policy %s decides for a part of it; let its spec.targets select all of it, and write spec.application: %s", now.own.Name, g.name)
		p.Instead = g.kubectl("edit", "policies.assent.dev", now.own.Name)
	case owned:
		g.byTargets(&p)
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
	case g.members[0].byPods != nil:
		return g.kubectl("describe", "policies.assent.dev", g.members[0].byPods.Name)
	}
	return g.shell.Why(g.members[0].Namespace, "set/"+g.members[0].Name)
}

// staysOut says why Assent is not for the application; empty if it is.
func (g *group) staysOut() string {
	switch m := g.members[0]; {
	case m.Labels["rook_cluster"] != "" || strings.HasPrefix(m.owner, "CephCluster "):
		return "Assent should stay out: Rook asks Ceph, and rearranges its own PDBs in a drain"
	case m.onlyControls():
		return "the ACM cannot see Strimzi's dedicated controllers, which admit only the cluster's own certificates; the brokers' policy counts their votes"
	case m.kind == "Job" || m.kind == "CronJob" || m.kind == "DaemonSet":
		return "Assent guards no pods of a " + m.kind
	}
	return ""
}

// podsUnder is the plan for pods whose policy a person has named.
func (g *group) podsUnder(policy string) Plan {
	p, now := Plan{Policy: policy}, g.state()
	switch own := cmp.Or(now.own, g.policyNamed(policy)); {
	case g.members[0].managed != "":
		p.Problem = "its " + g.members[0].kind + " names its policy; change it there"
	case g.staysOut() != "":
		p.Problem = g.staysOut()
	case own != nil:
		p.Problem = fmt.Sprintf("--policy names what a new Policy extends, and there is Policy %s already; change its spec.extends or spec.targets", own.Name)
		p.Instead = g.kubectl("edit", "policies.assent.dev", own.Name)
	default:
		g.byTargets(&p)
	}
	return p
}

// byTargets leaves an owner's work alone: it deletes a pod after it has prepared the member, and may drop a label.
func (g *group) byTargets(p *Plan) {
	targets := g.targets()
	switch {
	case targets == nil && g.ofPods():
		p.Problem = "no lasting label tells its pods from all other pods and StatefulSets; give them one, such as app.kubernetes.io/instance"
		return
	case targets == nil:
		p.Problem = g.runBy() + " owns it and may drop a label, and no label of its own tells it from the other sets; have the owner set one, or label it all the same"
		p.Instead = g.byHand(p.Policy)
		return
	}
	p.Create = g.policy(p.Policy)
	spec := &p.Create.Spec
	p.Policy, spec.Targets, spec.Holds = p.Create.Name, targets, v1alpha1.Holds{v1alpha1.HeldDrains}
	if len(validation.IsDNS1123Label(g.name)) == 0 { // also for one set: its owner may add another
		spec.Application = g.name
	}
	if g.ofPods() {
		p.Group = g.name
	}
	if g.members[0].kind == kindBare {
		spec.Size = int32(g.pods())
	}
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
