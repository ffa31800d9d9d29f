package v1alpha1

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// VolumeClaimTemplate is the template of one PVC for each pod.
type VolumeClaimTemplate struct {
	StatefulSetClaimFields `json:",inline"`

	// Name of the template; the volume's name in the pod template. Required.
	//
	// +optional
	// +kubebuilder:default=""
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^([a-z0-9]([-a-z0-9]*[a-z0-9])?)?$`
	Name string `json:"name"`
	// Labels of the PVC.
	// +optional
	Labels map[string]string `json:"labels,omitempty"`
	// Annotations of the PVC.
	// +optional
	Annotations map[string]string `json:"annotations,omitempty"`
	// Spec of the PVC. A field directly under spec that the operator does not know is passed on to the API server.
	// +kubebuilder:pruning:PreserveUnknownFields
	Spec corev1.PersistentVolumeClaimSpec `json:"spec"`
	// UnknownSpec holds those fields as a JSON object; empty when there are none.
	UnknownSpec string `json:"-"`
	// Smaller allows lowering the storage request. PVCs that are larger keep their size, and a pending expansion is no longer required.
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

// RetentionPolicy is what happens to PVCs.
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
// +kubebuilder:validation:XValidation:rule="has(self.patch) != has(self.template)",message="write exactly one of patch and template"
type Canary struct {
	// Name of the canary.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`
	Name string `json:"name"`
	// Indices of the canary's pods. Set exactly one of indices, count and percent. An index that the set does not use is ignored.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=256
	// +kubebuilder:validation:items:Minimum=0
	Indices []int32 `json:"indices,omitempty"`
	// Count is the number of canary pods. At least one pod stays on the set's own template.
	// +optional
	// +kubebuilder:validation:Minimum=1
	Count *int32 `json:"count,omitempty"`
	// Percent of replicas, rounded up.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=100
	Percent *int32 `json:"percent,omitempty"`
	// Patch is a strategic merge patch of spec.template, in YAML or JSON. The canary follows later edits of that template.
	// It is text, so that kustomize's images does not give the canary the main tag.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=65536
	Patch string `json:"patch,omitempty"`
	// Template is a whole template for the canary's pods, in place of a patch.
	// +optional
	// +kubebuilder:pruning:PreserveUnknownFields
	// +kubebuilder:validation:Type=object
	Template runtime.RawExtension `json:"template,omitzero"`
}

// Restart asks for one restart of pods.
type Restart struct {
	// ID of this restart, such as a date. A new id restarts the pods again. It becomes a label of the pods.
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

// Retention of PVCs.
type Retention struct {
	// WhenScaled says what happens to a pod's PVCs after a scale-in. Default Retain.
	// +optional
	// +kubebuilder:validation:Enum=Retain;Delete
	WhenScaled RetentionPolicy `json:"whenScaled,omitempty"`
	// WhenDeleted says what happens to the PVCs when the set is deleted. Default Retain. With Delete the set owns them, so Kubernetes
	// garbage-collects them. After changing back to Retain, check that the PVCs have no owner before you delete the set.
	// +optional
	// +kubebuilder:validation:Enum=Retain;Delete
	WhenDeleted RetentionPolicy `json:"whenDeleted,omitempty"`
	// Reuse an index's old PVCs when it comes back. Default true.
	// +optional
	Reuse *bool `json:"reuse,omitempty"`
}

// SwapOrder reports whether the replacement comes first, or the old pod goes first.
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
	// Recreate gives the replacement PVCs of its own.
	Recreate SwapVolumes = "Recreate"
	// Reattach gives it the old one's PVCs.
	Reattach SwapVolumes = "Reattach"
)

