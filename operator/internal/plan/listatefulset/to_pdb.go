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
	"assent.dev/assent/operator/internal/model/pdb"
	"assent.dev/assent/operator/internal/model/setstate"
	"assent.dev/assent/operator/internal/model/workload"
)

// pdbMaxUnavailable returns how many pods the PDB lets be down, also while a whole zone is away. A PDB knows no zones, and a stopped operator
// cannot narrow it. It may then have to decide alone, whatever eviction.unanswered says now: that can be changed, or Assent suspended.
// It returns 0 while a drain would only wait, so that autoscalers pick another node. An approved step passes the set's own PDB.
func pdbMaxUnavailable(set *v1alpha1.LiStatefulSet) int32 {
	if set.Status.DrainsWaitFor != "" {
		return 0
	}
	return 1
}

// pdbChanges are the writes to the set's PodDisruptionBudget, and the condition EvictionGuarded.
type pdbChanges struct {
	// apply is nil if the PDB is up to date or not wanted.
	apply           *policyv1.PodDisruptionBudget
	remove          []policyv1.PodDisruptionBudget
	evictionGuarded metav1.Condition
}

// PDBName returns the name of the set's PodDisruptionBudget.
func PDBName(set *v1alpha1.LiStatefulSet) string { return set.Name + "-eviction-guard" }

// planPDB plans the set's PodDisruptionBudget. Node autoscalers plan with it, and it decides evictions that neither the webhook
// answers nor an admission policy refuses. PDBs of others are never changed; the condition reports one that selects the set's pods.
func planPDB(in Input) pdbChanges {
	want := newPDB(in.Set, minAvailable(in))
	adaptPDBForStandIn(in, want)
	var mine *policyv1.PodDisruptionBudget
	var others []string
	for i := range in.PDBs {
		b := &in.PDBs[i]
		switch {
		case b.Name == want.Name && isOwnPDB(in.Set, b), metav1.IsControlledBy(b, in.Set):
			mine = b
		case selectsPodsOfSet(in, b):
			others = append(others, b.Name)
		}
	}
	slices.Sort(others)
	hasPodsInIdleBlocks := int(in.StatefulPodCount()) != len(in.StatefulPods)
	hasNoPods := len(in.Pods) == 0 && !hasPodsInIdleBlocks
	tooEarlyToCreate := mine == nil && hasNoPods
	if !workload.Of(in.Set).Creates() && (len(others) > 0 || tooEarlyToCreate) {
		return deferToWorkloadPDB(mine, others)
	}
	nameTaken := slices.ContainsFunc(in.PDBs, func(b policyv1.PodDisruptionBudget) bool {
		return b.Name == want.Name && !isOwnPDB(in.Set, &b)
	})
	out := pdbChanges{}
	off := pdbMode(in.Set) == v1alpha1.PDBNone
	upToDate := mine != nil && pdbIsAsWanted(mine, want)
	switch {
	case off && mine != nil && mine.DeletionTimestamp.IsZero():
		out.remove = append(out.remove, *mine)
	case !off && !nameTaken && !upToDate:
		out.apply = want
	}
	out.evictionGuarded = evictionGuardedCondition(want.Name, pdbMode(in.Set), nameTaken, others)
	if out.evictionGuarded.Reason == setstate.ReasonGuarded && in.Set.Status.DrainsWaitFor != "" {
		out.evictionGuarded.Message = fmt.Sprintf("PodDisruptionBudget %s keeps autoscalers away, since a drain would wait with %s", want.Name, in.Set.Status.DrainsWaitFor)
		return out
	}
	const refuses = ", so config/guards refuses such evictions before any PodDisruptionBudget is asked"
	switch cmp.Or(ptr.Deref(in.Set.Spec.Eviction, v1alpha1.Eviction{}).Unanswered, in.UnansweredDefault) {
	case v1alpha1.UnansweredRefuse:
		out.evictionGuarded.Message += ". spec.eviction.unanswered is Refuse" + refuses
	case "":
		out.evictionGuarded.Message += ". Unless the installation has another default, spec.eviction.unanswered is Refuse" + refuses
	}
	return out
}

// selectsPodsOfSet reports whether the PDB selects one of the set's Pods, including those of idle blocks.
func selectsPodsOfSet(in Input, b *policyv1.PodDisruptionBudget) bool {
	if pdb.Selects(b, in.Pods...) {
		return true
	}
	return slices.ContainsFunc(in.IdleBlocks, func(block *Block) bool { return slices.Contains(block.selectedBy, b.Name) })
}

