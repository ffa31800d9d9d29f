// Package operation asks the ACM whether pods may be changed, and records the approvals as grants.
//
// One request is one application. The controller reads its LiStatefulSets, PodIndexes, Operations, StatefulPods and
// Pods. It creates and deletes StatefulPods, and writes their spec and Operation.status. It also writes its part of the sets' status.
// It never changes a PVC. On an application's Pod it writes two annotations: the needs, and the echo of sendEcho.
// Beyond the API objects it knows only this leadership term's approvals, which may be lost at any moment.
package operation
