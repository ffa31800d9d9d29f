package workload

import (
	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/utils/ptr"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/indexrange"
)

// StatefulSetKind is the one kind whose controller's intent can be read from its fields.
var StatefulSetKind = appsv1.SchemeGroupVersion.WithKind("StatefulSet")

// PolicyKind is the kind of a workload that is a group of pods. The Policy that selects them has its options, and owns its stand-in.
var PolicyKind = v1alpha1.GroupVersion.WithKind("Policy")

// The limits of a LiStatefulSet. Together they bound the indices, and so the PodIndexes.
const (
	MaxReplicas     = 100000
	MaxFirstOrdinal = 100000
)

// IsGroup reports whether the set stands in for pods that a Policy selects. A nil set does not.
func IsGroup(set *v1alpha1.LiStatefulSet) bool {
	return set.StandsIn() && set.Spec.Guards.Kind == PolicyKind.Kind
}

// OwnersOfGroup returns the owners of the pods that a Policy selects. It returns nil for any other set, and for a nil set.
func OwnersOfGroup(set *v1alpha1.LiStatefulSet) []metav1.OwnerReference {
	if !IsGroup(set) {
		return nil
	}
	return set.Spec.Guards.OwnedBy()
}

// PodCreator returns a description of the owner that creates a stand-in's pods, for messages.
func PodCreator(standIn *v1alpha1.LiStatefulSet) string {
	g := standIn.Spec.Guards
	switch {
	case !IsGroup(standIn):
		return g.Kind + " " + standIn.Name
	case len(g.OwnedBy()) == 1:
		return g.OwnedBy()[0].Kind + " " + g.OwnedBy()[0].Name
	}
	return "the owner of " + standIn.Name
}

// Indices returns the indices that a stand-in's workload keeps. known is false if they cannot be parsed, or exceed a workload's limits.
// That can happen, since anybody may create a stand-in.
func Indices(standIn *v1alpha1.LiStatefulSet) (indices []int32, known bool) {
	ranges, err := indexrange.Parse(standIn.Spec.Guards.Indices)
	var count int64
	for _, r := range ranges {
		count += int64(r.Last) - int64(r.First) + 1
		if r.Last >= MaxFirstOrdinal+MaxReplicas {
			return nil, false
		}
	}
	if err != nil || count > MaxReplicas {
		return nil, false
	}
	return indexrange.Indices(ranges), true
}

// SubjectBackup is the subject of a veto for nothing but a backup.
const SubjectBackup = "backup"

// IsBackup reports whether the veto is for nothing but a backup. That is a preference, unlike a switchover or an upgrade.
func IsBackup(veto *v1alpha1.Reason) bool {
	return veto != nil && veto.Code == acmrequest.CodeOwnerBusy && veto.Subject == SubjectBackup
}

// Replicas returns the desired number of pods.
func Replicas(set *v1alpha1.LiStatefulSet) int32 { return ptr.Deref(set.Spec.Replicas, 1) }
