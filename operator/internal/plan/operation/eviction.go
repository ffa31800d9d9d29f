package operation

import (
	"slices"
	"time"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/workload"
	"assent.dev/assent/operator/internal/plan/maintenance"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// evictionLapsed says whether the step serves only an eviction whose caller has been refused for good. The PodIndex hears of that a
// moment later. The refusal and a grant are both written to the StatefulPod under an optimistic lock, so only one of them counts.
func (snap *snapshot) evictionLapsed(i *instance) bool {
	s, x := i.statefulPod(), snap.indexes[i.op.Spec.PodIndex]
	if s == nil || x == nil || i.op.Spec.Type != v1alpha1.Disrupt && !snap.updatedToLeave(i) || !maintenance.Lapsed(s) {
		return false
	}
	return slices.ContainsFunc(x.Spec.Maintenance, func(m v1alpha1.MaintenanceWish) bool {
		return m.Index == i.spec.Index && m.Cause == v1alpha1.CauseEviction
	})
}

// pdbRetry is when to check again a PDB that holds a step. The watch reports only a PDB that allows more disruptions.
const pdbRetry = 2 * time.Second

// evicts says whether the step stands for an eviction. An override gets past the PDBs too.
func (snap *snapshot) evicts(i *instance) bool {
	return i.set != nil && (i.op.Spec.Type == v1alpha1.Disrupt || snap.updatedToLeave(i) || leftOverUpdate(i)) && !snap.forced(i)
}

// leftOverUpdate says whether only a drain has asked for the update of a serving pod. If that drain is called off, the update is
// withdrawn a moment later, and must not get past the PDBs meanwhile.
func leftOverUpdate(i *instance) bool {
	return i.op.Spec.Type == v1alpha1.Deployment && !workload.Of(i.set).RollsOut(i.set, i.spec.Index) && statefulpod.Ready(i.pod()) &&
		i.op.Spec.Target.Restart == i.statefulPod().Spec.Restart
}

// mayEvict holds a step while its eviction is sure to fail, so that no leader moves in vain. The Eviction API decides all else.
func (snap *snapshot) mayEvict(i *instance) v1alpha1.Reason {
	s, pod := i.statefulPod(), i.pod()
	if s == nil || pod == nil || pod.DeletionTimestamp != nil || !snap.evicts(i) {
		return v1alpha1.Reason{}
	}
	_, pdbs := workload.PDBsOf(pod, i.set.Name, snap.in.PDBs)
	if statefulpod.Ready(pod) && (len(pdbs) > 1 || len(pdbs) == 1 && pdbs[0].Status.DisruptionsAllowed == 0) {
		return workload.HeldBy(pdbs)
	}
	if r := s.Status.EvictionRefused; r != nil && s.Status.PodUID == string(pod.UID) && snap.in.Now.Before(statefulpod.NextEviction(r)) {
		return r.Reason
	}
	return v1alpha1.Reason{}
}

// wakeForEviction schedules the reconciles at which a refused eviction is checked again.
func (snap *snapshot) wakeForEviction(i *instance, consider func(time.Time)) {
	if r := i.lastDecision.Reasons; len(r) > 0 && (r[0].Kind == v1alpha1.KindPDB || r[0].Kind == v1alpha1.KindSecondPDB) {
		consider(snap.in.Now.Add(pdbRetry))
	}
	if s := i.statefulPod(); s != nil && s.Status.EvictionRefused != nil {
		consider(statefulpod.NextEviction(s.Status.EvictionRefused))
	}
}
