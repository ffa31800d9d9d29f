package guard

import (
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/podstate"
	"assent.dev/assent/operator/internal/model/spodstate"
)

// recreateDelay is how long a Pod must be missing before a dry run checks why. It is also how old a finished Pod must be to be deleted.
// Otherwise a Pod that its node rejects at once would be recreated in a tight loop.
const recreateDelay = 5 * time.Second

// noDeletedOldPods makes revisionAtCreation return the revision for a Pod that is created now, before any further old pod is deleted.
const noDeletedOldPods = 0

// Recreation is a missing Pod of a StatefulSet.
type Recreation struct {
	Index    int32
	Revision string
	// Held is the StatefulPod of a Pod that the StatefulSet no longer wants. It must still be Running when the Pod is created.
	Held *v1alpha1.StatefulPod
	// Labels are ours. The other planners see no Pod without them, and would decide about a serving member as about a missing one.
	Labels map[string]string
	// DryRun is true if the StatefulSet controller should have created the Pod, and a dry run is to show why it has not. The controller's own
	// event may be lost: our refusals use up its rate limit for events.
	DryRun bool
}

// recreator finds the pods that Kubernetes would bring back without the guard, and does not with it.
type recreator struct {
	Input
	plan         *Plan
	pods         map[int32]*corev1.Pod
	statefulPods map[int32]*v1alpha1.StatefulPod
}

// planRecreations plans the missing Pods. It follows updateStatefulSet in Kubernetes.
func planRecreations(in Input, members []member, p *Plan) {
	w := in.Workload
	holdsRolloutsOrScaleIns := w.HoldsBack(v1alpha1.HeldRollouts) || w.HoldsBack(v1alpha1.HeldScaleIns)
	if w.statefulSet == nil || !holdsRolloutsOrScaleIns {
		return
	}
	r := recreator{Input: in, plan: p, pods: map[int32]*corev1.Pod{}, statefulPods: map[int32]*v1alpha1.StatefulPod{}}
	holdsScaleIns := w.HoldsBack(v1alpha1.HeldScaleIns)
	holdsSurplusPod := false
	for _, m := range members {
		r.pods[m.index] = m.pod
		if holdsScaleIns && !w.wantsOrdinal(m.index) && m.pod.DeletionTimestamp == nil {
			holdsSurplusPod = true
		}
	}
	for i := range in.StatefulPods {
		s := &in.StatefulPods[i]
		if !metav1.IsControlledBy(s, in.Set) {
			continue
		}
		r.statefulPods[s.Spec.Index] = s
		// The controller creates no pod beyond replicas. But until its scale-in is approved, the application counts on this one.
		if holdsScaleIns && !w.wantsOrdinal(s.Spec.Index) && s.Spec.State == v1alpha1.Running {
			r.planPod(Recreation{Index: s.Spec.Index, Revision: s.Spec.Revision, Held: s})
		}
	}
	if w.statefulSet.Spec.PodManagementPolicy == appsv1.ParallelPodManagement {
		r.planParallel(holdsSurplusPod)
	} else {
		r.planOrderedReady()
	}
}

// withoutRecreations removes from the plan all that needs the right to create pods. It returns which Pod stays missing for that reason,
// and what brings it back, or "". The Pod's PVCs stay.
func withoutRecreations(in Input, p *Plan) string {
	missing := slices.DeleteFunc(p.Recreations, func(r Recreation) bool { return r.DryRun })
	finished := p.Clear
	p.Recreations = nil
	p.Clear = nil
	var pod string
	switch {
	case len(missing) > 0:
		pod = v1alpha1.PodName(in.Workload.GetName(), missing[0].Index, 0)
	case len(finished) > 0:
		pod = finished[0].Name
	default:
		return ""
	}
	remedy := "make the pods below it Ready, or roll the update back"
	if needed := replicasWithHeldPods(in); needed > in.Workload.replicas {
		remedy = fmt.Sprintf("raise spec.replicas to %d", needed)
	}
	return fmt.Sprintf("pod %s is not recreated, because the operator may not create pods; its PVCs stay. For Kubernetes to recreate it, %s", pod, remedy)
}

// replicasWithHeldPods returns the replicas with which a StatefulSet wants all the pods whose scale-in is not approved yet.
func replicasWithHeldPods(in Input) (replicas int32) {
	for i := range in.StatefulPods {
		if s := &in.StatefulPods[i]; s.Spec.State == v1alpha1.Running {
			replicas = max(replicas, s.Spec.Index-firstOrdinal(in.Workload.statefulSet)+1)
		}
	}
	return replicas
}

