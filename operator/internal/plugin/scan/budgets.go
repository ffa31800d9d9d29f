package scan

import (
	"fmt"
	"maps"
	"slices"

	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/internal/plan/statefulpod"
	"assent.dev/assent/operator/internal/plan/workload"
)

func selects(selector *metav1.LabelSelector, of map[string]string) bool {
	s, err := metav1.LabelSelectorAsSelector(selector)
	return err == nil && s.Matches(labels.Set(of))
}

// selectorOf selects nothing for a PDB that Assent keeps, which may allow nothing on purpose.
func selectorOf(b *policyv1.PodDisruptionBudget) labels.Selector {
	selector, err := metav1.LabelSelectorAsSelector(b.Spec.Selector)
	if err != nil || workload.SetOfPDB(b) != "" {
		return labels.Nothing()
	}
	return selector
}

// share is one pod of a member, or all that do not exist.
type share struct {
	name   string
	labels labels.Set
	pods   int
}

// shares has each pod with its own labels, since an operator's PDBs select by role.
func (m *member) shares() (all []share) {
	for _, p := range m.pods[:max(0, min(len(m.pods), m.replicas()))] {
		all = append(all, share{p.Name, labels.Merge(m.Spec.Template.Labels, p.Labels), 1})
	}
	if missing := m.replicas() - len(all); missing > 0 {
		all = append(all, share{m.Name, m.Spec.Template.Labels, missing})
	}
	return all
}

// coverage is how PDBs, by their place in Budgets, select an application's pods.
type coverage struct {
	pods map[int]int
	// byRole has the pods that a PDB selects by a label which their set's other pods lack.
	byRole map[int][]string
	// without are sets and pods that no PDB selects. twice are the risks of those that two select.
	without, twice []string
}

func (g *group) coverage() coverage {
	c := coverage{pods: map[int]int{}, byRole: map[int][]string{}}
	for _, m := range g.members {
		var without []string
		shares := m.shares()
		for _, s := range shares {
			switch at := g.budgetsOf(s.labels); {
			case len(at) == 0:
				without = append(without, s.name)
			case len(at) > 1: // the Eviction API refuses a pod with two
				c.twice = append(c.twice, fmt.Sprintf("PodDisruptionBudgets %s and %s both select %s: a drain waits for ever", g.Budgets[at[0]].Name, g.Budgets[at[1]].Name, m.Name))
			default:
				if c.pods[at[0]] += s.pods; !g.selectors[at[0]].Matches(labels.Set(m.Spec.Template.Labels)) {
					c.byRole[at[0]] = append(c.byRole[at[0]], s.name)
				}
			}
		}
		if len(without) > 0 && len(without) == len(shares) {
			without = []string{m.Name}
		}
		c.without = append(c.without, without...)
	}
	return c
}

// budgetRisks are those of an application with so many pods, all of them ready.
func (g *group) budgetRisks(pods int, guarded bool) (all []risk) {
	c, atOnce := g.coverage(), 0
	for _, text := range slices.Compact(c.twice) {
		all = append(all, risk{blocks, text})
	}
	for _, at := range slices.Sorted(maps.Keys(c.pods)) {
		allowed := g.allows(at)
		if name := g.Budgets[at].Name; allowed == 0 && c.byRole[at] != nil {
			all = append(all, risk{pauses, fmt.Sprintf("PodDisruptionBudget %s keeps %s: a drain waits until that role has moved", name, few(c.byRole[at]))})
		} else if allowed == 0 {
			all = append(all, risk{blocks, fmt.Sprintf("PodDisruptionBudget %s lets no pod go: a drain waits for ever", name)})
		}
		atOnce += min(allowed, c.pods[at])
	}
	lets := fmt.Sprintf("%d of %d pods may be evicted at once", atOnce, pods)
	switch {
	case guarded || pods == 1:
	case len(c.without) > 0 && len(c.byRole) > 0:
		all = append(all, risk{weakens, "no PodDisruptionBudget for " + few(c.without) + ": drains may take them at any time"})
	case len(c.without) > 0:
		all = append(all, risk{takesDown, "no PodDisruptionBudget for " + few(c.without) + ": drains may take all pods at once"})
	case atOnce == pods:
		all = append(all, risk{takesDown, lets})
	case g.system != nil && g.system.votes && 2*atOnce >= pods:
		all = append(all, risk{takesDown, lets + ", which may cost the quorum"})
	case len(c.pods) > 1 && atOnce > 1:
		all = append(all, risk{weakens, lets + ": each PDB counts alone"})
	}
	return all
}

// budgetsOf are the places in Budgets of those that select a pod.
func (g *group) budgetsOf(pod labels.Set) (at []int) {
	for i, selector := range g.selectors {
		if selector.Matches(pod) {
			at = append(at, i)
		}
	}
	return at
}

// allows rounds percentages up, as Kubernetes' disruption controller does. Only the status knows of other workloads' missing pods.
func (g *group) allows(at int) int {
	b, pods, present := &g.Budgets[at], 0, 0
	for i := range g.Sets {
		if g.selectors[at].Matches(labels.Set(g.Sets[i].Spec.Template.Labels)) {
			pods += int(ptr.Deref(g.Sets[i].Spec.Replicas, 1))
		}
	}
	for i := range g.Pods {
		if p := &g.Pods[i]; !statefulpod.Terminal(p) && g.selectors[at].Matches(labels.Set(p.Labels)) {
			present++
		}
	}
	pods = max(pods, present, int(b.Status.ExpectedPods))
	if most, err := intstr.GetScaledValueFromIntOrPercent(b.Spec.MaxUnavailable, pods, true); err == nil {
		return most
	}
	if least, err := intstr.GetScaledValueFromIntOrPercent(b.Spec.MinAvailable, pods, true); err == nil {
		return max(0, pods-least)
	}
	return 0 // with neither field the controller expects no pod, and then allows no disruption
}
