package v1alpha1

// Labels and annotations that the operator sets on everything it makes.
const (
	// LabelApplication carries the application's name.
	LabelApplication = "assent.dev/application"
	// LabelSet carries the LiStatefulSet's name.
	LabelSet = "assent.dev/set"
	// LabelBlock carries the number of the block of indices.
	LabelBlock = "assent.dev/block"
	// LabelIndex carries the pod's index.
	LabelIndex = "assent.dev/index"
	// LabelIncarnation carries the pod's replacement number; 0 for an index's first pod.
	LabelIncarnation = "assent.dev/incarnation"
	// LabelRevision carries the name of the Revision a Pod was made from.
	LabelRevision = "assent.dev/revision"
	// LabelRestart carries the restart id a Pod was made for; absent while there was none.
	LabelRestart = "assent.dev/restart"
	// LabelOperationType carries an Operation's type.
	LabelOperationType = "assent.dev/operation-type"
	// LabelPlaceFor carries the application's name on a placeholder Pod of an earlier release. The operator deletes those.
	LabelPlaceFor = "assent.dev/place-for"

	// AnnotationParameterPrefix precedes approval parameters on a Pod.
	AnnotationParameterPrefix = "assent.dev/"
	// AnnotationNeeds lists, as JSON, what would make a deferred step safe.
	AnnotationNeeds = "assent.dev/needs"
	// AnnotationInPlace records, as JSON, what a Pod's containers were before its last update in place.
	AnnotationInPlace = "assent.dev/in-place"
	// AnnotationBreakGlass on a LiStatefulSet holds, as JSON, an Override without its by.
	AnnotationBreakGlass = "assent.dev/break-glass"
	// AnnotationBreakGlassBy names who wrote AnnotationBreakGlass; admission stamps it and lets nobody else write it.
	AnnotationBreakGlassBy = "assent.dev/break-glass-by"
	// AnnotationConfirmReplicas confirms one large scale-in: "2@7" is to two replicas, from generation 7 of the set. It is
	// void for any other number and after any edit of the spec.
	AnnotationConfirmReplicas = "assent.dev/confirm-replicas"
	// AnnotationConfirmDeletion on one of our CustomResourceDefinitions, "true", lets it be deleted with all that is of it.
	// On a Pod of a targeted StatefulSet, it lets that be deleted without an approval.
	AnnotationConfirmDeletion = "assent.dev/confirm-deletion"
	// AnnotationEvictionWish on a StatefulPod records, as JSON, an eviction that was asked for.
	AnnotationEvictionWish = "assent.dev/eviction-wish"
	// AnnotationAnswered on an Eviction says that the webhook has let it pass.
	AnnotationAnswered = "assent.dev/answered"
	// AnnotationMaintenance on a Node asks for it: "temporary" or "permanent". A taint of the same key and value does too.
	AnnotationMaintenance = "assent.dev/maintenance"
	// AnnotationMaintenanceID on a Node is the requester's own name for the request; it is given back in the answer.
	AnnotationMaintenanceID = "assent.dev/maintenance-id"
	// AnnotationMaintenanceDeadline on a Node is when it will happen anyway (RFC 3339).
	AnnotationMaintenanceDeadline = "assent.dev/maintenance-deadline"
	// AnnotationMaintenanceStatus on a Node is the answer, as JSON.
	AnnotationMaintenanceStatus = "assent.dev/maintenance-status"
	// GateInService is the readiness gate of a gated Pod.
	GateInService = "assent.dev/in-service"
	// AnnotationAbandoned is written on a Pod to make a late delete fail its resourceVersion precondition.
	AnnotationAbandoned = "assent.dev/abandoned"
	// AnnotationEcho is written on a Pod of a large application. Once the operator's watch shows it, the watch is known to be current.
	AnnotationEcho = "assent.dev/echo"
	// AnnotationReplicas is written on a Pod so that Kubernetes reads the spec.replicas of its StatefulPod again.
	AnnotationReplicas = "assent.dev/replicas"
	// AnnotationFromTemplate on a claim records, as JSON, the labels and annotations that it got from an edited template.
	AnnotationFromTemplate = "assent.dev/from-template"
	// AnnotationFilling is on a claim of a pod that is to take another's place and has never been available: until then the index's
	// data is in the claims that it had before.
	AnnotationFilling = "assent.dev/filling"
)
