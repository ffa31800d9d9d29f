package v1alpha1

import (
	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// LiStatefulSet runs the pods of a stateful application, like a StatefulSet. A policy decides when each pod may be added, updated,
// moved or removed. The operator also creates one as the stand-in of each guarded workload.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:subresource:scale:specpath=.spec.replicas,statuspath=.status.replicas,selectorpath=.status.selector
// +kubebuilder:resource:shortName=lss,categories=assent
// +kubebuilder:printcolumn:name="Wanted",type=integer,JSONPath=`.spec.replicas`
// +kubebuilder:printcolumn:name="Available",type=integer,JSONPath=`.status.availableReplicas`
// +kubebuilder:printcolumn:name="Updated",type=integer,JSONPath=`.status.updatedReplicas`
// +kubebuilder:printcolumn:name="Revision",type=string,JSONPath=`.status.updateRevision`
// +kubebuilder:printcolumn:name="State",type=string,JSONPath=`.status.summary.state`
// +kubebuilder:printcolumn:name="Waiting for",type=string,JSONPath=`.status.summary.waitingFor`
// +kubebuilder:printcolumn:name="Since",type=date,JSONPath=`.status.summary.since`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:printcolumn:name="Guards",type=string,JSONPath=`.spec.guards.kind`,priority=1
// +kubebuilder:validation:XValidation:rule="self.metadata.name.size() <= 52",message="metadata.name: at most 52 characters, as for a StatefulSet, so that the name of a Revision fits into a label; choose a shorter name"
// +kubebuilder:validation:XValidation:rule="self.metadata.name.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')",message="metadata.name: must be a DNS label (lower case letters, digits and '-'), because pods and Services are named after it"
// +kubebuilder:validation:XValidation:rule="!has(self.spec.clientService) || !has(self.spec.clientService.name) || self.spec.clientService.name != (has(self.spec.serviceName) && self.spec.serviceName.size() > 0 ? self.spec.serviceName : self.metadata.name)",message="spec.clientService.name: is the name of the governing Service, which gives the pods their DNS names; write another name or remove the field"
// +kubebuilder:validation:XValidation:rule="(has(self.spec.application) ? self.spec.application : self.metadata.name) == (has(oldSelf.spec.application) ? oldSelf.spec.application : self.metadata.name)",message="spec.application: cannot be changed, since approvals and caps are tracked by application; create a new LiStatefulSet instead"
// +kubebuilder:validation:XValidation:rule="(has(self.spec.serviceName) && self.spec.serviceName.size() > 0 ? self.spec.serviceName : self.metadata.name) == (has(oldSelf.spec.serviceName) && oldSelf.spec.serviceName.size() > 0 ? oldSelf.spec.serviceName : self.metadata.name)",message="spec.serviceName: cannot be changed, since the pods know each other by names under it; create a new LiStatefulSet instead"
type LiStatefulSet struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// Spec is the desired state.
	Spec LiStatefulSetSpec `json:"spec"`
	// Status is the observed state. Its default tells tools that use kstatus, such as Flux, that a new set is not ready yet.
	// +kubebuilder:default={observedGeneration: 0}
	Status LiStatefulSetStatus `json:"status,omitempty"`
}

// LiStatefulSetList is a list of LiStatefulSets.
//
// +kubebuilder:object:root=true
type LiStatefulSetList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []LiStatefulSet `json:"items"`
	// Unreadable has a line for each stored set that Items lacks, since its type cannot hold it: "namespace/name: why".
	Unreadable []string `json:"-"`
}