// evictionGuardedCondition returns the condition EvictionGuarded. nameTaken is true if another object has the name of the set's PDB,
// and others are the other PDBs that select the set's pods.
func evictionGuardedCondition(name string, mode v1alpha1.PDBMode, nameTaken bool, others []string) metav1.Condition {
	whileUnanswered := "while the eviction webhook is down and spec.eviction.unanswered is PDB"
	off := mode == v1alpha1.PDBNone
	switch {
	case nameTaken && !off:
		return newCondition(v1alpha1.ConditionEvictionGuarded, metav1.ConditionFalse, setstate.ReasonPDBTaken, fmt.Sprintf(
			"PodDisruptionBudget %s exists and is not this set's, so the set has no PDB to refuse evictions %s; rename or delete it", name, whileUnanswered))
	case len(others) > 0 && off:
		return newCondition(v1alpha1.ConditionEvictionGuarded, metav1.ConditionFalse, setstate.ReasonOptedOut, fmt.Sprintf(
			"spec.eviction.pdb is None: %s, PodDisruptionBudget %s decides alone", whileUnanswered, strings.Join(others, ", ")))
	case len(others) > 0:
		return newCondition(v1alpha1.ConditionEvictionGuarded, metav1.ConditionFalse, setstate.ReasonSecondPDB, fmt.Sprintf(
			"PodDisruptionBudget %s selects pods of this set too; Kubernetes fails every eviction of a pod with two PDBs %s. Delete it, or write spec.eviction.pdb: None",
			strings.Join(others, ", "), whileUnanswered))
	case off:
		return newCondition(v1alpha1.ConditionEvictionGuarded, metav1.ConditionFalse, setstate.ReasonOptedOut, "spec.eviction.pdb is None: "+whileUnanswered+", every eviction succeeds")
	case mode == v1alpha1.PDBManaged:
		return newCondition(v1alpha1.ConditionEvictionGuarded, metav1.ConditionTrue, setstate.ReasonGuarded, "PodDisruptionBudget "+name+" allows one eviction at a time "+whileUnanswered)
	}
	return newCondition(v1alpha1.ConditionEvictionGuarded, metav1.ConditionTrue, setstate.ReasonGuarded, "PodDisruptionBudget "+name+" refuses evictions "+whileUnanswered)
}

func pdbMode(set *v1alpha1.LiStatefulSet) v1alpha1.PDBMode {
	if e := set.Spec.Eviction; e != nil && e.PDB != "" {
		return e.PDB
	}
	return v1alpha1.PDBManaged
}

// minAvailable returns the PDB's minAvailable: all pods but one, because node autoscalers request no eviction where a PDB allows none.
// It counts pods that are still to be removed, and the replacement in a swap; otherwise each would allow one more eviction.
// For DenyAll it returns more pods than there can be.
func minAvailable(in Input) int32 {
	if pdbMode(in.Set) == v1alpha1.PDBDenyAll {
		return math.MaxInt32
	}
	return max(0, max(workload.Replicas(in.Set), in.StatefulPodCount())-pdbMaxUnavailable(in.Set))
}

// newPDB returns the set's PDB with minAvailable. A maxUnavailable would need further writes: see Scale.
func newPDB(set *v1alpha1.LiStatefulSet, available int32) *policyv1.PodDisruptionBudget {
	// A Pod that another controller creates while the operator is down lacks our label.
	selector := cmp.Or(workload.FactsOf(set).Selector, &metav1.LabelSelector{MatchLabels: map[string]string{v1alpha1.LabelSet: set.Name}})
	return &policyv1.PodDisruptionBudget{ObjectMeta: ownMeta(set, PDBName(set)), Spec: policyv1.PodDisruptionBudgetSpec{
		MinAvailable: new(intstr.FromInt32(available)),
		Selector:     selector,
	}}
}

// adaptPDBForStandIn prepares a stand-in's PDB for a suspension or an uninstall. It leaves the PDB of any other set as it is.
//   - The installation becomes the owner, if it is known.
//   - The label lets people delete all such PDBs at once.
//   - A StatefulSet's Managed PDB gets a maxUnavailable, which follows the replicas without the operator. After a scale-in, an outdated
//     minAvailable would block every drain. While pods are still to leave, the PDB keeps minAvailable, because only that counts them.
func adaptPDBForStandIn(in Input, b *policyv1.PodDisruptionBudget) {
	if workload.Of(in.Set).Creates() {
		return
	}
	if in.Installation.UID != "" {
		b.OwnerReferences = []metav1.OwnerReference{in.Installation.OwnerReference()}
	}
	facts := workload.FactsOf(in.Set)
	b.Labels[v1alpha1.LabelGuard] = string(facts.GuardLabel)
	ofStatefulSet := facts.Selector != nil
	if ofStatefulSet && pdbMode(in.Set) == v1alpha1.PDBManaged && in.StatefulPodCount() <= workload.Replicas(in.Set) {
		b.Spec.MinAvailable = nil
		b.Spec.MaxUnavailable = new(intstr.FromInt32(pdbMaxUnavailable(in.Set)))
	}
}

// isOwnPDB reports whether the PDB belongs to the set, also if the installation is its owner.
func isOwnPDB(set *v1alpha1.LiStatefulSet, pdb *policyv1.PodDisruptionBudget) bool {
	return belongsToSet(set, pdb) || (workload.OwnedByInstallation(pdb) && workload.SetOfPDB(pdb) == set.Name)
}

func pdbIsAsWanted(have, want *policyv1.PodDisruptionBudget) bool {
	isWantedOwner := func(owner metav1.OwnerReference) bool { return owner.UID == want.OwnerReferences[0].UID }
	if !slices.ContainsFunc(have.OwnerReferences, isWantedOwner) {
		return false
	}
	return hasLabels(have.Labels, want.Labels) && reflect.DeepEqual(have.Spec.MinAvailable, want.Spec.MinAvailable) &&
		reflect.DeepEqual(have.Spec.MaxUnavailable, want.Spec.MaxUnavailable) && equality.Semantic.DeepEqual(have.Spec.Selector, want.Spec.Selector)
}
