// Package listatefulset reconciles LiStatefulSets. It creates Revisions and writes the desired state into PodIndexes.
// It also keeps the Services, the PodDisruptionBudget, the owners of PVCs and the set's status.
//
// It reads: LiStatefulSets, Revisions, PodIndexes, Operations, StatefulPods, Pods, Services, PVCs, PodDisruptionBudgets.
// It writes: Revisions, PodIndex.spec (not spec.maintenance), the set's own Services and PodDisruptionBudget, the owners of
// PVCs, LiStatefulSet.status. It adopts matching objects without an owner, as after a restore from a backup, StatefulPods included.
// It also writes later metadata of PVCs, and the number of replicas to StatefulPods and to an annotation of one Pod.
// It may not: touch Operations, nor anything else of a Pod, a StatefulPod or a PVC, nor another owner's objects, nor call an ACM.
//
// Every change is planned again on live reads first. Caches only decide that there is nothing to do.
package listatefulset
