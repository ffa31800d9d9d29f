package listatefulset

import (
	"slices"
	"strings"

	policyv1 "k8s.io/api/policy/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// namedRevision names the Revision as the workload does. A workload without a template gets no Revision object.
func namedRevision(in Input, name string) revisions {
	r := revisions{baseline: revision{update: name, equal: map[string]bool{name: true}}}
	if slices.ContainsFunc(in.Revisions, func(r v1alpha1.Revision) bool { return r.Name == name }) {
		return r
	}
	if t, err := ReadTemplate(in.Set.Spec.Template.Raw); err == nil {
		r.create = []v1alpha1.Revision{*NewRevision(in.Set, t.Canonical, 0)}
		r.create[0].Name = name
	}
	return r
}

// budgetOfWorkload leaves guarded pods to the budget that they have: Kubernetes evicts no pod that has two. Without pods nobody
// can tell yet whether they have one.
func budgetOfWorkload(mine *policyv1.PodDisruptionBudget, others []string) budgets {
	out := budgets{guard: condition(v1alpha1.ConditionEvictionGuarded, true, reasonGuarded, "there is no pod to evict")}
	if len(others) > 0 {
		out.guard.Message = "PodDisruptionBudget " + strings.Join(others, ", ") + " must agree with the policy"
	}
	if mine != nil && mine.DeletionTimestamp.IsZero() {
		out.remove = append(out.remove, *mine)
	}
	return out
}

// countObserved counts by the Pods, which have no StatefulPods under mode Observe.
func (v *view) countObserved() {
	v.exist, v.avail, v.updated = int32(len(v.in.Pods)), 0, 0
	for i := range v.in.Pods {
		pod := &v.in.Pods[i]
		if index, ok := v1alpha1.IndexOf(pod.Labels); !ok || !v.facts.layout.wants(index) || !statefulpod.Ready(pod) {
			continue
		}
		if v.avail++; pod.Labels[v1alpha1.LabelRevision] == v.facts.revisions.baseline.update {
			v.updated++
		}
	}
}

// indicesOfPods are those that have a Pod.
func indicesOfPods(in Input) map[int32]bool {
	seen := map[int32]bool{}
	for i := range in.Pods {
		if index, ok := v1alpha1.IndexOf(in.Pods[i].Labels); ok {
			seen[index] = true
		}
	}
	return seen
}
