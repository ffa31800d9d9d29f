// Package scan tells of StatefulSets and of other pods with PVCs which systems they run, which belong together, what a drain could do
// to them, and how to guard them. It needs nothing of Assent in the cluster, and reads no Secret.
package scan

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/diagnose/cause"
	"assent.dev/assent/operator/internal/plan/guard"
)

// Input is what was read, by namespace.
type Input struct {
	Namespaces map[string]*Namespace
	// NoBudgets and NoStandIns: they could not be read, so their absence says nothing.
	NoBudgets, NoStandIns bool
	// FromFiles: the objects are manifests, which may never have been applied.
	FromFiles bool
	// NotInstalled: the cluster lacks Assent's kinds.
	NotInstalled bool
	// Everywhere: all namespaces were asked for.
	Everywhere bool
	// Local are the pods whose data is on their node's disks.
	Local map[types.NamespacedName]bool
	Lacks []string
}

// Namespace has the objects of one.
type Namespace struct {
	Sets     []appsv1.StatefulSet
	Pods     []corev1.Pod
	Budgets  []policyv1.PodDisruptionBudget
	Networks []networkingv1.NetworkPolicy
	Policies guard.Policies
	// StandIns has the other LiStatefulSets too.
	StandIns []v1alpha1.LiStatefulSet
	// Above has the owners of ReplicaSets, Deployments and Jobs. No custom resource is read: few accounts may.
	Above map[types.UID]*metav1.OwnerReference
	// selectors are those of Budgets.
	selectors []labels.Selector
}

// Report is what -o json prints.
type Report struct {
	Applications []Application `json:"applications"`
	NotInstalled bool          `json:"notInstalled,omitempty"`
	Lacks        []string      `json:"lacks,omitempty"`
	// Sum is there if all namespaces were asked for.
	Sum *Sum `json:"sum,omitempty"`
}

// Application is StatefulSets, or other workloads, that belong together.
type Application struct {
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	// System is the name of its policy; empty when none is recognized.
	System string `json:"system,omitempty"`
	Sets   []Set  `json:"sets"`
	// Owner is the top owner, as far as Kubernetes' own kinds tell.
	Owner string `json:"owner,omitempty"`
	Pods  []Pod  `json:"pods,omitempty"`
	// PDBs select its pods. The list is absent if they could not be read.
	PDBs []string `json:"pdbs,omitzero"`
	// Guarded: nothing is left to do, except to apply scanned files. Guard says how far it is guarded; empty for not at all.
	Guarded bool   `json:"guarded"`
	Guard   string `json:"guard,omitempty"`
	// Holds are the steps that its policy holds, unless it holds all.
	Holds v1alpha1.Holds `json:"holds,omitempty"`
	// Note says why Assent is not for it.
	Note string `json:"note,omitempty"`
	// Risks are what could go wrong in a drain today.
	Risks  []string `json:"risks,omitempty"`
	Sight  Sight    `json:"sight,omitempty"`
	Access `json:",inline"`
	// Command guards it, or leads to what is in the way.
	Command string `json:"command,omitempty"`
	Plan    Plan   `json:"-"`
	// worst is the severity of its worst risk.
	worst severity
}

// Set is one StatefulSet, or the pods of another workload.
type Set struct {
	Name     string `json:"name"`
	Replicas int    `json:"replicas"`
	// Kind is absent for a StatefulSet, and Pod for pods without an owner.
	Kind string `json:"kind,omitempty"`
}

// Names are those of its sets.
func (a *Application) Names() (names []string) {
	for _, s := range a.Sets {
		names = append(names, s.Name)
	}
	return names
}

// Wish is what a person chooses in the scan's place. Empty fields choose nothing.
type Wish struct {
	// Sets limit the report to their applications.
	Sets []string
	// Policy goes into the label of exactly those sets. For other pods, a new Policy extends it.
	Policy      string
	Application string
	// Observe asks for a trial.
	Observe bool
}

// groups are those that the wish is about.
func (w Wish) groups(all [][]*member) (groups [][]*member) {
	if w.Policy == "" {
		return all
	}
	isNamed := func(m *member) bool { return slices.Contains(w.Sets, m.Name) }
	groups = slices.DeleteFunc(slices.Clone(all), func(g []*member) bool { return !g[0].ofPods() || !slices.ContainsFunc(g, isNamed) })
	named := slices.DeleteFunc(slices.Concat(all...), func(m *member) bool { return m.ofPods() || !isNamed(m) })
	if w.Application != "" && len(named) > 0 {
		return append(groups, named)
	}
	return slices.AppendSeq(groups, slices.Chunk(named, 1))
}

