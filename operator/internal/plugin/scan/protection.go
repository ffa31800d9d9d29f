package scan

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/guard"
	"assent.dev/assent/operator/internal/plan/statefulpod"
	"assent.dev/assent/operator/internal/plugin/look"
)

// Protection is the best that a pod has in a drain.
type Protection string

// Protections.
const (
	ByAssent Protection = "Assent"
	// HeldUnseen is for a pod that Assent holds although the ACM cannot see its members.
	HeldUnseen Protection = "Unseen"
	ByPDB      Protection = "PDB"
	ByNothing  Protection = "Nothing"
	// Unknown: the account may not list what would tell.
	Unknown Protection = "Unknown"
)

// Pod is a stateful one: it has a PVC, belongs to a recognized system, or is guarded.
type Pod struct {
	Name       string     `json:"name"`
	Node       string     `json:"node,omitempty"`
	Ready      bool       `json:"ready"`
	Protection Protection `json:"protection"`
	PDBs       []PDB      `json:"pdbs,omitempty"`
}

// AsksPolicy reports whether the pod's eviction waits for a policy.
func (p Pod) AsksPolicy() bool { return p.Protection == ByAssent || p.Protection == HeldUnseen }

// PDB is one that Assent does not keep.
type PDB struct {
	Name string `json:"name"`
	// Allows is how many disruptions it allows now.
	Allows int32 `json:"allows"`
}

// Sum counts the stateful pods, and their applications.
type Sum struct {
	Applications int                `json:"applications"`
	Pods         int                `json:"pods"`
	ProtectedBy  map[Protection]int `json:"protectedBy"`
	// PodsOnly counts those that Assent protects by a policy which asks no member.
	PodsOnly int `json:"podsOnly,omitempty"`
}

func sumOf(all []Application) *Sum {
	s := &Sum{ProtectedBy: map[Protection]int{ByAssent: 0, ByPDB: 0, ByNothing: 0}}
	for i := range all {
		s.Applications, s.Pods = s.Applications+min(1, len(all[i].Pods)), s.Pods+len(all[i].Pods)
		for _, p := range all[i].Pods {
			s.ProtectedBy[p.Protection]++
			if p.Protection == ByAssent && all[i].Sight == PodsOnly {
				s.PodsOnly++
			}
		}
	}
	return s
}

// addProtection lists the stateful pods, and the PDBs of all pods.
func (g *group) addProtection(a *Application) {
	if !g.in.NoBudgets {
		a.PDBs = []string{}
	}
	for _, m := range g.members {
		for _, s := range m.shares() {
			for _, at := range g.budgetsOf(s.labels) {
				a.PDBs = append(a.PDBs, g.Budgets[at].Name)
			}
		}
		for _, p := range m.pods {
			if hasPVC(p) || g.system != nil || p.Labels[v1alpha1.LabelSet] != "" {
				a.Pods = append(a.Pods, g.protected(p))
			}
		}
	}
	slices.Sort(a.PDBs)
	a.PDBs = slices.Compact(a.PDBs)
}

// protected goes by what the operator has done, since a label or a Policy may have no effect.
func (g *group) protected(p *corev1.Pod) Pod {
	pod := Pod{Name: p.Name, Node: p.Spec.NodeName, Ready: statefulpod.Ready(p), Protection: ByNothing}
	for _, at := range g.budgetsOf(p.Labels) {
		pod.PDBs = append(pod.PDBs, PDB{g.Budgets[at].Name, g.Budgets[at].Status.DisruptionsAllowed})
	}
	name := p.Labels[v1alpha1.LabelSet]
	switch set := g.set(name); {
	case set != nil && !guard.HoldsNothing(set) && look.Holds(set).Has(v1alpha1.HeldDrains):
		pod.Protection = ByAssent
		if sight, _ := g.sightOf(set); sight == Unseen {
			pod.Protection = HeldUnseen
		}
	case name != "" && g.in.NoStandIns, g.in.NoBudgets:
		pod.Protection = Unknown
	case len(pod.PDBs) > 0:
		pod.Protection = ByPDB
	}
	return pod
}
