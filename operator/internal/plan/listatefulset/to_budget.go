package listatefulset

import (
	"cmp"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"

	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/workload"
)

// budgets is what is to become of the set's PodDisruptionBudget.
type budgets struct {
	// apply is nil when it is as wanted or not wanted.
	apply  *policyv1.PodDisruptionBudget
	remove []policyv1.PodDisruptionBudget
	guard  metav1.Condition
}

// BudgetName names the set's PodDisruptionBudget.
func BudgetName(set *v1alpha1.LiStatefulSet) string { return set.Name + "-eviction-guard" }

// toBudgets wants a PodDisruptionBudget for node autoscalers, which plan with it, and for evictions that nobody answers and
// nothing refuses. Those of others are never touched; one that selects our pods is told of.
func toBudgets(in Input) budgets {
	want := budget(in.Set, minAvailable(in))
	outlastOperator(in, want)
	var mine *policyv1.PodDisruptionBudget
	var others []string
	for i := range in.Budgets {
		b := &in.Budgets[i]
		switch {
		case b.Name == want.Name && isOwnPDB(in.Set, b), metav1.IsControlledBy(b, in.Set):
			mine = b
		case workload.Selects(b, in.Pods...), slices.ContainsFunc(in.Resting, func(r *Block) bool { return slices.Contains(r.selectedBy, b.Name) }):
			others = append(others, b.Name)
		}
	}
	slices.Sort(others)
	if !workload.Of(in.Set).Creates() && (len(others) > 0 || mine == nil && len(in.Pods) == 0 && int(in.Size()) == len(in.StatefulPods)) {
		return budgetOfWorkload(mine, others)
	}
	taken := slices.ContainsFunc(in.Budgets, func(b policyv1.PodDisruptionBudget) bool {
		return b.Name == want.Name && !isOwnPDB(in.Set, &b)
	})
	out := budgets{}
	off := budgetMode(in.Set) == v1alpha1.PDBNone
	switch {
	case off && mine != nil && mine.DeletionTimestamp.IsZero():
		out.remove = append(out.remove, *mine)
	case !off && !taken && (mine == nil || !budgetIsAsWanted(mine, want)):
		out.apply = want
	}
	out.guard = guarded(want.Name, budgetMode(in.Set), taken, others)
	const refuses = ", so config/guards refuses such evictions before any PodDisruptionBudget is asked"
	switch ptr.Deref(in.Set.Spec.Eviction, v1alpha1.Eviction{}).Unanswered {
	case v1alpha1.UnansweredRefuse:
		out.guard.Message += ". spec.eviction.unanswered is Refuse" + refuses
	case "":
		out.guard.Message += ". Unless the installation has another default, spec.eviction.unanswered is Refuse" + refuses
	}
	return out
}

func guarded(name string, mode v1alpha1.PDBMode, taken bool, others []string) metav1.Condition {
	rest, off := "while the eviction webhook is away and spec.eviction.unanswered is PDB", mode == v1alpha1.PDBNone
	switch {
	case taken:
		return condition(v1alpha1.ConditionEvictionGuarded, false, reasonBudgetTaken, fmt.Sprintf(
			"PodDisruptionBudget %s exists and is not this set's, so nothing of ours refuses evictions %s; rename or delete it", name, rest))
	case len(others) > 0 && off:
		return condition(v1alpha1.ConditionEvictionGuarded, false, reasonOptedOut, fmt.Sprintf(
			"spec.eviction.pdb is None: %s, PodDisruptionBudget %s decides alone", rest, strings.Join(others, ", ")))
	case len(others) > 0:
		return condition(v1alpha1.ConditionEvictionGuarded, false, reasonSecondBudget, fmt.Sprintf(
			"PodDisruptionBudget %s selects pods of this set too; of a pod with two, Kubernetes fails every eviction with an error %s. Delete it, or write spec.eviction.pdb: None",
			strings.Join(others, ", "), rest))
	case off:
		return condition(v1alpha1.ConditionEvictionGuarded, false, reasonOptedOut, "spec.eviction.pdb is None: "+rest+", every eviction succeeds")
	case mode == v1alpha1.PDBManaged:
		return condition(v1alpha1.ConditionEvictionGuarded, true, reasonGuarded, "PodDisruptionBudget "+name+" allows one eviction at a time "+rest)
	}
	return condition(v1alpha1.ConditionEvictionGuarded, true, reasonGuarded, "PodDisruptionBudget "+name+" refuses evictions "+rest)
}

