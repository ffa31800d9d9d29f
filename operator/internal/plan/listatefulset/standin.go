package listatefulset

import (
	"cmp"
	"slices"
	"strings"

	policyv1 "k8s.io/api/policy/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/indexrange"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// guardedLayout is what a stand-in's workload wants. If its indices cannot be read, every known one is wanted, so none is scaled in.
func guardedLayout(g *v1alpha1.Guards, s desired) layout {
	ranges, err := indexrange.Parse(g.Indices)
	if err != nil {
		return layout{guards: g, wanted: s.known(layout{})}
	}
	return layout{guards: g, wanted: indexrange.Indices(ranges)}
}

// guardedRevisions names the Revision as the workload does. A workload without a template gets no Revision object.
func guardedRevisions(in Input) revisions {
	name := in.Set.Spec.Guards.Revision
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

// guardedIndex is what is wanted of a guarded pod. Without a revision, the pod may stay as it is. A delete that its controller
// was refused becomes a restart.
func guardedIndex(i int32, s desired, g *v1alpha1.Guards) v1alpha1.StagedIndex {
	e := v1alpha1.StagedIndex{Index: i, Presence: v1alpha1.Present}
	pod, block := s.statefulPods[i], s.blocks[i/v1alpha1.BlockSize]
	if pod == nil {
		if i >= g.Partition && !g.OnDelete { // so that pods that are found together share one Operation
			e.Revision = g.Revision
		}
		return e
	}
	e.Restart = statefulpod.WantedRestart(pod)
	restarts := e.Restart != pod.Spec.Restart || e.Restart != "" && statefulpod.Open(pod)
	leaves := block != nil && slices.ContainsFunc(block.Spec.Maintenance, func(m v1alpha1.MaintenanceWish) bool { return m.Index == i })
	switch {
	// What is left of an earlier rollout may be broken. The controller would delete it too, and make it at the current revision.
	case restarts, g.Updates(pod) && (leaves || g.TopDown && !available(pod)):
		e.Revision = cmp.Or(g.RevisionOf(i), pod.Spec.Revision)
	case i >= g.Partition && !g.OnDelete, !g.Updates(pod) && (i >= g.Partition || statefulpod.Open(pod)):
		e.Revision = g.RevisionOf(i)
	}
	return e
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
