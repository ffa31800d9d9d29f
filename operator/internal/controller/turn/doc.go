// Package turn keeps the order of the nodes that are being emptied, and counts who holds them.
//
// It reads: Nodes, sets, PodIndexes, Operations, StatefulPods, Pods.
// It writes: the annotation assent.dev/turn on Nodes.
// It may not: touch anything else, nor ask an ACM.
//
// It has one key, since the order is one for the whole cluster. It plans on the caches: a stale turn costs time, and never a pod.
package turn
