package v1alpha1

// Labels that the operator sets on what it creates.
const (
	// LabelApplication: the name of the application. Set it yourself on guarded StatefulSets that form one application.
	LabelApplication = "assent.dev/application"
	// LabelSet: the name of the set.
	LabelSet = "assent.dev/set"
	// LabelBlock: the number of the block of 256 indices.
	LabelBlock = "assent.dev/block"
	// LabelIndex: the pod's index.
	LabelIndex = "assent.dev/index"
	// LabelIncarnation: the pod's replacement number. It is 0 for the first pod of an index.
	LabelIncarnation = "assent.dev/incarnation"
	// LabelRevision: the Revision that a Pod was created from.
	LabelRevision = "assent.dev/revision"
	// LabelRestart: the restart id that a Pod was created for. It is absent before the first restart.
	LabelRestart = "assent.dev/restart"
	// LabelOperationType: the type of an Operation.
	LabelOperationType = "assent.dev/operation-type"
)

// Annotations that users set.
const (
	// AnnotationBreakGlass on a set: an override as JSON, with the fields of status.override except by. `kubectl assent override` writes
	// it.
	AnnotationBreakGlass = "assent.dev/break-glass"
	// AnnotationBreakGlassBy on a set: the user who wrote the override. The webhook adds it. While the webhook is down, write your own
	// name.
	AnnotationBreakGlassBy = "assent.dev/break-glass-by"
	// AnnotationConfirmReplicas on a set or guarded StatefulSet: confirms one large scale-in. `2@7` allows 2 replicas from generation 7,
	// so it is void after any edit of the spec. The refusal shows the value to write.
	AnnotationConfirmReplicas = "assent.dev/confirm-replicas"
	// AnnotationConfirmDeletion on a CRD or Pod: `true` allows deleting one of Assent's CRDs with all its objects, or a Pod of a
	// targeted StatefulSet without an approval.
	AnnotationConfirmDeletion = "assent.dev/confirm-deletion"
	// AnnotationRebuildPrefix on a stand-in: with a pod's name, the request to rebuild that pod, as JSON. With `free`, the request
	// to free kept PVs. `kubectl assent rebuild` writes it.
	AnnotationRebuildPrefix = "rebuild.assent.dev/"
	// AnnotationMaintenance on a Node: requests a `temporary` or `permanent` maintenance. A taint with this key and value does too.
	AnnotationMaintenance = "assent.dev/maintenance"
	// AnnotationMaintenanceID on a Node: your own name for the request. The answer repeats it. A new one on a `permanent` mark gives up the disks that no policy judges.
	AnnotationMaintenanceID = "assent.dev/maintenance-id"
	// AnnotationOutlivesNode on a StorageClass or PV: `true` says that the storage keeps the data when any one node goes for good.
	AnnotationOutlivesNode = "assent.dev/outlives-node"
	// AnnotationMaintenanceDeadline on a Node: when the maintenance will happen anyway (RFC 3339).
	AnnotationMaintenanceDeadline = "assent.dev/maintenance-deadline"
)

// Annotations that the operator sets.
const (
	// AnnotationParameterPrefix on a Pod: the prefix of each parameter of the approval under which the Pod starts.
	AnnotationParameterPrefix = "assent.dev/"
	// AnnotationNeeds on a Pod: what would make a deferred step safe, as JSON. Agents act on it.
	AnnotationNeeds = "assent.dev/needs"
	// AnnotationInPlace on a Pod: the containers before the last in-place update, as JSON.
	AnnotationInPlace = "assent.dev/in-place"
	// AnnotationEvictionWish on a StatefulPod: an eviction that was requested, as JSON.
	AnnotationEvictionWish = "assent.dev/eviction-wish"
	// AnnotationAnswered on an Eviction: as a label, it says that the webhook has let the eviction pass, with the value reviewed, or that the operator
	// evicts, with the value granted. Nobody else may write these. On a Policy: the webhook has seen the last edit that added targets.
	AnnotationAnswered = "assent.dev/answered"
	// AnnotationMaintenanceStatus on a Node: the answer to a maintenance request, as JSON.
	AnnotationMaintenanceStatus = "assent.dev/maintenance-status"
	// AnnotationLocalDisks on a Node: under an autoscaler, its guarded local disks, and why the autoscaler must not remove it, as JSON.
	AnnotationLocalDisks = "assent.dev/local-disks"
	// AnnotationTurn on a Node: while it is being emptied, its place among such nodes, its deadline and who holds it, as JSON.
	AnnotationTurn = "assent.dev/turn"
	// AnnotationMaintain on a Node: how far `kubectl assent maintain` has come with it, from pending on, as JSON. On a Lease: the state of that upgrade.
	AnnotationMaintain = "assent.dev/maintain"
	// AnnotationFreed on a Node: who freed it last with `kubectl assent override`, when and why.
	AnnotationFreed = "assent.dev/freed"
	// GateInService on a Pod: the readiness gate for spec.trafficDrain. It is a Pod condition, not an annotation.
	GateInService = "assent.dev/in-service"
	// AnnotationAbandoned on a Pod: changes the resourceVersion, so that a late delete fails its precondition. After a
	// suspension has begun, the change also makes the StatefulSet controller retry at once.
	AnnotationAbandoned = "assent.dev/abandoned"
	// AnnotationEcho on a Pod: a probe in a large application. Once the operator's watch shows it, the watch is known to be current.
	AnnotationEcho = "assent.dev/echo"
	// AnnotationReplicas on a Pod: makes Kubernetes read spec.replicas of the StatefulPod again.
	AnnotationReplicas = "assent.dev/replicas"
	// AnnotationFromTemplate on a PVC: the labels and annotations that came from an edited template, as JSON.
	AnnotationFromTemplate = "assent.dev/from-template"
	// AnnotationFilling on a PVC: its pod replaces another, and has never been available. The data is still in the old PVCs.
	AnnotationFilling = "assent.dev/filling"
	// AnnotationCopies on a StatefulPod, its PVCs and its kept PVs: which other volumes have the member's data, as the ACM has proven it. The operator writes it.
	AnnotationCopies = "assent.dev/copies"
	// AnnotationSurge on a PVC: its instance has got a second one for a drain. The label of the same name has the set. On a stand-in: why that instance stays. The operator writes it.
	AnnotationSurge = "assent.dev/surge"
	// AnnotationRetainedFor on a PV: the id of the rebuild that has set its reclaim policy to Retain.
	AnnotationRetainedFor = "assent.dev/retained-for"
	// AnnotationRetainedFrom on a PV: the UID of the PVC that it had then. A PV that gets another PVC is no longer kept by Assent.
	AnnotationRetainedFrom = "assent.dev/retained-from"
	// AnnotationReclaimPolicy on a PV: its reclaim policy before the rebuild.
	AnnotationReclaimPolicy = "assent.dev/reclaim-policy"
	// AnnotationRetainedUntil on a PV: when it gets that reclaim policy back (RFC 3339). Without a valid time, it keeps Retain.
	AnnotationRetainedUntil = "assent.dev/retained-until"
	// AnnotationOldVolume on a PVC: a canceled rebuild has bound it to this PV, which has the class or size of an earlier template.
	AnnotationOldVolume = "assent.dev/old-volume"
)
