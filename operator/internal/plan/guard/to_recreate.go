package guard

import (
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// recreateDelay is how long a Pod is missing before the API server is asked why, and how old a Pod must be to be cleared. Otherwise a
// Pod that its node rejects at once would be recreated in a tight loop.
const recreateDelay = 5 * time.Second

// Recreation is a missing Pod of a StatefulSet.
type Recreation struct {
	Index    int32
	Revision string
	// Held is the StatefulPod of a Pod that the StatefulSet no longer wants. It must still be Running when the Pod is created.
	Held *v1alpha1.StatefulPod
	// Labels are ours. The chain sees no Pod without them, and would decide about a serving member as about a missing one.
	Labels map[string]string
	// DryRun: the StatefulSet controller should have created the Pod. Its own event may be lost: our refusals use up its rate limit for
	// events.
	DryRun bool
}

// recreator finds the pods that Kubernetes would bring back without the guard, and does not with it.
type recreator struct {
	Input
	plan         *Plan
	pods         map[int32]*corev1.Pod
	statefulPods map[int32]*v1alpha1.StatefulPod
}

// recreate plans the missing Pods. It follows updateStatefulSet in Kubernetes.
func recreate(in Input, members []member, p *Plan) {
	w := in.Workload
	if w.statefulSet == nil || !w.HoldsBack(v1alpha1.HeldRollouts) && !w.HoldsBack(v1alpha1.HeldScaleIns) {
		return
	}
	r := recreator{Input: in, plan: p, pods: map[int32]*corev1.Pod{}, statefulPods: map[int32]*v1alpha1.StatefulPod{}}
	surplus, held := false, w.HoldsBack(v1alpha1.HeldScaleIns)
	for _, m := range members {
		r.pods[m.index] = m.pod
		surplus = surplus || held && !w.wants(m.index) && m.pod.DeletionTimestamp == nil
	}
	for i := range in.StatefulPods {
		s := &in.StatefulPods[i]
		if !metav1.IsControlledBy(s, in.Set) {
			continue
		}
		// The controller creates no pod beyond replicas. But until its scale-in is approved, the application counts on this one.
		if r.statefulPods[s.Spec.Index] = s; held && !w.wants(s.Spec.Index) && s.Spec.State == v1alpha1.Running {
			r.bring(Recreation{Index: s.Spec.Index, Revision: s.Spec.Revision, Held: s})
		}
	}
	if w.statefulSet.Spec.PodManagementPolicy == appsv1.ParallelPodManagement {
		r.parallel(surplus)
	} else {
		r.ordered()
	}
}

// parallel: since Kubernetes 1.38 the controller turns to surplus pods first, and gives up at our refusal.
func (r *recreator) parallel(surplus bool) {
	for _, i := range r.Workload.ordinals() {
		if surplus {
			r.bring(Recreation{Index: i, Revision: nextRevision(r.Workload.statefulSet, i, 0)})
		} else if r.pods[i] == nil {
			r.ask(i)
			return
		}
	}
}

// ordered: the controller stops at the lowest pod that is not Ready. Its own updates go from the top down, so a bad one keeps no
// other pod from coming back. Ours go in the policy's order.
func (r *recreator) ordered() {
	stoppedByUs := false
	for _, i := range r.Workload.ordinals() {
		pod, s := r.pods[i], r.statefulPods[i]
		switch {
		case statefulpod.Ready(pod) && !statefulpod.Terminal(pod):
			continue
		case r.hangs(pod, s):
			stoppedByUs = true
			continue
		case stoppedByUs && s != nil && (!statefulpod.Open(s) || s.Spec.Grant.Type == v1alpha1.Disrupt):
			r.bring(Recreation{Index: i, Revision: s.Spec.Revision}) // as it was: the new revision has not proven itself
		case !stoppedByUs && pod == nil:
			r.ask(i)
		}
		return
	}
}

// hangs says whether the Pod has not come up since we updated it. A drain may have moved it meanwhile, and the grant may have been
// taken back: the status still tells of a step that never finished.
func (r *recreator) hangs(pod *corev1.Pod, s *v1alpha1.StatefulPod) bool {
	if pod == nil || s == nil || statefulpod.Terminal(pod) {
		return false
	}
	open := statefulpod.Open(s)
	return open && s.Spec.Grant.Type == v1alpha1.Deployment ||
		(open || s.Status.Acted != s.Status.Finished) && r.Workload.revisionOf(pod) != r.Workload.CurrentRevision()
}

// bring creates a missing Pod, and first clears one that has ended.
func (r *recreator) bring(m Recreation) {
	pod := r.pods[m.Index]
	switch {
	case pod == nil && r.hasPVCs(m):
		m.Labels = member{pod: &corev1.Pod{}, index: m.Index, statefulPod: r.statefulPods[m.Index]}.labels(r.Set, m.Revision)
		r.plan.Recreations = append(r.plan.Recreations, m)
		r.plan.again(podRetry)
	case pod == nil, pod.DeletionTimestamp != nil, !statefulpod.Terminal(pod):
	case r.Now.Sub(pod.CreationTimestamp.Time) < recreateDelay:
		r.plan.again(podRetry)
	default:
		r.plan.Clear = append(r.plan.Clear, pod)
	}
}

// hasPVCs says whether the Pod would find its PVCs. A wanted Pod gets new ones. A held one is nothing without its data.
func (r *recreator) hasPVCs(m Recreation) bool {
	for _, name := range r.Workload.ClaimNames(v1alpha1.PodName(r.Workload.GetName(), m.Index, 0)) {
		at := slices.IndexFunc(r.PVCs, func(c corev1.PersistentVolumeClaim) bool { return c.Name == name })
		if at < 0 && m.Held != nil || at >= 0 && r.PVCs[at].DeletionTimestamp != nil {
			return false
		}
	}
	return true
}

// ask plans a dry run of a Pod that is overdue.
func (r *recreator) ask(index int32) {
	if s := r.statefulPods[index]; s != nil && (s.Status.Available || s.Status.Since != nil && r.Now.Sub(s.Status.Since.Time) < recreateDelay) {
		r.plan.again(recreateDelay)
		return
	}
	r.plan.Recreations = append(r.plan.Recreations, Recreation{Index: index, Revision: nextRevision(r.Workload.statefulSet, index, 0), DryRun: true})
	r.plan.again(problemRetry)
}
