package operation

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/draining"
	"assent.dev/assent/operator/internal/model/nodestate"
	"assent.dev/assent/operator/internal/model/pdb"
	"assent.dev/assent/operator/internal/model/podstate"
	"assent.dev/assent/operator/internal/model/spodstate"
	"assent.dev/assent/operator/internal/model/workload"
)

// evictionLapsed reports whether the step exists only for an eviction whose caller has been refused for good. The PodIndex shows that
// a moment later. The refusal and a grant are both written to the StatefulPod under an optimistic lock, so only one of them counts.
func (snap *snapshot) evictionLapsed(i *instance) bool {
	s := i.statefulPod()
	x := snap.indexes[i.op.Spec.PodIndex]
	if s == nil || x == nil {
		return false
	}
	isForDrain := i.op.Spec.Type == v1alpha1.Disrupt || snap.isUpdatedOnlyToLeaveNode(i)
	if !isForDrain || !draining.Lapsed(s) {
		return false
	}
	return slices.ContainsFunc(x.Spec.Maintenance, func(m v1alpha1.MaintenanceWish) bool {
		return m.Index == i.spec.Index && m.Cause == v1alpha1.CauseEviction
	})
}

// pdbRetry is when to check again a PDB that holds a step. The watch reports only a PDB that allows more disruptions.
const pdbRetry = 2 * time.Second

// usesEviction reports whether the step removes its pod through the Eviction API. A forced step does not, so it bypasses the PDBs.
func (snap *snapshot) usesEviction(i *instance) bool {
	if i.set == nil {
		return false
	}
	isForDrain := i.op.Spec.Type == v1alpha1.Disrupt || snap.isUpdatedOnlyToLeaveNode(i) || isDrainOnlyUpdate(i)
	return isForDrain && !snap.isForced(i)
}

// isDrainOnlyUpdate reports whether a Ready pod is updated only because of a drain. If that drain is canceled, the update is
// withdrawn a moment later, and must not bypass the PDBs meanwhile.
func isDrainOnlyUpdate(i *instance) bool {
	return i.op.Spec.Type == v1alpha1.Deployment && !workload.Of(i.set).RollsOut(i.set, i.spec.Index) && podstate.Ready(i.currentPod()) &&
		i.op.Spec.Target.Restart == i.statefulPod().Spec.Restart
}

// evictionObstacle returns a reason while the step's eviction is sure to fail, so that the database does not move its leader in vain.
// The Eviction API decides all other cases.
func (snap *snapshot) evictionObstacle(i *instance) v1alpha1.Reason {
	s := i.statefulPod()
	pod := i.currentPod()
	if s == nil || pod == nil || pod.DeletionTimestamp != nil || !snap.usesEviction(i) {
		return v1alpha1.Reason{}
	}
	if why := snap.pdbObstacle(i, pod); why.Code != "" {
		return why
	}
	refusal := s.Status.EvictionRefused
	refusedForThisPod := refusal != nil && s.Status.PodUID == string(pod.UID)
	if refusedForThisPod && snap.in.Now.Before(spodstate.NextEviction(refusal)) {
		return refusal.Reason
	}
	return v1alpha1.Reason{}
}

// pdbObstacle returns a reason if the users' PDBs hold the pod. A dry run looks past a PDB that the drain itself may open.
func (snap *snapshot) pdbObstacle(i *instance, pod *corev1.Pod) v1alpha1.Reason {
	verdict := JudgePDBs(snap.in, i.set.Name, pod)
	holds := podstate.Ready(pod) && !verdict.AwaitsEviction
	if snap.in.IsDryRun {
		holds = verdict.Blocks()
	}
	if !holds {
		return v1alpha1.Reason{}
	}
	return verdict.Reason()
}

// JudgePDBs returns what the users' PDBs do to the drain of a pod of the set.
func JudgePDBs(in Input, set string, pod *corev1.Pod) pdb.Verdict {
	var wanted int32
	for i := range in.Sets {
		if in.Sets[i].Name == set && draining.Surges(&in.Sets[i]) && podstate.Ready(pod) {
			return pdb.Verdict{Outcome: pdb.Allows} // the pod is replaced, and never evicted
		}
		wanted += ptr.Deref(in.Sets[i].Spec.Replicas, 1)
	}
	return pdb.Judge(pod, pdb.Cluster{
		PDBs:            workload.WithoutOwnPDB(set, in.PDBs),
		Pods:            in.Pods,
		MissingPods:     max(0, wanted-int32(len(in.Pods))),
		HasDrainCleaner: in.HasDrainCleaner,
		IsOpen: func(node string) bool {
			return !slices.ContainsFunc(in.Nodes, func(n corev1.Node) bool { return n.Name == node && nodestate.IsBeingEmptied(&n, nil) })
		},
		CanMove: func(other *corev1.Pod) bool {
			return !slices.ContainsFunc(in.StatefulPods, func(s v1alpha1.StatefulPod) bool { return s.Status.PodUID == string(other.UID) && s.Status.NodeBound })
		},
	})
}

// wakeForEviction schedules the reconciles at which a refused eviction is checked again.
func (snap *snapshot) wakeForEviction(i *instance, wakeAt func(time.Time)) {
	if r := i.lastDecision.Reasons; len(r) > 0 && (r[0].Kind == v1alpha1.KindPDB || r[0].Kind == v1alpha1.KindSecondPDB) {
		wakeAt(snap.in.Now.Add(pdbRetry))
	}
	if s := i.statefulPod(); s != nil && s.Status.EvictionRefused != nil {
		wakeAt(spodstate.NextEviction(s.Status.EvictionRefused))
	}
}
