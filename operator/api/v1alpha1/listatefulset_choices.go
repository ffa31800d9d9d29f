package v1alpha1

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// VolumeClaimTemplate is the template of one PersistentVolumeClaim a pod.
type VolumeClaimTemplate struct {
	StatefulSetClaimFields `json:",inline"`

	// Name of the template; the volume's name in the pod template. Required.
	//
	// +optional
	// +kubebuilder:default=""
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^([a-z0-9]([-a-z0-9]*[a-z0-9])?)?$`
	Name string `json:"name"`
	// Labels of the claim.
	// +optional
	Labels map[string]string `json:"labels,omitempty"`
	// Annotations of the claim.
	// +optional
	Annotations map[string]string `json:"annotations,omitempty"`
	// Spec of the claim. A field directly under spec that the operator does not know is passed on to the API server.
	// +kubebuilder:pruning:PreserveUnknownFields
	Spec corev1.PersistentVolumeClaimSpec `json:"spec"`
	// UnknownSpec holds those fields as a JSON object; empty when there are none.
	UnknownSpec string `json:"-"`
	// Smaller allows the storage request to become smaller than it was. Claims that have more keep it; those that were still to grow
	// need not.
	// +optional
	Smaller bool `json:"smaller,omitempty"`
}

// Ordinals says where a set's indices begin.
type Ordinals struct {
	// Start is the lowest index. Default 0. The indices below it count as reserved: see reservedIndices.
	// +optional
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=100000
	Start int32 `json:"start"`
}

// PauseMode is how far a set is paused.
type PauseMode string

// Pause modes.
const (
	PausedRollout PauseMode = "Rollout"
	PausedAll     PauseMode = "All"
)

// UpdateMode is how pods reach a new Revision.
type UpdateMode string

// Update modes.
const (
	UpdateReplace           UpdateMode = "Replace"
	UpdateInPlaceIfPossible UpdateMode = "InPlaceIfPossible"
)

// IdentityMode is what stays when a pod moves for good.
type IdentityMode string

// Identity modes.
const (
	IdentityIndex       IdentityMode = "Index"
	IdentityIncarnation IdentityMode = "Incarnation"
)

// RestoreMode is whether a lost pod returns without asking.
type RestoreMode string

// Restore modes.
const (
	RestoreAuto            RestoreMode = "Auto"
	RestoreRequireApproval RestoreMode = "RequireApproval"
)

// RetentionPolicy is what happens to claims.
type RetentionPolicy string

// Retention policies.
const (
	RetentionRetain RetentionPolicy = "Retain"
	RetentionDelete RetentionPolicy = "Delete"
)

// Canary runs another Revision on some indices. Exactly one of indices, count and percent says on how many. A canary by
// count or percent keeps its pods while the set grows and shrinks: it adds the highest free index and drops its own highest.
// Such canaries always leave one pod to the baseline.
//
// +kubebuilder:validation:XValidation:rule="[has(self.indices), has(self.count), has(self.percent)].exists_one(given, given)",message="write exactly one of indices, count and percent"
type Canary struct {
	// Name of the canary.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`
	Name string `json:"name"`
	// Indices that belong to it. One that the set does not want is left out.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=256
	// +kubebuilder:validation:items:Minimum=0
	Indices []int32 `json:"indices,omitempty"`
	// Count of pods.
	// +optional
	// +kubebuilder:validation:Minimum=1
	Count *int32 `json:"count,omitempty"`
	// Percent of replicas, rounded up.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=100
	Percent *int32 `json:"percent,omitempty"`
	// Template of the canary pods.
	// +kubebuilder:pruning:PreserveUnknownFields
	// +kubebuilder:validation:Type=object
	Template runtime.RawExtension `json:"template"`
}

// Restart asks for one restart of pods.
type Restart struct {
	// ID of this restart, such as a date; another one restarts again. It becomes a label of the pods.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$`
	ID string `json:"id"`
	// Indices to restart; all when empty. The others keep the id that they had last.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=256
	// +kubebuilder:validation:items:Minimum=0
	Indices []int32 `json:"indices,omitempty"`
}

// Retention of claims.
type Retention struct {
	// WhenScaled: after a scale-in.
	// +optional
	// +kubebuilder:validation:Enum=Retain;Delete
	WhenScaled RetentionPolicy `json:"whenScaled,omitempty"`
	// WhenDeleted: after the set was deleted. Delete makes the set an owner of its claims, so that Kubernetes collects them after
	// it. Before you delete a set that was changed back to Retain, see that its claims have no owner anymore.
	// +optional
	// +kubebuilder:validation:Enum=Retain;Delete
	WhenDeleted RetentionPolicy `json:"whenDeleted,omitempty"`
	// Reuse an index's old claims when it comes back. Default true.
	// +optional
	Reuse *bool `json:"reuse,omitempty"`
}

// SwapOrder says whether the replacement comes first, or the old pod goes first.
type SwapOrder string

// Swap orders.
const (
	AddFirst    SwapOrder = "AddFirst"
	RemoveFirst SwapOrder = "RemoveFirst"
)

// SwapVolumes is what becomes of the volumes when a pod moves for good.
type SwapVolumes string

// What becomes of volumes.
const (
	// Recreate gives the replacement claims of its own.
	Recreate SwapVolumes = "Recreate"
	// Reattach gives it the old one's claims.
	Reattach SwapVolumes = "Reattach"
)

