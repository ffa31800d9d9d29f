package cause

// Codes of causes that lie in Kubernetes or in a member. They appear in status.cause, and in no Operation.
const (
	// CodeNodeUnreachable means that the pod's node is not Ready. The pod may still run there.
	CodeNodeUnreachable = "node.unreachable"
	// CodeNodeClosed means that the pod stays down until its cordoned or marked node is open again.
	CodeNodeClosed = "node.closed"
	// CodeUnschedulable means that the scheduler finds no node for the Pod.
	CodeUnschedulable = "pod.unschedulable"
	// CodeImage means that an image of the Pod cannot be pulled.
	CodeImage = "pod.image"
	// CodeCrashes means that a container of the Pod crashes or cannot be started.
	CodeCrashes = "pod.crashes"
	// CodeNotReady means that the Pod is not Ready, and Kubernetes reports no fault.
	CodeNotReady = "pod.not_ready"
	// CodeMissing means that the workload's controller has not created the Pod.
	CodeMissing = "pod.missing"
	// CodeFinalizer means that a finalizer keeps a deleted Pod past its grace period.
	CodeFinalizer = "pod.finalizer"
	// CodeTerminating means that the node has not confirmed the end of a Pod whose grace period is over.
	CodeTerminating = "pod.terminating"
	// CodeUnderWay means that an approved step is being carried out.
	CodeUnderWay = "pod.under_way"
	// CodePVCUnusable means that the Pod cannot be created, since a PVC is being deleted or belongs to another set.
	CodePVCUnusable = "pvc.unusable"
	// CodeMemberDown means that the Pod is Ready, but its member does not answer or reports itself unhealthy.
	CodeMemberDown = "member.down"
)
