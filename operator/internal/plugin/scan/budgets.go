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

	"assent.dev/assent/operator/api/v1alpha1"
)

func selects(selector *metav1.LabelSelector, of map[string]string) bool {
	s, err := metav1.LabelSelectorAsSelector(selector)
	return err == nil && s.Matches(labels.Set(of))
}

// budgetRisks are those of an application with so many pods, all of them ready.
func (g *group) budgetRisks(pods int, guarded bool) (all []string) {
	var without []string
	covered, atOnce := map[int]int{}, 0
	for _, m := range g.members {
		switch at := g.budgetsOf(m); {
		case m.replicas() == 0:
		case len(at) == 0:
			without = append(without, m.Name)
		case len(at) > 1: // the Eviction API refuses a pod with two
			all = append(all, fmt.Sprintf("PodDisruptionBudgets %s and %s both select %s: a drain waits for ever", g.Budgets[at[0]].Name, g.Budgets[at[1]].Name, m.Name))
		default:
			covered[at[0]] += m.replicas()
		}
	}
	for _, at := range slices.Sorted(maps.Keys(covered)) {
		allowed := g.allows(&g.Budgets[at])
		if allowed == 0 {
			all = append(all, fmt.Sprintf("PodDisruptionBudget %s lets no pod go: a drain waits for ever", g.Budgets[at].Name))
		}
		atOnce += min(allowed, covered[at])
	}
	lets := fmt.Sprintf("%d of %d pods may be evicted at once", atOnce, pods)
	switch {
	case guarded || pods == 1:
	case len(without) > 0:
		all = append(all, "no PodDisruptionBudget for "+few(without)+": drains may take all pods at once")
	case atOnce == pods:
		all = append(all, lets)
	case g.system != nil && g.system.votes && 2*atOnce >= pods:
		all = append(all, lets+", which may cost the quorum")
	case len(covered) > 1 && atOnce > 1:
		all = append(all, lets+": each PDB counts alone")
	}
	return all
}

// budgetsOf leaves out those that Assent keeps. They may allow nothing on purpose.
func (g *group) budgetsOf(m *member) (at []int) {
	for i := range g.Budgets {
		owner := metav1.GetControllerOf(&g.Budgets[i])
		if (owner == nil || owner.APIVersion != v1alpha1.GroupVersion.String()) && selects(g.Budgets[i].Spec.Selector, m.Spec.Template.Labels) {
			at = append(at, i)
		}
	}
	return at
}

// allows rounds percentages up, as Kubernetes' disruption controller does. Only the status knows of other workloads' pods.
func (g *group) allows(b *policyv1.PodDisruptionBudget) int {
	pods := 0
	for i := range g.Sets {
		if selects(b.Spec.Selector, g.Sets[i].Spec.Template.Labels) {
			pods += int(ptr.Deref(g.Sets[i].Spec.Replicas, 1))
		}
	}
	pods = max(pods, int(b.Status.ExpectedPods))
	if most, err := intstr.GetScaledValueFromIntOrPercent(b.Spec.MaxUnavailable, pods, true); err == nil {
		return most
	}
	if least, err := intstr.GetScaledValueFromIntOrPercent(b.Spec.MinAvailable, pods, true); err == nil {
		return max(0, pods-least)
	}
	return 0 // with neither field the controller expects no pod, and then allows no disruption
}
