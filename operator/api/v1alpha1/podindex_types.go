package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// BlockSize is how many indices one PodIndex covers: index i is in block i/BlockSize, for ever.
const BlockSize = 256

// PodIndex holds the desired state of each index in a block. It is named <set>-<block>. It lives as long as its set, so
// that sequence numbers and replacement numbers never repeat.
//
// Written by: the listatefulset controller (spec; spec.maintenance by the maintenance controller), the
// podindex controller (status).
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:path=podindices,shortName=pidx,categories=assent
// +kubebuilder:printcolumn:name="Set",type=string,JSONPath=`.spec.set`
// +kubebuilder:printcolumn:name="Block",type=integer,JSONPath=`.spec.block`
// +kubebuilder:printcolumn:name="Wanted",type=integer,JSONPath=`.status.wanted`
// +kubebuilder:printcolumn:name="Settled",type=integer,JSONPath=`.status.settled`
// +kubebuilder:printcolumn:name="Open",type=integer,JSONPath=`.status.open`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:validation:XValidation:rule="self.spec.set == oldSelf.spec.set && self.spec.block == oldSelf.spec.block && self.spec.application == oldSelf.spec.application",message="spec.set, spec.application and spec.block: cannot be changed"
type PodIndex struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	Spec   PodIndexSpec   `json:"spec"`
	Status PodIndexStatus `json:"status,omitempty"`
}

// PodIndexList is a list of PodIndexes.
//
// +kubebuilder:object:root=true
type PodIndexList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []PodIndex `json:"items"`
}

// Presence is whether an index should exist.
type Presence string

// Presences.
const (
	Present Presence = "Present"
	Absent  Presence = "Absent"
)

// PodIndexSpec is the desired state of the block's indices.
type PodIndexSpec struct {
	// Set that the block belongs to.
	Set string `json:"set"`
	// Application of the set.
	Application string `json:"application"`
	// Block number: this object covers the indices 256*block to 256*block+255.
	// +kubebuilder:validation:Minimum=0
	Block int32 `json:"block"`
	// SetGeneration is the generation of the LiStatefulSet that this spec reflects. It never decreases.
	// +kubebuilder:validation:Minimum=0
	SetGeneration int64 `json:"setGeneration"`
	// Indices has one entry for each index that is desired, or once was.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=256
	Indices []StagedIndex `json:"indices,omitempty"`
	// Maintenance lists the pods that are to leave their nodes. Only the maintenance controller writes it.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=256
	Maintenance []MaintenanceWish `json:"maintenance,omitempty"`
}

// StagedIndex is the desired state of one index.
type StagedIndex struct {
	// Index of the pod.
	// +kubebuilder:validation:Minimum=0
	Index int32 `json:"index"`
	// Presence reports whether the pod should exist.
	// +kubebuilder:validation:Enum=Present;Absent
	Presence Presence `json:"presence"`
	// Revision wanted; empty when absent, and for a guarded pod that may stay as it is.
	// +optional
	Revision string `json:"revision,omitempty"`
	// Restart id wanted.
	// +optional
	Restart string `json:"restart,omitempty"`
	// Canary names the canary that this index belongs to.
	// +optional
	Canary string `json:"canary,omitempty"`
}

// MaintenanceWish is a request to take a pod off its node.
type MaintenanceWish struct {
	// Index of the pod.
	Index int32 `json:"index"`
	// Mode reports whether the pod leaves the node for a while or for good.
	// +kubebuilder:validation:Enum=temporary;permanent
	Mode string `json:"mode"`
	// Cause: maintenance (a mark on the Node), eviction, node-lost (proof that the node is gone).
	// +kubebuilder:validation:Enum=maintenance;eviction;node-lost
	Cause string `json:"cause"`
	// Node that the pod is to leave.
	// +optional
	Node string `json:"node,omitempty"`
	// PodUID is the UID of the Pod that the request is about.
	// +optional
	PodUID string `json:"podUID,omitempty"`
	// RequestID identifies the request.
	// +optional
	RequestID string `json:"requestID,omitempty"`
	// Deadline is when the maintenance happens anyway, from the Node's annotation.
	// +optional
	Deadline *metav1.Time `json:"deadline,omitempty"`
	// NodeGone is true if the node is proven to run nothing anymore: the Node is deleted, or is tainted out-of-service.
	// +optional
	NodeGone bool `json:"nodeGone,omitempty"`
	// Emptied is true if all pods have to leave the node. The Node is marked for maintenance, or is cordoned or tainted, as
	// kubectl drain and autoscalers do before they evict its pods.
	// +optional
	Emptied bool `json:"emptied,omitempty"`
}

// PodIndexStatus records the podindex controller's reservations.
type PodIndexStatus struct {
	// ObservedGeneration is the generation that the status is about.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// Sequence is the number of the last reserved Operation. It never decreases.
	// +optional
	Sequence int64 `json:"sequence,omitempty"`
	// Claims are the reservations of live Operations. An index has at most one reservation of each type.
	// +optional
	// +listType=atomic
	Claims []Claim `json:"claims,omitempty"`
	// Incarnations holds the highest replacement number that each index ever had.
	// +optional
	// +listType=atomic
	Incarnations []IndexIncarnation `json:"incarnations,omitempty"`
	// Wanted indices in this block.
	// +optional
	Wanted int32 `json:"wanted"`
	// Settled counts the indices that are as desired.
	// +optional
	Settled int32 `json:"settled"`
	// Open counts the open Operations.
	// +optional
	Open int32 `json:"open"`
}

// IndexIncarnation is the highest replacement number of an index.
type IndexIncarnation struct {
	// Index of the pod.
	Index int32 `json:"index"`
	// Incarnation is the highest replacement number so far.
	Incarnation int32 `json:"incarnation"`
}

// Claim reserves indices for one Operation. It is written before the Operation is created, so that a crash in between
// is repaired by creating the Operation exactly as reserved.
type Claim struct {
	// Name of the Operation.
	Name string `json:"name"`
	// Type of the Operation.
	Type OperationType `json:"type"`
	// Cause of the Operation.
	Cause string `json:"cause"`
	// Target of the Operation.
	// +optional
	Target Target `json:"target,omitempty"`
	// Deadline by which maintenance happens anyway.
	// +optional
	Deadline *metav1.Time `json:"deadline,omitempty"`
	// Instances reserved.
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=256
	Instances []ClaimedInstance `json:"instances"`
	// Generation of the PodIndex that the reservation was made from.
	Generation int64 `json:"generation"`
}

// ClaimedInstance is one index of a reservation.
type ClaimedInstance struct {
	// Index of the pod.
	Index int32 `json:"index"`
	// Incarnation is the pod's replacement number.
	Incarnation int32 `json:"incarnation"`
	// Pod is the name of a guarded pod, which need not follow from its index.
	// +optional
	Pod string `json:"pod,omitempty"`
	// RevisionFrom is the pod's Revision at the time of the reservation.
	// +optional
	RevisionFrom string `json:"revisionFrom,omitempty"`
	// Replacement is the new pod's replacement number (swap only).
	// +optional
	Replacement int32 `json:"replacement,omitempty"`
	// Canary that the index belongs to.
	// +optional
	Canary string `json:"canary,omitempty"`
	// Released is true once the instance has ended and no longer reserves its index. The entry is removed with the reservation.
	// +optional
	Released bool `json:"released,omitempty"`
}
