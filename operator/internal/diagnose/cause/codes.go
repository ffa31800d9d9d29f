package cause

import "assent.dev/assent/operator/internal/model/waitreason"

// CodeUnschedulable is the only code of a cause that an Operation has too.
const CodeUnschedulable = waitreason.CodeUnschedulable

// Codes of causes that lie in Kubernetes or in a member. They appear in status.cause.
const (
	// CodeNodeUnreachable: the pod's node is not Ready. The pod may still run there.
	CodeNodeUnreachable = "node.unreachable"
	// CodeNodeClosed: the pod stays down until its cordoned, tainted or marked node is open again.
	CodeNodeClosed = "node.closed"
	// CodeImage: an image of the Pod cannot be pulled.
	CodeImage = "pod.image"
	// CodeCrashes: a container of the Pod crashes or cannot be started.
	CodeCrashes = "pod.crashes"
	// CodeNotReady: the Pod is not Ready, and Kubernetes reports no fault.
	CodeNotReady = "pod.not_ready"
	// CodeMissing: the workload's controller has not created the Pod.
	CodeMissing = "pod.missing"
	// CodeFinalizer: a finalizer keeps a deleted Pod past its grace period.
	CodeFinalizer = "pod.finalizer"
	// CodeTerminating: the node has not confirmed the end of a Pod whose grace period is over.
	CodeTerminating = "pod.terminating"
	// CodeUnderWay: an approved step is being carried out.
	CodeUnderWay = "pod.under_way"
	// CodePVCUnusable: the Pod cannot be created, since a PVC is being deleted or belongs to another set.
	CodePVCUnusable = "pvc.unusable"
	// CodePVCLost: a guarded Pod is Pending, or a LiStatefulSet's is missing, since a PVC was on the local disk of a node that is gone.
	CodePVCLost = "pvc.lost"
	// CodeMemberDown: the Pod is Ready, but its member does not answer or reports itself unhealthy.
	CodeMemberDown = "member.down"
	// CodeMemberCondition: the member reports a condition, such as sealed or joining. The message says which.
	CodeMemberCondition = "member.condition"
)
