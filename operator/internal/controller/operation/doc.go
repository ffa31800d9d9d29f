// Package operation asks the ACM whether pods may be changed, and records the approvals as grants.
//
// One request is one application. The controller reads its LiStatefulSets, PodIndexes, Operations, StatefulPods and
// Pods. It creates and deletes StatefulPods, and writes their spec and Operation.status. It never touches a PVC. On
// an application's Pod it writes one annotation: the preconditions. Beyond the API objects it knows only this
// leadership term's approvals, which may be lost at any moment.
package operation
