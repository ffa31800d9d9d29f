// Package guard brings labeled StatefulSets, and workloads of other kinds, into the chain. It writes their stand-ins, labels
// their Pods and claims, and creates their StatefulPods. It makes a failed Pod again where the guard keeps the
// StatefulSet controller from that. It never changes a workload, and deletes no Pod that runs.
package guard