// Make scans. Applications are sorted by namespace, and by the name of their first set.
func Make(in Input, systems Systems, shell cause.Shell, wish Wish) *Report {
	r := &Report{Applications: []Application{}, NotInstalled: in.NotInstalled, Lacks: in.Lacks}
	for _, name := range slices.Sorted(maps.Keys(in.Namespaces)) {
		n := in.Namespaces[name]
		slices.SortFunc(n.Sets, func(a, b appsv1.StatefulSet) int { return strings.Compare(a.Name, b.Name) })
		slices.SortFunc(n.Pods, func(a, b corev1.Pod) int { return strings.Compare(a.Name, b.Name) })
		taken := map[string]bool{}
		for _, members := range wish.groups(together(n.members(systems))) {
			g := &group{members: members, system: members[0].system, systems: systems, Namespace: n, in: &in, shell: shell}
			own := g.applicationName(taken)
			g.name, g.shared, taken[own] = cmp.Or(wish.Application, own), len(members) > 1 || wish.Application != "", true
			var a Application
			switch {
			case wish.Policy != "":
				a = g.labeled(wish)
			case len(wish.Sets) == 0 || slices.ContainsFunc(wish.Sets, g.has):
				a = g.application(wish)
			default:
				continue
			}
			r.Applications = append(r.Applications, a)
		}
	}
	if in.Everywhere {
		r.Sum = sumOf(r.Applications)
	}
	return r
}

// group is an application while it is looked at.
type group struct {
	*Namespace
	in      *Input
	shell   cause.Shell
	systems Systems
	members []*member
	// system is nil when none is recognized.
	system *System
	name   string
	// chosen is the policy that a person has named in the scan's place, if any.
	chosen string
	// shared: its sets must be told the application's name.
	shared bool
}

func (g *group) described() Application {
	a := Application{Namespace: g.members[0].Namespace, Name: g.name, Owner: g.runBy(), Note: g.staysOut()}
	for _, m := range g.members {
		a.Sets = append(a.Sets, Set{m.Name, m.replicas(), m.kind})
	}
	g.addProtection(&a)
	if g.system != nil {
		a.System = g.system.Policy
	}
	return a
}

// labeled is the application under the policy that a person has named. That may be a Policy of the namespace.
func (g *group) labeled(wish Wish) Application {
	g.chosen = wish.Policy
	g.system = g.systemOf(wish.Policy)
	a := g.described()
	a.Plan = Plan{Policy: wish.Policy, Application: wish.Application, Label: true}
	if g.ofPods() {
		a.Plan = g.podsUnder(wish.Policy)
	}
	if wish.Observe {
		g.toTrial(&a.Plan)
	}
	g.addAccess(&a, g.policyNamed(wish.Policy))
	return a
}

func (g *group) application(wish Wish) Application {
	a, now := g.described(), g.state()
	a.Guarded, a.Guard, a.Holds = now.whole, now.text, now.holds
	a.Plan = g.plan(now)
	switch {
	case a.Plan.Instead != "":
		a.Command = a.Plan.Instead
	case !a.Guarded && a.Plan.Problem == "":
		a.Command = g.kubectl(append([]string{"assent", "guard"}, a.Names()...)...)
	}
	if wish.Observe {
		g.toTrial(&a.Plan) // before the to-dos, whose commands name the plan's Policy
	}
	g.addAccess(&a, now.own)
	a.setRisks(g.risks(now, a.Sight))
	return a
}

func (g *group) ofPods() bool { return g.members[0].ofPods() }

// runBy names the owner or the operator of a member; empty if none has one.
func (g *group) runBy() (name string) {
	for _, m := range g.members {
		name = cmp.Or(name, m.owner, m.operator)
	}
	return name
}

func (g *group) has(set string) bool {
	return slices.ContainsFunc(g.members, func(m *member) bool { return m.Name == set })
}

func (g *group) kubectl(args ...string) string {
	return g.shell.Kubectl(g.members[0].Namespace, args...)
}