func budgetMode(set *v1alpha1.LiStatefulSet) v1alpha1.PDBMode {
	if e := set.Spec.Eviction; e != nil && e.PDB != "" {
		return e.PDB
	}
	return v1alpha1.PDBManaged
}

// minAvailable is all pods but one, so that node autoscalers ask: they evict nothing where a budget allows nothing. Pods
// that are still to leave count, and so does the replacement in a swap; else each would allow one eviction more.
// DenyAll asks for more pods than there can be.
func minAvailable(in Input) int32 {
	if budgetMode(in.Set) == v1alpha1.PDBDenyAll {
		return math.MaxInt32
	}
	return max(Replicas(in.Set), in.Size(), 1) - 1
}

// budget uses minAvailable. A maxUnavailable would need further writes: see Scale.
func budget(set *v1alpha1.LiStatefulSet, available int32) *policyv1.PodDisruptionBudget {
	// A Pod that another controller makes while the operator is away lacks our label.
	selector := cmp.Or(workload.FactsOf(set).Selector, &metav1.LabelSelector{MatchLabels: map[string]string{v1alpha1.LabelSet: set.Name}})
	return &policyv1.PodDisruptionBudget{ObjectMeta: ownMeta(set, BudgetName(set)), Spec: policyv1.PodDisruptionBudgetSpec{
		MinAvailable: new(intstr.FromInt32(available)),
		Selector:     selector,
	}}
}

// outlastOperator prepares a stand-in's PDB for a suspension or an uninstall. The label lets people delete all such PDBs at once.
// An operator for one namespace does not know the installation. Its PDB stays, and must follow the StatefulSet's replicas by itself:
// after a scale-in, its minAvailable would block every drain. While pods are still to leave, only minAvailable counts them.
func outlastOperator(in Input, b *policyv1.PodDisruptionBudget) {
	if workload.Of(in.Set).Creates() {
		return
	}
	if in.Installation.UID != "" {
		b.OwnerReferences = []metav1.OwnerReference{in.Installation.OwnerReference()}
	}
	facts := workload.FactsOf(in.Set)
	b.Labels[v1alpha1.LabelGuard] = string(facts.Hold)
	ofStatefulSet := facts.Selector != nil
	if ofStatefulSet && budgetMode(in.Set) == v1alpha1.PDBManaged && in.Size() <= Replicas(in.Set) {
		b.Spec.MinAvailable, b.Spec.MaxUnavailable = nil, new(intstr.FromInt32(1))
	}
}

func isOwnPDB(set *v1alpha1.LiStatefulSet, pdb *policyv1.PodDisruptionBudget) bool {
	return ours(set, pdb) || (workload.OwnedByInstallation(pdb) && workload.SetOfPDB(pdb) == set.Name)
}

func budgetIsAsWanted(have, want *policyv1.PodDisruptionBudget) bool {
	isWantedOwner := func(owner metav1.OwnerReference) bool { return owner.UID == want.OwnerReferences[0].UID }
	if !slices.ContainsFunc(have.OwnerReferences, isWantedOwner) {
		return false
	}
	return carries(have.Labels, want.Labels) && reflect.DeepEqual(have.Spec.MinAvailable, want.Spec.MinAvailable) &&
		reflect.DeepEqual(have.Spec.MaxUnavailable, want.Spec.MaxUnavailable) && equality.Semantic.DeepEqual(have.Spec.Selector, want.Spec.Selector)
}