// LiStatefulSetSpec is the desired state of the set.
//
// +kubebuilder:validation:XValidation:rule="(has(self.identity) ? self.identity : 'Incarnation') == (has(oldSelf.identity) ? oldSelf.identity : 'Incarnation')",message="spec.identity: cannot be changed, since it decides pod names; create a new LiStatefulSet instead"
// +kubebuilder:validation:XValidation:rule="(has(self.volumeClaimTemplates) ? self.volumeClaimTemplates.size() : 0) == (has(oldSelf.volumeClaimTemplates) ? oldSelf.volumeClaimTemplates.size() : 0) && (!has(self.volumeClaimTemplates) || self.volumeClaimTemplates.all(n, oldSelf.volumeClaimTemplates.exists(o, o.name == n.name)))",message="spec.volumeClaimTemplates: templates cannot be added or removed, since running pods cannot change their volumes; keep the old templates, and create a new LiStatefulSet for other volumes"
// +kubebuilder:validation:XValidation:rule="!has(self.swap) || !has(self.swap.order) || self.swap.order != 'AddFirst' || !has(self.identity) || self.identity != 'Index'",message="spec.swap.order: AddFirst would run two processes under one hostname, since spec.identity is Index; write RemoveFirst or remove the field"
// +kubebuilder:validation:XValidation:rule="!has(self.swap) || !has(self.swap.order) || self.swap.order != 'RemoveFirst' || has(self.identity) && self.identity == 'Index'",message="spec.swap.order: RemoveFirst is for pods that keep their hostname; write AddFirst or remove the field, or create the set with spec.identity Index"
// +kubebuilder:validation:XValidation:rule="!has(self.swap) || !has(self.swap.volumes) || self.swap.volumes != 'Reattach' || has(self.identity) && self.identity == 'Index'",message="spec.swap.volumes: Reattach is for pods that keep their hostname; write Recreate or remove the field, or create the set with spec.identity Index"
// +kubebuilder:validation:XValidation:rule="!has(self.disruption) || !has(self.disruption.onlyPod) || self.disruption.onlyPod != 'Surge' || !has(self.identity) || self.identity != 'Index'",message="spec.disruption.onlyPod: Surge would run two processes under one hostname, since spec.identity is Index; write Stop or remove the field"
// +kubebuilder:validation:XValidation:rule="has(self.policy)",message="spec.policy: is required; write the name of the policy that decides, or default, which looks at pods only"
// +kubebuilder:validation:XValidation:rule="has(self.guards) == has(oldSelf.guards)",message="spec.guards: cannot be added or removed; run kubectl assent take-over, or kubectl assent give-back"
type LiStatefulSetSpec struct {
	StatefulSetFields `json:",inline"`

	// Application that this set belongs to. The sets of one application are decided together, and share one cap. Default: the set's
	// name.
	//
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`
	Application string `json:"application,omitempty"`

	// Policy names a Policy of the namespace, or else a bundle of the cluster. The bundle "default" reads only pods. Required.
	//
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[a-z]([a-z0-9_]*|[a-z0-9-]*[a-z0-9])$`
	Policy string `json:"policy"`

	// ACM is a name from the operator's --acm flags. Default: "default".
	//
	// +optional
	// +kubebuilder:validation:MaxLength=63
	ACM string `json:"acm,omitempty"`

	// Replicas is the desired number of pods.
	//
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=100000
	// +kubebuilder:default=1
	Replicas *int32 `json:"replicas,omitempty"`

	// Ordinals says where the indices begin.
	//
	// +optional
	Ordinals *Ordinals `json:"ordinals,omitempty"`

	// ServiceName names a headless Service of your own, which gives the pods their DNS names. Several sets may share it. It is
	// immutable. Default: a Service with the set's name, which the operator creates unless it exists.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^([a-z0-9]([-a-z0-9]*[a-z0-9])?)?$`
	ServiceName string `json:"serviceName,omitempty"`

	// PodManagementPolicy: Parallel (default) adds pods as the policy allows. OrderedReady also waits: a pod is
	// added once all lower indices are available.
	//
	// +optional
	// +kubebuilder:validation:Enum=OrderedReady;Parallel
	PodManagementPolicy appsv1.PodManagementPolicyType `json:"podManagementPolicy,omitempty"`

	// Template is the PodTemplateSpec of the pods. It is stored without defaults, so an upgrade never changes its hash. Its name,
	// namespace and owners are ignored. A field under spec that the operator does not know is passed on to the API server.
	//
	// +kubebuilder:pruning:PreserveUnknownFields
	// +kubebuilder:validation:Type=object
	Template runtime.RawExtension `json:"template"`

	// VolumeClaimTemplates each give every pod a PVC named <template>-<pod>. You may raise the storage request, and change labels and
	// annotations. Existing PVCs follow (condition ClaimsAsWanted). A smaller request needs smaller: true. The rest is immutable.
	//
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=15
	// +kubebuilder:validation:items:XValidation:rule="has(self.smaller) && self.smaller || !(has(oldSelf.spec.resources) && has(oldSelf.spec.resources.requests) && 'storage' in oldSelf.spec.resources.requests) || has(self.spec.resources) && has(self.spec.resources.requests) && 'storage' in self.spec.resources.requests && (type(self.spec.resources.requests['storage']) == string && type(oldSelf.spec.resources.requests['storage']) == string ? quantity(self.spec.resources.requests['storage']).compareTo(quantity(oldSelf.spec.resources.requests['storage'])) >= 0 : type(self.spec.resources.requests['storage']) != int || type(oldSelf.spec.resources.requests['storage']) != int || int(self.spec.resources.requests['storage']) >= int(oldSelf.spec.resources.requests['storage']))",message="spec.resources.requests.storage: a volume never shrinks; write its old size or a larger one, or also smaller: true if it is meant for new PVCs only, or for PVCs that did not grow"
	// +kubebuilder:validation:items:XValidation:rule="[dyn(self.spec.?accessModes.orValue([]))] == [dyn(oldSelf.spec.?accessModes.orValue([]))]",message="spec.accessModes: cannot be changed; change only spec.resources.requests.storage and write the other fields as they were, or create a new LiStatefulSet for other volumes"
	// +kubebuilder:validation:items:XValidation:rule="[dyn(self.spec.?volumeMode.orValue('Filesystem'))] == [dyn(oldSelf.spec.?volumeMode.orValue('Filesystem'))]",message="spec.volumeMode: cannot be changed; change only spec.resources.requests.storage and write the other fields as they were, or create a new LiStatefulSet for other volumes"
	// +kubebuilder:validation:items:XValidation:rule="[dyn(self.spec.?volumeName.orValue(''))] == [dyn(oldSelf.spec.?volumeName.orValue(''))]",message="spec.volumeName: cannot be changed; change only spec.resources.requests.storage and write the other fields as they were, or create a new LiStatefulSet for other volumes"
	// +kubebuilder:validation:items:XValidation:rule="[dyn(self.spec.?volumeAttributesClassName.orValue(''))] == [dyn(oldSelf.spec.?volumeAttributesClassName.orValue(''))]",message="spec.volumeAttributesClassName: cannot be changed; change only spec.resources.requests.storage and write the other fields as they were, or create a new LiStatefulSet for other volumes"
	// +kubebuilder:validation:items:XValidation:rule="[dyn(self.spec.?selector)] == [dyn(oldSelf.spec.?selector)]",message="spec.selector: cannot be changed; change only spec.resources.requests.storage and write the other fields as they were, or create a new LiStatefulSet for other volumes"
	// +kubebuilder:validation:items:XValidation:rule="[dyn(self.spec.?storageClassName)] == [dyn(oldSelf.spec.?storageClassName)]",message="spec.storageClassName: cannot be changed; change only spec.resources.requests.storage and write the other fields as they were, or create a new LiStatefulSet for other volumes"
	// +kubebuilder:validation:items:XValidation:rule="[dyn(self.spec.?dataSource)] == [dyn(oldSelf.spec.?dataSource)]",message="spec.dataSource: cannot be changed; change only spec.resources.requests.storage and write the other fields as they were, or create a new LiStatefulSet for other volumes"
	// +kubebuilder:validation:items:XValidation:rule="[dyn(self.spec.?dataSourceRef)] == [dyn(oldSelf.spec.?dataSourceRef)]",message="spec.dataSourceRef: cannot be changed; change only spec.resources.requests.storage and write the other fields as they were, or create a new LiStatefulSet for other volumes"
	// +kubebuilder:validation:items:XValidation:rule="[dyn(self.spec.?resources.?limits.orValue({}))] == [dyn(oldSelf.spec.?resources.?limits.orValue({}))]",message="spec.resources.limits: cannot be changed; change only spec.resources.requests.storage and write the other fields as they were, or create a new LiStatefulSet for other volumes"
	// +kubebuilder:validation:items:XValidation:rule="self.name != '' && !has(self.metadata)",message="write name, and any labels and annotations, beside spec and not under metadata"
	// +kubebuilder:validation:items:XValidation:rule="!has(self.apiVersion) && !has(self.kind) && !has(self.status)",message="remove apiVersion, kind and status: a PVC template has none"
	VolumeClaimTemplates []VolumeClaimTemplate `json:"volumeClaimTemplates,omitempty"`

	// MaxUnavailable is the operator's own hard cap for this set, whatever the policy says. It is a number, or a
	// percentage of the wanted pods that have been available once, rounded up. Default 1.
	//
	// +optional
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:XValidation:rule="type(self) == int ? self >= 1 : self.matches('^([1-9][0-9]?|100)%$')",message="maxUnavailable: want a number of at least 1, or 1% to 100%"
	MaxUnavailable *intstr.IntOrString `json:"maxUnavailable,omitempty"`

	// ApplicationMaxUnavailable is the hard cap over all sets of the application. Default: the largest maxUnavailable of its sets.
	//
	// +optional
	// +kubebuilder:validation:Minimum=1
	ApplicationMaxUnavailable *int32 `json:"applicationMaxUnavailable,omitempty"`

	// AtOnce lets the pods of one zone be updated or drained together, as far as the policy approves each. Pods of two zones are then
	// never taken down at once, and the first pod of a new revision goes alone. Write Zone for the nodes' zone, the key of another
	// node label, or Set if each set is a zone. It changes the defaults of both caps to half of the pods. Default Pod.
	//
	// +optional
	AtOnce AtOnce `json:"atOnce,omitempty"`

	// MinReadySeconds is how long a pod must be Ready before it counts as available.
	//
	// +optional
	// +kubebuilder:validation:Minimum=0
	MinReadySeconds int32 `json:"minReadySeconds,omitempty"`

	// ProgressDeadlineSeconds is how long a pod may take to become available before the condition Stalled reports it. Default 600.
	//
	// +optional
	// +kubebuilder:validation:Minimum=1
	ProgressDeadlineSeconds *int32 `json:"progressDeadlineSeconds,omitempty"`

	// Paused stops new steps. Rollout stops updates and restarts, and All stops every step. Running steps finish, and missing pods are
	// still recreated.
	//
	// +optional
	// +kubebuilder:validation:Enum=Rollout;All
	Paused PauseMode `json:"paused,omitempty"`

	// RevisionHistoryLimit is how many unused Revisions are kept. Default 10.
	//
	// +optional
	// +kubebuilder:validation:Minimum=0
	RevisionHistoryLimit *int32 `json:"revisionHistoryLimit,omitempty"`

	// Revision rolls back: it names a Revision of this set to run instead of spec.template. Canaries keep their own templates. An
	// unknown name changes nothing, and the condition TemplateValid lists the known ones.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=63
	Revision string `json:"revision,omitempty"`

	// Canaries run other templates on some indices. A canary with an invalid template leaves its pods as they are, and the condition
	// TemplateValid names the field.
	//
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=8
	Canaries []Canary `json:"canaries,omitempty"`

	// Restart restarts pods once for every new id, as the policy allows.
	//
	// +optional
	Restart *Restart `json:"restart,omitempty"`

	// Update says how a pod gets a new revision. Replace (default) recreates the Pod. InPlaceIfPossible patches the Pod if only images
	// and resources differ.
	//
	// +optional
	// +kubebuilder:validation:Enum=Replace;InPlaceIfPossible
	Update UpdateMode `json:"update,omitempty"`

	// ReservedIndices are skipped: the pods get the lowest indices that are not reserved. If you reserve an index that is in use, its
	// pod is removed once the pod at the new index has been available.
	//
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=256
	// +kubebuilder:validation:items:Minimum=0
	ReservedIndices []int32 `json:"reservedIndices,omitempty"`

	// Identity: Incarnation gives a pod that moves to another node a new name, Index keeps the hostname. Default Incarnation.
	//
	// +optional
	// +kubebuilder:validation:Enum=Index;Incarnation
	Identity IdentityMode `json:"identity,omitempty"`

	// Restore says how a lost pod comes back. Auto (default) recreates it at once. RequireApproval waits for the policy's approval.
	//
	// +optional
	// +kubebuilder:validation:Enum=Auto;RequireApproval
	Restore RestoreMode `json:"restore,omitempty"`

	// Retention says when PVCs are deleted. By default they are retained.
	//
	// +optional
	Retention *Retention `json:"retention,omitempty"`

	// Swap says how a pod moves to another node for good.
	//
	// +optional
	Swap *Swap `json:"swap,omitempty"`

	// Disruption says how temporary node maintenance is handled.
	//
	// +optional
	Disruption *Disruption `json:"disruption,omitempty"`

	// Eviction says how the Eviction API is answered.
	//
	// +optional
	Eviction *Eviction `json:"eviction,omitempty"`

	// ScaleIn limits and confirms removals.
	//
	// +optional
	ScaleIn *ScaleInRules `json:"scaleIn,omitempty"`

	// ClientService is a Service for clients, of pods that are Ready only. The governing Service (see serviceName)
	// also publishes pods that are not. Default: none.
	//
	// +optional
	ClientService *ClientService `json:"clientService,omitempty"`

	// TrafficDrain takes a pod out of service before it is stopped, in a stage with an approval of its own. It uses a readiness gate, so
	// it works with your own Services too.
	//
	// +optional
	TrafficDrain *TrafficDrain `json:"trafficDrain,omitempty"`

	// DeletionProtection refuses the deletion of the set and of its namespace.
	//
	// +optional
	DeletionProtection bool `json:"deletionProtection,omitempty"`

	// Guards marks this set as the stand-in of a labeled or targeted workload, whose own controller creates the pods. Only the operator
	// writes a stand-in.
	//
	// +optional
	Guards *Guards `json:"guards,omitempty"`
}

