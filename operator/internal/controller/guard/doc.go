// Package guard brings labeled and targeted StatefulSets, and workloads of other kinds, into the chain. It writes their stand-ins, labels
// their Pods and PVCs, and creates their StatefulPods. It recreates a failed Pod where the admission policy keeps the
// StatefulSet controller from that. Of a workload it changes only the annotation of mode Observe.
// It deletes only finished Pods, and a Pod that is not Ready after its delete was refused.
package guard
