// Package guard plans how a workload that creates its own pods, such as a StatefulSet, becomes guarded and unguarded. The
// workload gets a stand-in: a LiStatefulSet that mirrors the workload's desired state. Each Pod gets labels and a StatefulPod. The other
// planners do the rest.
package guard
