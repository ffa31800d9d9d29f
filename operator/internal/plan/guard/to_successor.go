package guard

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

// awaitsRestore reports whether a targeted set's stand-in is back from a backup before its StatefulSet or its Policy. Velero restores
// custom resources before StatefulSets, and drops owner references. A stand-in that the operator has written always has an owner.
func awaitsRestore(in Input) bool {
	if !Targeted(in.Set) || IsGroup(in.Set) || Observes(in.Set) || len(in.Set.OwnerReferences) > 0 || in.Workload.Asks() {
		return false
	}
	p := in.Policies.findByName(in.Set.Spec.Guards.TargetedBy)
	if p == nil {
		return true
	}
	return in.Workload == nil && p.Spec.Targets != nil && !onlyObserves(p, true)
}

// awaitsSuccessor reports whether a targeted StatefulSet is deleted while pods of it run. Operators recreate a StatefulSet that way to
// change an immutable field. The pods' owners do not matter: a successor may have adopted them since the workload was read.
func awaitsSuccessor(in Input) bool {
	workloadExists := in.Workload != nil && in.Workload.GetDeletionTimestamp() == nil
	if workloadExists || !Targeted(in.Set) || IsGroup(in.Set) || Observes(in.Set) {
		return false
	}
	p := in.Policies.findByName(in.Set.Spec.Guards.TargetedBy)
	return p != nil && p.Spec.Targets != nil && !onlyObserves(p, true) &&
		slices.ContainsFunc(in.Pods, func(p corev1.Pod) bool { return p.DeletionTimestamp == nil })
}

// planUntilSuccessor keeps the stand-in of a deleted StatefulSet, so that its pods stay held.
func planUntilSuccessor(in Input) Plan {
	if !podsAreOrphaned(in) {
		return Plan{}
	}
	return planProblemOnly(in, fmt.Sprintf("the StatefulSet was deleted without its pods, which are held until it is created again; "+
		"to free them: kubectl delete lss %s -n %s", in.Set.Name, in.Set.Namespace))
}

// planStandInReplacement removes a stand-in that cannot follow its workload, so that the next plan creates another. In between, only their own
// label holds the Pods and PVCs of a targeted set. So all get it first, and the next stand-in must be ready to be created.
func planStandInReplacement(in Input, ended string) Plan {
	w := in.Workload
	if w.PolicyHold() != v1alpha1.HoldByTarget || in.Set.Spec.Guards.Hold != v1alpha1.HoldByTarget {
		return Plan{Remove: true, Ended: ended}
	}
	var p Plan
	labelMembers(in, toMembers(in), &p)
	switch {
	case !w.statusIsCurrent():
		return Plan{}
	case w.resolved.byStandIn:
		return planProblemOnly(in, w.resolved.problem)
	case in.PodsRefused != "":
		return planProblemOnly(in, in.PodsRefused)
	case len(p.Pods)+len(p.PVCs) > 0:
		return Plan{Pods: p.Pods, PVCs: p.PVCs, Again: podRetry}
	}
	return Plan{Remove: true, Ended: ended}
}

// planProblemOnly returns a plan that only shows a problem on the stand-in.
func planProblemOnly(in Input, problem string) Plan {
	p := Plan{Again: problemRetry}
	if in.Set.Spec.Guards.Problem != problem {
		p.StandIn = in.Set.DeepCopy()
		p.StandIn.Spec.Guards.Problem = problem
	}
	return p
}
