package v1alpha1

import (
	"cmp"
	"fmt"
	"strconv"
)

// PodName names a StatefulPod and its Pod: <set>-<index> for the first, <set>-<index>-i<n> for replacement n.
func PodName(set string, index, incarnation int32) string {
	if incarnation == 0 {
		return fmt.Sprintf("%s-%d", set, index)
	}
	return fmt.Sprintf("%s-%d-i%d", set, index, incarnation)
}

// IndexOf reads the index from labels. ok is false if it is missing.
func IndexOf(labels map[string]string) (index int32, ok bool) {
	text, ok := labels[LabelIndex]
	if !ok {
		return 0, false
	}
	i, err := strconv.ParseInt(text, 10, 32)
	return int32(i), err == nil
}

// IdentityOf reads the index and the replacement number from labels. ok is false if either is missing.
func IdentityOf(labels map[string]string) (index, incarnation int32, ok bool) {
	i, err := strconv.ParseInt(labels[LabelIndex], 10, 32)
	n, err2 := strconv.ParseInt(labels[LabelIncarnation], 10, 32)
	return int32(i), int32(n), err == nil && err2 == nil
}

// ClaimName names a PersistentVolumeClaim of a pod.
func ClaimName(template, pod string) string { return template + "-" + pod }

// PodIndexName names the PodIndex of a block.
func PodIndexName(set string, block int32) string { return fmt.Sprintf("%s-%d", set, block) }

// OperationName names an Operation: <set>-<block>-<out|in|dep|dis|swap>-<sequence>.
func OperationName(set string, block int32, t OperationType, sequence int64) string {
	return fmt.Sprintf("%s-%d-%s-%d", set, block, t.Short(), sequence)
}

// ApplicationName returns spec.application, or else the set's name.
func (s *LiStatefulSet) ApplicationName() string { return cmp.Or(s.Spec.Application, s.Name) }

// ACMName returns the name of the ACM that decides: spec.acm, or else "default".
func (s *LiStatefulSet) ACMName() string { return cmp.Or(s.Spec.ACM, "default") }

// ReusesClaims reports whether an index that comes back gets its old PVCs: spec.retention.reuse, true by default.
func (s *LiStatefulSet) ReusesClaims() bool {
	r := s.Spec.Retention
	return r == nil || r.Reuse == nil || *r.Reuse
}

// GoverningService names the Service under which the pods get their DNS names: spec.serviceName, or the set's own name.
func (s *LiStatefulSet) GoverningService() string { return cmp.Or(s.Spec.ServiceName, s.Name) }

// FirstIndex returns the lowest index: spec.ordinals.start, or 0.
func (s *LiStatefulSet) FirstIndex() int32 {
	if s.Spec.Ordinals == nil {
		return 0
	}
	return s.Spec.Ordinals.Start
}
