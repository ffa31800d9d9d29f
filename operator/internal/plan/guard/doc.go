// Package guard plans how a workload that creates its own pods, such as a StatefulSet, becomes guarded and unguarded. The
// workload gets a stand-in: a LiStatefulSet that mirrors the workload's desired state. Each Pod gets labels and a StatefulPod. The other
// planners do the rest.
//
// Words of this package:
//
//   - A workload asks for the guard (Workload.Asks) if it has the label, or a Policy selects it. In the second case it is targeted.
//   - A group is a workload that consists of the pods that a Policy selects, whoever owns them.
//   - A hold (v1alpha1.Hold) is the way in which the admission policies of config/guards recognize the workload's pods.
//   - A deletion request is the record, on a StatefulPod, that a delete of its Pod was refused.
//   - A veto is a reason why drains wait whatever the policy says, such as a busy owner. A sign is a value in an owner's status that causes one.
package guard