// planParallel handles podManagementPolicy Parallel. While a surplus pod is held, it creates all missing Pods: since Kubernetes 1.38 the
// controller deletes surplus pods first, and gives up at our refusal.
// Otherwise it only plans a dry run of the first missing Pod.
func (r *recreator) planParallel(holdsSurplusPod bool) {
	for _, i := range r.Workload.wantedOrdinals() {
		if holdsSurplusPod {
			r.planPod(Recreation{Index: i, Revision: revisionAtCreation(r.Workload.statefulSet, i, noDeletedOldPods)})
		} else if r.pods[i] == nil {
			r.planDryRun(i)
			return
		}
	}
}

// planOrderedReady handles podManagementPolicy OrderedReady, where the controller stops at the lowest pod that is not Ready. Its own updates
// go from the top down, so a bad one keeps no other pod from coming back. Ours go in the policy's order, so this creates the first
// missing Pod above one that our update has left unready.
func (r *recreator) planOrderedReady() {
	blockedByOurUpdate := false
	for _, i := range r.Workload.wantedOrdinals() {
		pod := r.pods[i]
		s := r.statefulPods[i]
		switch {
		case podstate.Ready(pod) && !podstate.Terminal(pod):
			continue
		case r.isStuckAfterUpdate(pod, s):
			blockedByOurUpdate = true
			continue
		case blockedByOurUpdate && s != nil && (!spodstate.HasOpenGrant(s) || s.Spec.Grant.Type == v1alpha1.Disrupt):
			r.planPod(Recreation{Index: i, Revision: s.Spec.Revision}) // at its approved revision, since the new one may be broken
		case !blockedByOurUpdate && pod == nil:
			r.planDryRun(i)
		}
		return // only the first other pod that is not Ready is handled
	}
}

// isStuckAfterUpdate reports whether an unready Pod has not come up since we updated it. A drain may have moved it meanwhile, and the grant
// may have been revoked: the status then still shows a step that never finished.
func (r *recreator) isStuckAfterUpdate(pod *corev1.Pod, s *v1alpha1.StatefulPod) bool {
	if pod == nil || s == nil || podstate.Terminal(pod) {
		return false
	}
	open := spodstate.HasOpenGrant(s)
	if open && s.Spec.Grant.Type == v1alpha1.Deployment {
		return true
	}
	unfinished := open || s.Status.Acted != s.Status.Finished
	leftOldRevision := r.Workload.revisionOf(pod) != r.Workload.CurrentRevision()
	return unfinished && leftOldRevision
}

// planPod plans to create a missing Pod. If a finished Pod still has the name, it plans to delete that first.
func (r *recreator) planPod(missing Recreation) {
	pod := r.pods[missing.Index]
	switch {
	case pod == nil && r.pvcsAllowCreation(missing):
		missing.Labels = member{pod: &corev1.Pod{}, index: missing.Index, statefulPod: r.statefulPods[missing.Index]}.wantedPodLabels(r.Set, missing.Revision)
		r.plan.Recreations = append(r.plan.Recreations, missing)
		r.plan.requeueWithin(podRetry)
	case pod == nil, pod.DeletionTimestamp != nil, !podstate.Terminal(pod):
		// There is no finished Pod to delete.
	case r.Now.Sub(pod.CreationTimestamp.Time) < recreateDelay:
		r.plan.requeueWithin(podRetry)
	default:
		r.plan.Clear = append(r.plan.Clear, pod)
	}
}

// pvcsAllowCreation reports whether the Pod's PVCs let it be created. None may be terminating. A wanted Pod gets new PVCs for missing ones.
// A held surplus Pod needs all of its PVCs, since it is useless without its data.
func (r *recreator) pvcsAllowCreation(missing Recreation) bool {
	for _, name := range r.Workload.PVCNames(v1alpha1.PodName(r.Workload.GetName(), missing.Index, 0)) {
		at := slices.IndexFunc(r.PVCs, func(c corev1.PersistentVolumeClaim) bool { return c.Name == name })
		lostData := at < 0 && missing.Held != nil
		terminating := at >= 0 && r.PVCs[at].DeletionTimestamp != nil
		if lostData || terminating {
			return false
		}
	}
	return true
}

// planDryRun plans a dry run of a Pod once it has been missing for recreateDelay, to learn why the controller does not create it.
func (r *recreator) planDryRun(index int32) {
	if s := r.statefulPods[index]; s != nil {
		justWentDown := s.Status.Since != nil && r.Now.Sub(s.Status.Since.Time) < recreateDelay
		if s.Status.Available || justWentDown {
			r.plan.requeueWithin(recreateDelay)
			return
		}
	}
	revision := revisionAtCreation(r.Workload.statefulSet, index, noDeletedOldPods)
	r.plan.Recreations = append(r.plan.Recreations, Recreation{Index: index, Revision: revision, DryRun: true})
	r.plan.requeueWithin(problemRetry)
}
