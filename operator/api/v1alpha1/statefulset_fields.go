package v1alpha1

import "k8s.io/apimachinery/pkg/runtime"

// The fields here are never stored. They are in the schema so that a rule can say what to write instead: the API server
// refuses an unknown field before any rule or webhook sees it.
//
// It also skips all rules once a required field is missing (hasBlockingErr in apiextensions-apiserver). So what a
// StatefulSet lacks, spec.policy and the name of a PVC template, is demanded by a rule and not by the schema.

// StatefulSetFields are the fields of a StatefulSet's spec that have another name here.
type StatefulSetFields struct {
	// Selector is refused: a set finds its pods by the label assent.dev/set.
	// +optional
	// +kubebuilder:validation:XValidation:rule="false",message="remove the field: a set finds its pods by the label assent.dev/set"
	Selector *runtime.RawExtension `json:"selector,omitempty"`
	// UpdateStrategy is refused: see maxUnavailable, canaries and paused.
	// +optional
	// +kubebuilder:validation:XValidation:rule="false",message="remove the field: updates roll as the policy allows; for rollingUpdate.maxUnavailable write spec.maxUnavailable, for rollingUpdate.partition spec.canaries, for OnDelete spec.paused: Rollout"
	UpdateStrategy *runtime.RawExtension `json:"updateStrategy,omitempty"`
	// PersistentVolumeClaimRetentionPolicy is refused: see retention.
	// +optional
	// +kubebuilder:validation:XValidation:rule="false",message="write spec.retention instead, with the same whenDeleted and whenScaled"
	PersistentVolumeClaimRetentionPolicy *runtime.RawExtension `json:"persistentVolumeClaimRetentionPolicy,omitempty"`
}

// StatefulSetClaimFields are the fields that only a StatefulSet's PVC template has.
type StatefulSetClaimFields struct {
	// APIVersion is refused.
	// +optional
	APIVersion string `json:"apiVersion,omitempty"`
	// Kind is refused.
	// +optional
	Kind string `json:"kind,omitempty"`
	// Metadata is refused: see name, labels and annotations.
	// +optional
	Metadata *runtime.RawExtension `json:"metadata,omitempty"`
	// Status is refused.
	// +optional
	Status *runtime.RawExtension `json:"status,omitempty"`
}
