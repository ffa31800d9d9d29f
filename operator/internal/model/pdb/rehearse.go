package pdb

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
)

// The functions of this file serve a caller that plays a drain step by step, and asks RefusesNow and Judge at each step.

// Counted returns the PDB with the status that Kubernetes would write for the cluster's pods.
func (c Cluster) Counted(b *policyv1.PodDisruptionBudget) *policyv1.PodDisruptionBudget {
	if cannotCount(b) || (c.StaysDown == nil && hasStatus(b)) {
		return b
	}
	return withCount(b, c.countOf(b))
}

// AfterLosing returns the PDB with the status that it has once that many of its healthy pods are down. A negative number adds healthy pods.
func AfterLosing(b *policyv1.PodDisruptionBudget, pods int32) *policyv1.PodDisruptionBudget {
	if pods == 0 || cannotCount(b) {
		return b
	}
	return withCount(b, count{expected: b.Status.ExpectedPods, needed: b.Status.DesiredHealthy, healthy: b.Status.CurrentHealthy - pods})
}

func cannotCount(b *policyv1.PodDisruptionBudget) bool { return syncFailure(b) != "" || countsNoPod(b) }

func withCount(b *policyv1.PodDisruptionBudget, n count) *policyv1.PodDisruptionBudget {
	counted := *b
	counted.Status = policyv1.PodDisruptionBudgetStatus{
		ObservedGeneration: b.Generation, ExpectedPods: n.expected, DesiredHealthy: n.needed, CurrentHealthy: n.healthy, DisruptionsAllowed: max(0, n.allowed()),
	}
	return &counted
}

// ReplicasOf returns the other instances of a primary's cluster. It returns nil unless MovesOnCordon is true for the pod.
func (c Cluster) ReplicasOf(primary *corev1.Pod) []*corev1.Pod {
	operator := moverOf(primary)
	if operator == nil {
		return nil
	}
	return c.replicasOf(primary, operator)
}

// PicksOneCandidate reports whether the pod is a primary, and its operator tries only one of the Ready replicas as its successor.
func PicksOneCandidate(pod *corev1.Pod) bool {
	operator := moverOf(pod)
	return operator != nil && operator.OnCordon.ActsOnce
}

// AfterEarlierCordon corrects the verdict OpensAfterCordon for a primary whose node may have been cordoned long before the drain.
func AfterEarlierCordon(primary *corev1.Pod, v Verdict) Verdict {
	if !PicksOneCandidate(primary) {
		return v
	}
	why := "it keeps the primary, and " + moverOf(primary).Name + " moves that only at the moment when its node is cordoned"
	return v.with(Unknown, why, "If the node is cordoned already, uncordon it before the drain.")
}

// HowToRelax returns the advice for a PDB that allows some evictions, and has to allow more.
func HowToRelax(b *policyv1.PodDisruptionBudget) string {
	v := newVerdict(b)
	operator := v.Owner.Operator
	if operator != nil && v.Owner.restores() && !operator.Off.RemovesPDB && !operator.Off.OfOperator { // that setting lets only one pod go
		return "Let the PDB allow more pods for the upgrade, by a change of " + v.Owner.String() + "."
	}
	return v.fixOr("Relax the PDB for the upgrade.")
}

// DatabaseOf returns the resource for which an operator runs the pod. It returns the zero value for any other pod.
func DatabaseOf(pod *corev1.Pod) Owner {
	if owner, found := referencedOwner(pod.OwnerReferences); found {
		return owner
	}
	for _, o := range operators {
		if o.owns(pod.Labels) && pod.Labels[o.ClusterLabel] != "" {
			return Owner{Kind: o.Kind, Name: pod.Labels[o.ClusterLabel], Operator: o}
		}
	}
	return Owner{}
}

// UnknownOperatorOf returns the PDB's owner if that has an operator that is not in the table. Such an operator may change or replace its
// PDBs during a drain, as Rook does once an OSD is down (pkg/operator/ceph/disruption/clusterdisruption).
func UnknownOperatorOf(b *policyv1.PodDisruptionBudget) (Owner, bool) {
	owner := ownerOf(b)
	isUnknown := owner.Kind != "" && owner.Operator == nil && !slices.Contains(passiveGroups, groupOf(&b.OwnerReferences[0]))
	return owner, isUnknown
}