// Swap says how a pod moves to another node for good.
type Swap struct {
	// Order: AddFirst with identity Incarnation, RemoveFirst with identity Index; each is the default there and the only one.
	// +optional
	// +kubebuilder:validation:Enum=AddFirst;RemoveFirst
	Order SwapOrder `json:"order,omitempty"`
	// Volumes: Recreate (default) or Reattach (identity Index only).
	// +optional
	// +kubebuilder:validation:Enum=Recreate;Reattach
	Volumes SwapVolumes `json:"volumes,omitempty"`
	// MaxOpen swaps of this set at once, from the approval of the first stage to the end. Default 1.
	// +optional
	// +kubebuilder:validation:Minimum=1
	MaxOpen *int32 `json:"maxOpen,omitempty"`
}

// NodeGroupMode is what happens when more pods of a set are to wait for a node that is emptied than may be down at once.
type NodeGroupMode string

// Node group modes.
const (
	// NodeGroupStrict grants none of them and tells the Node.
	NodeGroupStrict NodeGroupMode = "Strict"
	// NodeGroupTogether counts the pods of one node as one.
	NodeGroupTogether NodeGroupMode = "Together"
	// NodeGroupSwap moves the surplus to other nodes for good first.
	NodeGroupSwap NodeGroupMode = "Swap"
)

// ReturnMode is where a pod comes back while its node is out.
type ReturnMode string

// Return modes.
const (
	// ReturnAuto waits for the node only with claims that are bound to it.
	ReturnAuto     ReturnMode = "Auto"
	ReturnSameNode ReturnMode = "SameNode"
	ReturnAnyNode  ReturnMode = "AnyNode"
)

// Disruption says how temporary node maintenance is handled.
type Disruption struct {
	// NodeGroup: Strict (default), Together or Swap.
	// +optional
	// +kubebuilder:validation:Enum=Strict;Together;Swap
	NodeGroup NodeGroupMode `json:"nodeGroup,omitempty"`
	// Return: Auto (default), SameNode or AnyNode.
	// +optional
	// +kubebuilder:validation:Enum=Auto;SameNode;AnyNode
	Return ReturnMode `json:"return,omitempty"`
}

// PDBMode is whether the operator keeps a PodDisruptionBudget.
type PDBMode string

// PDB modes.
const (
	PDBManaged PDBMode = "Managed"
	PDBDenyAll PDBMode = "DenyAll"
	PDBNone    PDBMode = "None"
)

// Eviction says how the Eviction API is answered.
type Eviction struct {
	// PDB says which PodDisruptionBudget the pods get. Managed (default) allows one eviction when all pods are ready.
	// DenyAll allows none, so node autoscalers do not even ask. None keeps no budget.
	// +optional
	// +kubebuilder:validation:Enum=Managed;DenyAll;None
	PDB PDBMode `json:"pdb,omitempty"`
	// Unanswered says what becomes of an eviction while the operator does not answer. Refuse (default) needs config/guards.
	// PDB leaves it to the PodDisruptionBudget, which knows neither the policy nor that a node has just died.
	// +optional
	// +kubebuilder:validation:Enum=Refuse;PDB
	Unanswered UnansweredMode `json:"unanswered,omitempty"`
}

// UnansweredMode is what becomes of an eviction that the operator does not answer.
type UnansweredMode string

// Modes for unanswered evictions.
const (
	UnansweredRefuse UnansweredMode = "Refuse"
	UnansweredPDB    UnansweredMode = "PDB"
)

// ScaleInRules limit and confirm removals.
type ScaleInRules struct {
	// Indices that go first when replicas is lowered, before higher ones. They also come back first when it is raised: put an
	// index into reservedIndices to keep it away. Leave them listed while they are gone: a set that names none wants its lowest
	// indices, and would bring them back in place of its highest.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=256
	// +kubebuilder:validation:items:Minimum=0
	Indices []int32 `json:"indices,omitempty"`
	// MaxPercent of the pods that one edit may remove without the annotation assent.dev/confirm-replicas. Default 50.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=100
	MaxPercent *int32 `json:"maxPercent,omitempty"`
}

// ClientService is the Service that clients use.
type ClientService struct {
	// Name of the Service. Default: <set>-client.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[a-z]([-a-z0-9]*[a-z0-9])?$`
	Name string `json:"name,omitempty"`
	// Ports, over TCP. Default: all container ports of the template.
	// +optional
	// +listType=map
	// +listMapKey=port
	// +kubebuilder:validation:MaxItems=32
	Ports []ClientPort `json:"ports,omitempty"`
}

// ClientPort is one port of the client Service.
type ClientPort struct {
	// +optional
	// +kubebuilder:validation:MaxLength=63
	Name string `json:"name,omitempty"`
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=65535
	Port int32 `json:"port"`
	// TargetPort of the pods, number or name. Default: port.
	// +optional
	// +kubebuilder:validation:XIntOrString
	TargetPort *intstr.IntOrString `json:"targetPort,omitempty"`
}

// TrafficDrain takes a pod out of its client Service before it is stopped.
type TrafficDrain struct {
	// TimeoutSeconds is how long a pod may be out of service and wait for the approval to stop it; then it goes back into
	// service and waits anew. Default 300.
	// +optional
	// +kubebuilder:validation:Minimum=1
	TimeoutSeconds *int32 `json:"timeoutSeconds,omitempty"`
}
