package v1alpha1

import "k8s.io/apimachinery/pkg/util/intstr"

// GuardOptions apply to each StatefulSet or group of pods that a Policy guards. An annotation of the same name takes precedence.
// A LiStatefulSet has these fields itself.
type GuardOptions struct {
	// MaxUnavailable is the hard cap of each guarded set, whatever the rules say: a number, or a percentage of its pods. Default 1.
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:XValidation:rule="type(self) == int ? self >= 1 : self.matches('^([1-9][0-9]?|100)%$')",message="maxUnavailable: want a number of at least 1, or 1% to 100%"
	// +optional
	MaxUnavailable *intstr.IntOrString `json:"maxUnavailable,omitempty"`

	// ApplicationMaxUnavailable is the hard cap over all guarded sets of an application. Default: the largest maxUnavailable of its sets.
	// +kubebuilder:validation:Minimum=1
	// +optional
	ApplicationMaxUnavailable *int32 `json:"applicationMaxUnavailable,omitempty"`

	// AtOnce lets the pods of one zone be updated or drained together, as far as the policy approves each. Pods of two zones are then
	// never taken down at once, and the first pod of a new revision goes alone. Write Zone for the nodes' zone, the key of another
	// node label, or Set if each set is a zone. It changes the defaults of both caps to half of the pods. Default Pod.
	// +optional
	AtOnce AtOnce `json:"atOnce,omitempty"`

	// ProgressDeadlineSeconds is how long a guarded pod may take to become available before the condition Stalled reports it. Default 600.
	// +kubebuilder:validation:Minimum=1
	// +optional
	ProgressDeadlineSeconds *int32 `json:"progressDeadlineSeconds,omitempty"`

	// Paused stops new steps of the guarded sets. Rollout stops updates and restarts, and All stops every step.
	// +kubebuilder:validation:Enum=Rollout;All
	// +optional
	Paused PauseMode `json:"paused,omitempty"`

	// Disruption says how temporary node maintenance is handled for guarded sets.
	// +kubebuilder:validation:XValidation:rule="!has(self.nodeGroup) || self.nodeGroup != 'Swap'",message="nodeGroup: a guarded pod cannot be swapped; write Strict or Together"
	// +kubebuilder:validation:XValidation:rule="!has(self.__return__) || self.__return__ != 'AnyNode'",message="return: Assent does not place a guarded pod; write Auto or SameNode"
	// +optional
	Disruption *Disruption `json:"disruption,omitempty"`

	// Eviction says how the Eviction API is answered for guarded sets.
	// +optional
	Eviction *Eviction `json:"eviction,omitempty"`
}
