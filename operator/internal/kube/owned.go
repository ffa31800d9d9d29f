package kube

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Shared asks a cached List for objects that are shared with every other reader: they must not be changed.
const Shared = client.UnsafeDisableDeepCopy

// Owned reports whether the object has an owner with that UID. A name alone may belong to a predecessor.
func Owned(o metav1.Object, owner types.UID) bool {
	return slices.ContainsFunc(o.GetOwnerReferences(), func(ref metav1.OwnerReference) bool { return ref.UID == owner })
}

// SplitOwned separates the objects that have one of these owners from the others. It reuses the list.
func SplitOwned[T any, P Object[T]](all []T, owners ...types.UID) (owned, others []T) {
	owned = all[:0]
	for i := range all {
		if slices.ContainsFunc(owners, func(owner types.UID) bool { return Owned(P(&all[i]), owner) }) {
			owned = append(owned, all[i])
		} else {
			others = append(others, all[i])
		}
	}
	return owned, others
}

// Untrack makes an update clear the object's managedFields. The API server then keeps none until somebody applies to it
// (skipNonAppliedManager in k8s.io/apimachinery). That shrinks a record, and spares a comparison of every field at each write.
func Untrack(o metav1.Object) { o.SetManagedFields([]metav1.ManagedFieldsEntry{{}}) }