// LiStatefulSetStatus is the observed state of the set.
// ---
// The status of an exported StatefulSet has fields of its own. They must not hide the advice of StatefulSetFields.
//
// +kubebuilder:pruning:PreserveUnknownFields
type LiStatefulSetStatus struct {
	// ObservedGeneration of the spec that this status is about.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// Replicas that exist (have a StatefulPod).
	// +optional
	Replicas int32 `json:"replicas"`
	// ReadyReplicas have a Ready pod.
	// +optional
	ReadyReplicas int32 `json:"readyReplicas"`
	// AvailableReplicas have been Ready for minReadySeconds on their approved revision.
	// +optional
	AvailableReplicas int32 `json:"availableReplicas"`
	// UpdatedReplicas are available at their desired revision: updateRevision, or their canary's.
	// +optional
	UpdatedReplicas int32 `json:"updatedReplicas"`
	// CurrentRevision is the last revision that all pods had in common.
	// +optional
	CurrentRevision string `json:"currentRevision,omitempty"`
	// UpdateRevision is the revision that the spec asks for.
	// +optional
	UpdateRevision string `json:"updateRevision,omitempty"`
	// ObservedSpec is the last spec that the operator has acted on.
	// +optional
	ObservedSpec *RecordedSpec `json:"observedSpec,omitempty"`
	// PreviousSpec is the spec from before the change that is under way. An undo goes back to it.
	// +optional
	PreviousSpec *RecordedSpec `json:"previousSpec,omitempty"`
	// Selector of the set's pods, as text.
	// +optional
	Selector string `json:"selector,omitempty"`
	// EverAvailable are the ranges of indices that have been available at least once, such as "0-2,5".
	// +optional
	EverAvailable string `json:"everAvailable,omitempty"`
	// RemovedPods keeps spec.takenDownAt of recently deleted StatefulPods, for policies that limit the pace.
	// +optional
	// +listType=atomic
	RemovedPods []RemovedPod `json:"removedPods,omitempty"`
	// Canaries has the progress of each canary in the spec.
	// +optional
	// +listType=map
	// +listMapKey=name
	Canaries []CanaryStatus `json:"canaries,omitempty"`
	// CanariesDoneAt is when the last canary became available; absent while there is none or not all are.
	// +optional
	CanariesDoneAt *metav1.Time `json:"canariesDoneAt,omitempty"`
	// Override in force, read from the annotation assent.dev/break-glass.
	// +optional
	Override *Override `json:"override,omitempty"`
	// DecidedBy is the policy and the ACM that were last asked about the pods. A change emits the event GuardEnded.
	// +optional
	DecidedBy *Decider `json:"decidedBy,omitempty"`
	// PolicyObject is true once a Policy of that name has decided. If it is deleted, steps wait, and no bundle takes over.
	// +optional
	PolicyObject bool `json:"policyObject,omitempty"`
	// WouldHold counts the steps that the set's Policy would have held, while it has mode Observe.
	// +optional
	WouldHold *WouldHold `json:"wouldHold,omitempty"`
	// Secrets of the pods that the ACM may read, for the login and the CA of the members.
	// +kubebuilder:validation:MaxItems=16
	// +listType=atomic
	// +optional
	Secrets []string `json:"secrets,omitempty"`
	// Actions records the ACM's built-in actions, until their step has ended and they are undone.
	// +kubebuilder:validation:MaxItems=64
	// +listType=atomic
	// +optional
	Actions []ActionRecord `json:"actions,omitempty"`
	// RemovedMembers are the last members that the ACM took out of their cluster. An entry stays until its pod has come back.
	// +kubebuilder:validation:MaxItems=16
	// +listType=atomic
	// +optional
	RemovedMembers []RemovedMember `json:"removedMembers,omitempty"`
	// Summary says what the set is doing, and what it waits for.
	// +optional
	Summary Summary `json:"summary,omitempty"`
	// Cause is what blocks the set, with commands that resolve it. It is absent while the set is idle, or its steps progress normally.
	// +optional
	Cause *RootCause `json:"cause,omitempty"`
	// Unseen says what would help while the condition MembersVisible is False.
	// +optional
	Unseen Unseen `json:"unseen,omitzero"`
	// SilentMembers are Ready pods that do not answer the ACM, while other pods of the set do.
	// +kubebuilder:validation:MaxItems=8
	// +listType=atomic
	// +optional
	SilentMembers []PolicyMember `json:"silentMembers,omitempty"`
	// SickMembers are the members that were unhealthy or silent in two checks in a row, and have not been healthy since.
	// +kubebuilder:validation:MaxItems=8
	// +listType=atomic
	// +optional
	SickMembers []SickMember `json:"sickMembers,omitempty"`
	// MemberConditions say what is wrong with members, such as that one is sealed.
	// +kubebuilder:validation:MaxItems=16
	// +listType=atomic
	// +optional
	MemberConditions []MemberCondition `json:"memberConditions,omitempty"`
	// UnseenSince is the time since which the ACM has seen no member of the application. It is set only with the ACM's --drain-unseen-after.
	// +optional
	UnseenSince *metav1.Time `json:"unseenSince,omitempty"`
	// DataAtRisk are the application's pods whose members last reported a failing disk, or no persistence. The ACM's
	// --drain-unseen-after does not apply to them. The field is set only with that flag.
	// +kubebuilder:validation:MaxItems=256
	// +listType=atomic
	// +optional
	DataAtRisk []string `json:"dataAtRisk,omitempty"`
	// DrainsWaitFor is the reason code of a planned hold or a needed decision that keeps the set's PDB closed, for autoscalers to see.
	// +optional
	DrainsWaitFor string `json:"drainsWaitFor,omitempty"`
	// Conditions: Ready, Reconciling, TemplateValid, Stalled, ApplicationAgreed, ClaimsAsWanted, EvictionGuarded,
	// ServiceFits, OverrideActive, PolicyAccepted, MembersVisible, Drainable.
	// +optional
	// +listType=map
	// +listMapKey=type
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// RecordedSpec is the part of a spec that says which pods there are, and what each runs.
type RecordedSpec struct {
	// Revision of the pods that belong to no canary.
	// +optional
	Revision string `json:"revision,omitempty"`
	// Canaries are spec.canaries.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=8
	Canaries []Canary `json:"canaries,omitempty"`
	// Replicas is spec.replicas.
	// +optional
	Replicas int32 `json:"replicas,omitempty"`
	// FirstIndex is spec.ordinals.start.
	// +optional
	FirstIndex int32 `json:"firstIndex,omitempty"`
	// ReservedIndices are spec.reservedIndices.
	// +optional
	// +listType=atomic
	ReservedIndices []int32 `json:"reservedIndices,omitempty"`
}

// UndoRevision returns the Revision that an undo goes back to. It is UpdateRevision if no rollout is under way.
func (s *LiStatefulSetStatus) UndoRevision() string {
	if s.PreviousSpec != nil {
		return s.PreviousSpec.Revision
	}
	return s.CurrentRevision
}

// Decider names a policy, and the ACM that evaluates it.
type Decider struct {
	// Policy is the name of the Policy or bundle.
	Policy string `json:"policy"`
	// ACM is a name from the operator's --acm flags.
	ACM string `json:"acm"`
}

// Decider returns the policy and the ACM that the spec names.
func (s *LiStatefulSet) Decider() *Decider { return &Decider{Policy: s.Spec.Policy, ACM: s.ACMName()} }

// CanaryStatus is how far one canary is.
type CanaryStatus struct {
	// Name of the canary.
	Name string `json:"name"`
	// Revision of its template; empty while the template cannot be used.
	// +optional
	Revision string `json:"revision,omitempty"`
	// Indices that belong to it, as ranges such as "3,7-9".
	// +optional
	Indices string `json:"indices,omitempty"`
	// Wanted is the canary's desired number of pods.
	Wanted int32 `json:"wanted"`
	// Available counts the pods that are available at the canary's revision.
	Available int32 `json:"available"`
}

// Override skips named checks, or forces one Operation, until it expires. It never skips UID checks, the pod's lock,
// the application's cap or the rules for PVCs.
type Override struct {
	// Checks or reason codes to skip, such as "quorum" or "leader.last".
	// +optional
	// +listType=atomic
	Checks []string `json:"checks,omitempty"`
	// Force names the one Operation whose waiting steps are granted without the policy's approval.
	// +optional
	Force string `json:"force,omitempty"`
	// Indices that it is limited to; all when empty.
	// +optional
	// +listType=atomic
	Indices []int32 `json:"indices,omitempty"`
	// Reason given by the person.
	Reason string `json:"reason"`
	// Until is when the override expires.
	Until metav1.Time `json:"until"`
	// By is the user who wrote the override. Admission fills it in.
	By string `json:"by"`
}

// Unseen is the ACM's advice about members that it cannot see.
type Unseen struct {
	// ConnectionHelps is true if a port, a login or a CA in a Policy's spec.connection may fix the problem.
	// +optional
	ConnectionHelps bool `json:"connectionHelps,omitempty"`
	// RefusedSecret names the Secret with the password that a member refuses.
	// +optional
	RefusedSecret string `json:"refusedSecret,omitempty"`
	// RefusedKey is the key in that Secret.
	// +optional
	RefusedKey string `json:"refusedKey,omitempty"`
}

// Summary says in one line what the set is doing, and what it waits for. It is meant for people, not for programs.
type Summary struct {
	// State in one word: Stable, ScalingOut, ScalingIn, Updating, Disrupted, Swapping, Restoring, Waiting, Denied, Paused, Invalid, Observing, Suspended.
	// +optional
	State string `json:"state,omitempty"`
	// WaitingFor says who waits for what: "etcd-1: quorum.majority: 1 of 3 voters would be up, 2 needed".
	// +optional
	WaitingFor string `json:"waitingFor,omitempty"`
	// Since is when the state began.
	// +optional
	Since *metav1.Time `json:"since,omitempty"`
}

// RemovedPod is what a set remembers of a StatefulPod that was deleted.
type RemovedPod struct {
	// UID of the StatefulPod.
	UID string `json:"uid"`
	// TakenDownAt is as in the StatefulPod's spec.
	// +listType=atomic
	TakenDownAt []metav1.MicroTime `json:"takenDownAt"`
}
