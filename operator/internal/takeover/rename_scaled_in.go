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
// data-db-2, or on an empty one. So those PVCs are renamed too. Their PVs move between the two owners, when no scale-out can use them.

// scaledInData returns journal.ScaledIn for a set that still runs.
func scaledInData(v *view) map[int32]int32 {
	all := podindex.IncarnationsWithData(pvcsOfSet(v))
	inUse := spodstate.NewestByIndex(v.statefulPods.Items)
	maps.DeleteFunc(all, func(index, incarnation int32) bool { return incarnation == 0 || inUse[index] != nil })
	return all
}

// scaledInRenames returns the renames that are left, by index.
func scaledInRenames(v *view, data map[int32]int32) map[int32][]pvcRename {
	all := map[int32][]pvcRename{}
	for index, incarnation := range data {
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
	all := scaledInRenames(v, scaledInData(v))
	for _, index := range slices.Sorted(maps.Keys(all)) {
		for _, rename := range all[index] {
			r.addNote("PVC %s becomes %s, so that a later pod %s gets its data.", rename.from.Name, rename.name, v1alpha1.PodName(v.name, index, 0))
			checkPVCRename(v, rename, r)
			if rename.from.Status.Phase == corev1.ClaimLost {
				r.addRefusal("PVC %s has lost its volume; restore that, or delete all PVCs of index %d", rename.from.Name, index)
			}
		}
	}
}

// prepareScaledInPVCs returns the next step that creates the new PVCs. So a quota refuses them while the set still runs.
func prepareScaledInPVCs(v *view) step {
	all := scaledInRenames(v, scaledInData(v))
	var renames []pvcRename
	for _, index := range slices.Sorted(maps.Keys(all)) {
		renames = append(renames, all[index]...)
	}
	return createRenamedPVCs(v, renames)
}

// renameScaledInPVCs returns the next step of those renames for a deleted set, or the zero step if none is left.
func renameScaledInPVCs(v *view) (next step) {
	all := scaledInRenames(v, v.journal.ScaledIn)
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
