// Package guard brings labeled and targeted StatefulSets, and workloads of other kinds, into the chain. It writes their stand-ins, labels
// their Pods and claims, and creates their StatefulPods. It makes a failed Pod again where the guard keeps the
// StatefulSet controller from that. Of a workload it changes only the annotation of mode Observe. It deletes no Pod that runs.
package guard
