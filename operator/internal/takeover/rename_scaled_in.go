package takeover

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/spodstate"
	"assent.dev/assent/operator/internal/plan/podindex"
)

// A swapped pod that was scaled in leaves its data in a PVC like data-db-2-i1. A StatefulSet would start a later db-2 on the older
// data-db-2, or on an empty one. So those PVCs are renamed too.

// scaledInRenames returns, for each index without a pod, the renames of the PVCs that the set would give to its next pod.
func scaledInRenames(v *view) map[int32][]pvcRename {
	inUse := spodstate.NewestByIndex(v.statefulPods.Items)
	all := map[int32][]pvcRename{}
	for index, incarnation := range podindex.IncarnationsWithData(pvcsOfSet(v)) {
		if inUse[index] != nil {
			continue
		}
		next := &v1alpha1.StatefulPod{Name: v1alpha1.PodName(v.name, index, incarnation), Spec: v1alpha1.StatefulPodSpec{Index: index}}
		for _, rename := range pvcRenames(v, next) {
			if !rename.lacksVolume() && rename.from.DeletionTimestamp == nil {
				all[index] = append(all[index], rename)
			}
		}
	}
	return all
}

// checkScaledInPVCs notes each rename, and adds a refusal for each obstacle.
func checkScaledInPVCs(v *view, r *report) {
	all := scaledInRenames(v)
	for _, index := range slices.Sorted(maps.Keys(all)) {
		for _, rename := range all[index] {
			r.addNote("PVC %s becomes %s, so that a later pod %s gets its data.", rename.from.Name, rename.name, v1alpha1.PodName(v.name, index, 0))
			checkPVCRename(v, rename, r)
			// The old PVC is also Lost once its PV belongs to the new one.
			hasBegun := rename.to != nil && !rename.isNameTaken()
			if rename.from.Status.Phase == corev1.ClaimLost && !hasBegun {
				r.addRefusal("PVC %s has lost its volume; restore that, or delete all PVCs of index %d", rename.from.Name, index)
			}
		}
	}
}

// renameScaledInPVCs returns the next step of those renames, or the zero step if none is left.
func renameScaledInPVCs(v *view) (next step) {
	all := scaledInRenames(v)
	if len(all) == 0 {
		return step{}
	}
	index := slices.Min(slices.Collect(maps.Keys(all)))
	if next := createRenamedPVCs(v, all[index]); !next.isZero() {
		return next
	}
	if next := bindRenamedPVCs(v, index, all[index]); !next.isZero() {
		return next
	}
	for _, rename := range all[index] {
		next.writes = append(next.writes, deleteWrite(rename.from))
	}
	return next
}
