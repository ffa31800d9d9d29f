// Package podindex reconciles PodIndexes. It reserves the indices that differ from their desired state, and creates one
// Operation for each reservation. It removes both after they have ended. No other controller creates Operations.
//
// It reads: PodIndexes, Operations, StatefulPods, LiStatefulSets, PVCs.
// It writes: PodIndex.status, Operation.spec (once, at creation); it removes complete Operations after a while.
// It may not: touch Pods, PVCs, StatefulPods or the status of Operations, nor call an ACM.
//
// A reservation is written before its Operation is created, under an optimistic lock and on live reads: PodIndexes first,
// then Operations, then StatefulPods, so that an Operation seen as ended always comes with the StatefulPods it left.
package podindex
