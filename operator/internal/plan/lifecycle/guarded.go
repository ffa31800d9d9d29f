package lifecycle

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/unknownfields"
	"assent.dev/assent/operator/internal/plan/guard"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// guarded plans for a pod of a stand-in. The workload's own controller creates the Pod, from the workload's spec at that time.
type guarded struct{}

// Step plans only approved deletions.
func (guarded) Step(in statefulpod.Input) statefulpod.Plan { return statefulpod.MakeDeletes(in) }

// NextPod returns the Pod without the operator's additions. It returns nil without a Revision, which only a StatefulSet has.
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

// MayDelete reads the workload live, because it may have been edited since the approval. It also returns false if a Pod that is
// to come back has a PVC that would be deleted with it. The guard controller is about to remove that owner from the PVC.
func (guarded) MayDelete(live Live, pod *v1alpha1.StatefulPod, present *corev1.Pod) (bool, error) {
	set, err := live.Set()
	if err != nil || !set.StandsIn() || metav1.GetControllerOf(set) == nil {
		return false, err
	}
	w, err := live.Workload(set)
	if err != nil || !guard.DoesAsGranted(w, set, pod, present) || !metav1.IsControlledBy(set, w) {
		return false, err
	}
	if vetoesGrant(w, set, pod.Spec.Grant) { // the stand-in may lag, because the owner's status is polled
		return false, nil
	}
	if pod.Spec.State != v1alpha1.Running {
		return true, nil
	}
	for _, name := range w.PVCNames(pod.Name) {
		pvc, err := live.PVC(name)
		if err != nil {
			return false, err
		}
		if pvc != nil && guard.GoesWithItsPod(pvc) {
			return false, nil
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
