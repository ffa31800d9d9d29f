package draining

import (
	"encoding/json"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/workload"
)

// ConsentsToSurge reports whether the set has disruption.onlyPod: Surge. The set may be nil.
func ConsentsToSurge(set *v1alpha1.LiStatefulSet) bool {
	return set != nil && set.Spec.Disruption != nil && set.Spec.Disruption.OnlyPod == v1alpha1.OnlyPodSurge
}

// Surges reports whether the set has one pod, which gets a second one before it leaves a node. The set may be nil.
func Surges(set *v1alpha1.LiStatefulSet) bool {
	if !ConsentsToSurge(set) || ptr.Deref(set.Spec.Replicas, 1) != 1 {
		return false
	}
	if workload.Of(set).Creates() {
		return !RemovesFirst(set)
	}
	return ClusterOf(set) != nil
}

// surgingBundles are those whose systems let a new pod join an only one, and then hand over to it.
var surgingBundles = []string{"etcd", "patroni", "redis"}

// CouldSurge reports whether the set has one pod that a drain stops, and only lacks disruption.onlyPod: Surge to get a second one.
// policies are the namespace's, as far as the caller has read them.
func CouldSurge(set *v1alpha1.LiStatefulSet, policies []v1alpha1.Policy) bool {
	facts := workload.FactsOf(set)
	if ConsentsToSurge(set) || ptr.Deref(set.Spec.Replicas, 1) != 1 || !facts.Guard.Holds(v1alpha1.HeldDrains) {
		return false
	}
	if !workload.Of(set).Creates() {
		return ClusterOf(set) != nil
	}
	bundle := set.Spec.Policy
	if at := slices.IndexFunc(policies, func(p v1alpha1.Policy) bool { return p.Name == bundle }); at >= 0 {
		bundle = policies[at].Spec.Extends
	}
	// Other sets of the application may have further members.
	isAlone := set.ApplicationName() == set.Name
	return isAlone && !RemovesFirst(set) && slices.Contains(surgingBundles, bundle)
}

// ClusterOf returns the Cluster of CloudNativePG that owns all pods of a stand-in, or nil. The set may be nil.
func ClusterOf(set *v1alpha1.LiStatefulSet) *metav1.OwnerReference {
	owners := workload.OwnersOfGroup(set)
	if len(owners) != 1 || owners[0].Kind != "Cluster" || !strings.HasPrefix(owners[0].APIVersion, "postgresql.cnpg.io/") {
		return nil
	}
	return &owners[0]
}

// SurgeHold returns why the pod in the reason's Subject is not evicted. The reason is empty if the stand-in has no such hold.
func SurgeHold(set *v1alpha1.LiStatefulSet) (hold v1alpha1.Reason) {
	if json.Unmarshal([]byte(set.Annotations[v1alpha1.AnnotationSurge]), &hold) != nil {
		return v1alpha1.Reason{}
	}
	return hold
}
