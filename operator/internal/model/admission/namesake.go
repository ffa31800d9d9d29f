package admission

import appsv1 "k8s.io/api/apps/v1"

// namesake refuses a move by hand that loses data. Both sets use the same claims. With retention Delete, Kubernetes
// deletes them as the StatefulSet makes room (updateClaimOwnerRefForSetAndPod in its controller).
func (r *review) namesake() {
	if r.Namesake == nil || len(r.Namesake.Spec.VolumeClaimTemplates) == 0 {
		return
	}
	const deletes = appsv1.DeletePersistentVolumeClaimRetentionPolicyType
	if p := r.Namesake.Spec.PersistentVolumeClaimRetentionPolicy; p != nil && (p.WhenScaled == deletes || p.WhenDeleted == deletes) {
		r.refuse("metadata.name: StatefulSet %s has this name, and deletes its PVCs as it makes room (persistentVolumeClaimRetentionPolicy); "+
			"to keep its pods and their data, run: kubectl assent take-over %[1]s", r.Set.Name)
	}
}