// Swap says how a pod moves to another node for good.
type Swap struct {
	// Order reports whether the replacement starts before the old pod leaves. It follows from spec.identity: AddFirst for Incarnation,
	// RemoveFirst for Index.
	// +optional
	// +kubebuilder:validation:Enum=AddFirst;RemoveFirst
	Order SwapOrder `json:"order,omitempty"`
	// Volumes says which PVCs the replacement gets. Recreate creates new ones, even for a pod whose volumes could move. Reattach reuses the old
	// ones unless one is local, and needs identity Index. By default, a pod that has PVCs, none of them local, keeps them and is not swapped, and any
	// other replacement gets new ones.
	// +optional
	// +kubebuilder:validation:Enum=Recreate;Reattach
	Volumes SwapVolumes `json:"volumes,omitempty"`
	// MaxOpen is how many swaps of this set may run at once, from their first approval to their end. Default 1.
	// The swap of a lost node counts only others of lost nodes.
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
	// ReturnAuto waits for the node only with PVCs that are bound to it.
	ReturnAuto     ReturnMode = "Auto"
	ReturnSameNode ReturnMode = "SameNode"
	ReturnAnyNode  ReturnMode = "AnyNode"
)

// OnlyPodMode is how a set of one pod leaves a node.
type OnlyPodMode string

// Modes for an only pod.
const (
	OnlyPodStop  OnlyPodMode = "Stop"
	OnlyPodSurge OnlyPodMode = "Surge"
)

// Disruption says how temporary node maintenance is handled.
type Disruption struct {
	// NodeGroup applies when more pods would wait for one node than may be down. Strict (default) lets none of them go. Together counts
	// them as one. Swap first moves the surplus to other nodes for good.
	// +optional
	// +kubebuilder:validation:Enum=Strict;Together;Swap
	NodeGroup NodeGroupMode `json:"nodeGroup,omitempty"`
	// Return says where a pod comes back. SameNode waits for its node, and AnyNode does not. Auto (default) waits only if the pod's
	// volumes are bound to the node.
	// +optional
	// +kubebuilder:validation:Enum=Auto;SameNode;AnyNode
	Return ReturnMode `json:"return,omitempty"`
	// OnlyPod says how a set of one pod leaves a node that is drained or marked. Stop (default) is an outage. Surge first starts a second
	// pod with new volumes on another node, which takes over. It is for a LiStatefulSet, and for a Cluster of CloudNativePG.
	// +optional
	// +kubebuilder:validation:Enum=Stop;Surge
	OnlyPod OnlyPodMode `json:"onlyPod,omitempty"`
	// LostDisk applies to a guarded pod whose local disk goes for good with its node. Wait (default) leaves the pod Pending. Rebuild lets
	// the operator delete its local PVCs, so that it starts on another node with empty volumes.
	// +optional
	// +kubebuilder:validation:Enum=Wait;Rebuild
	LostDisk LostDiskMode `json:"lostDisk,omitempty"`
	// KeepTemplates names the volumeClaimTemplates whose PVCs no rebuild deletes, with commas between them.
	// +optional
	KeepTemplates string `json:"keepTemplates,omitempty"`
	// RetainSeconds is how long a guarded pod's old PVs keep the reclaim policy Retain after a rebuild has released them. The default is
	// 86400, which is 24 hours.
	// +optional
	// +kubebuilder:validation:Minimum=1
	RetainSeconds *int32 `json:"retainSeconds,omitempty"`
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
	// DenyAll allows none, so node autoscalers request no eviction. None creates no PDB.
	// +optional
	// +kubebuilder:validation:Enum=Managed;DenyAll;None
	PDB PDBMode `json:"pdb,omitempty"`
	// Unanswered says what happens to an eviction while the operator does not answer. Refuse needs config/guards, and is the
	// default unless the installation sets another.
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
	// Indices are removed first when replicas is lowered. They also come back first, unless they are in reservedIndices. Keep them
	// listed while they are gone, or the set brings them back in place of its highest indices.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=256
	// +kubebuilder:validation:items:Minimum=0
	Indices []int32 `json:"indices,omitempty"`
	// MaxPercent of the pods that one edit may remove without the annotation assent.dev/confirm-replicas. Default 50. It does not
	// limit a HorizontalPodAutoscaler.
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
	// Name of the port.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	Name string `json:"name,omitempty"`
	// Port that the Service exposes.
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
	// service and waits again. Default 300.
	// +optional
	// +kubebuilder:validation:Minimum=1
	TimeoutSeconds *int32 `json:"timeoutSeconds,omitempty"`
}
