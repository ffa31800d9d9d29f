package workload

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/unknownfields"
	"assent.dev/assent/operator/internal/plan/guard"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// guarded is the stand-in of a workload whose own controller creates the pods, from whatever the workload says by then.
type guarded struct{}

// Indices are those that the guard has read from the workload.
func (guarded) Indices(set *v1alpha1.LiStatefulSet, _ int32) ([]int32, bool) {
	return guard.Indices(set)
}

// Member has no revision where the pod may stay as it is. A delete that its controller was refused becomes a restart.
func (k guarded) Member(set *v1alpha1.LiStatefulSet, m Member) v1alpha1.StagedIndex {
	g, i, pod := set.Spec.Guards, m.BySpec.Index, m.Pod
	e := v1alpha1.StagedIndex{Index: i, Presence: v1alpha1.Present}
	if pod == nil {
		if k.RollsOut(set, i) { // so that pods that are found together share one Operation
			e.Revision = g.Revision
		}
		return e
	}
	e.Restart = statefulpod.WantedRestart(pod)
	restarts := e.Restart != pod.Spec.Restart || e.Restart != "" && statefulpod.Open(pod)
	switch {
	// What is left of an earlier rollout may be broken. The controller would delete it too, and make it at the current revision.
	case restarts, g.Updates(pod) && (m.Leaves || g.TopDown && !m.Available):
		e.Revision = k.ComesBackAt(set, pod)
	case k.RollsOut(set, i), !g.Updates(pod) && (i >= g.Partition || statefulpod.Open(pod)):
		e.Revision = g.RevisionOf(i)
	}
	return e
}

// RollsOut follows the update strategy and its partition.
func (guarded) RollsOut(set *v1alpha1.LiStatefulSet, index int32) bool {
	return !set.Spec.Guards.OnDelete && index >= set.Spec.Guards.Partition
}

// Creates is false even where the guard makes a Pod in the controller's place: that Pod is the workload's.
func (guarded) Creates() bool { return false }

// Step only deletes.
func (guarded) Step(in statefulpod.Input) statefulpod.Plan { return statefulpod.MakeDeletes(in) }

// ComesBackAt is what the workload says; the approved revision where it says nothing.
func (guarded) ComesBackAt(set *v1alpha1.LiStatefulSet, pod *v1alpha1.StatefulPod) string {
	return cmp.Or(set.Spec.Guards.RevisionOf(pod.Spec.Index), pod.Spec.Revision)
}

// NextPod has none of our additions. Only a StatefulSet has Revisions: other kinds keep their templates to themselves.
func (guarded) NextPod(pod *v1alpha1.StatefulPod, revision *v1alpha1.Revision, others []corev1.Pod) (*corev1.Pod, unknownfields.Fields, error) {
	if revision == nil {
		return nil, unknownfields.Fields{}, nil
	}
	sibling := &corev1.Pod{}
	if i := slices.IndexFunc(others, func(p corev1.Pod) bool { return p.Labels[v1alpha1.LabelSet] == pod.Spec.Set }); i >= 0 {
		sibling = &others[i]
	}
	return guard.Successor(pod, revision, sibling)
}

// MayDelete reads the workload, which may have been edited since the approval. And a Pod that is to come back must not take its
// data with it: the guard is about to take such a claim back.
func (guarded) MayDelete(live Live, pod *v1alpha1.StatefulPod, present *corev1.Pod) (bool, error) {
	set, err := live.Set()
	if err != nil || !set.StandsIn() || metav1.GetControllerOf(set) == nil {
		return false, err
	}
	w, err := live.Workload(set)
	if err != nil || !guard.DoesAsGranted(w, set, pod, present) || !metav1.IsControlledBy(set, w) {
		return false, err
	}
	if vetoesGrant(w, set, pod.Spec.Grant) { // the stand-in hears of an owner's status only by asking
		return false, nil
	}
	if pod.Spec.State != v1alpha1.Running {
		return true, nil
	}
	for _, name := range w.ClaimNames(pod.Name) {
		if claim, err := live.Claim(name); err != nil || claim != nil && guard.GoesWithItsPod(claim) {
			return false, err
		}
	}
	return true, nil
}

// vetoesGrant reports whether the workload's owner holds the granted eviction. The grant may be nil.
func vetoesGrant(w *guard.Workload, set *v1alpha1.LiStatefulSet, grant *v1alpha1.Grant) bool {
	if grant == nil || !grant.Evicts || grant.Repair {
		return false
	}
	if grant.NearDeadline {
		return w.VetoesNearDeadline(set)
	}
	return w.Vetoes(set)
}
