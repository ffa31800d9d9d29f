package simulation

import (
	"fmt"
	"maps"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/test/simulation/apiserver"
	"assent.dev/assent/test/simulation/kubernetes"
)

// guardInvariants are what a labeled StatefulSet needs besides the other invariants: here Kubernetes acts too.
type guardInvariants struct {
	w *World
	// members are the pods that have been available and whose scale-in is not approved.
	members map[string]bool
	// taken are the Pods that the operator deleted and that have no successor yet, by name.
	taken map[string]taken
	// overtaken are, for a pod whose update has not become Ready yet, the higher pods that Kubernetes would have updated first.
	overtaken map[string][]string
	editedAt  time.Time
}

// taken is a delete under an approval.
type taken struct {
	// was is the Pod's revision, and approved that of its successor.
	was, approved string
	approvedAt    time.Time
	sent          time.Time
}

func newGuardInvariants(w *World) *guardInvariants {
	return &guardInvariants{w: w, members: map[string]bool{}, taken: map[string]taken{}, overtaken: map[string][]string{}}
}

// before looks at a write that is about to happen.
func (v *guardInvariants) before(wr apiserver.Write) {
	switch o := wr.After.(type) {
	case *appsv1.StatefulSet:
		if wr.Verb == apiserver.Update {
			v.editedAt = wr.Sent
		}
	case *v1alpha1.StatefulPod:
		v.members[o.Name] = o.Spec.State == v1alpha1.Running && (o.Status.EverAvailable || v.members[o.Name])
	case *corev1.Pod:
		if wr.Verb == apiserver.Create {
			v.podCreated(wr, o)
		} else if kubernetes.Available(o) {
			delete(v.overtaken, o.Name)
		}
	}
	if wr.Verb != apiserver.Delete {
		return
	}
	if pod, ok := wr.Before.(*corev1.Pod); ok && v.w.guarded.owns(pod) {
		v.podDeleted(wr, pod)
	}
	if wr.Kind == claimKind.Kind && wr.Actor == apiserver.GarbageCollector {
		v.w.watch.fail("PVC %s is lost with %s, without an approval", wr.Key.Name, wr.Before.GetOwnerReferences()[0].Name)
	}
}

// podDeleted: neither the StatefulSet controller nor an eviction takes a Pod that may run.
func (v *guardInvariants) podDeleted(wr apiserver.Write, pod *corev1.Pod) {
	if pod.DeletionTimestamp != nil || kubernetes.Ended(pod) {
		return
	}
	if wr.Actor == kubernetes.Controller || wr.Actor == evictionAPI && pod.Spec.NodeName != "" {
		v.w.watch.fail("%s deletes Pod %s without an approval", wr.Actor, pod.Name)
	}
	s := v.w.watch.statefulPod(pod.Name)
	if !ofOperator(wr) || s == nil || s.Spec.Grant == nil || s.Spec.State != v1alpha1.Running {
		return
	}
	a, _ := v.w.watch.approval(pod.Name, s.Spec.Grant)
	v.taken[pod.Name] = taken{was: kubernetes.RevisionOf(pod), approved: s.Spec.Revision, approvedAt: a.at, sent: wr.Sent}
	if s.Spec.Grant.Type != v1alpha1.Deployment || !kubernetes.Available(pod) {
		return
	}
	for _, p := range v.w.guarded.pods() {
		if kubernetes.Ordinal(p.Name) > kubernetes.Ordinal(pod.Name) && kubernetes.Available(p) && kubernetes.RevisionOf(p) != s.Spec.Revision {
			v.overtaken[pod.Name] = append(v.overtaken[pod.Name], p.Name)
		}
	}
}

// podCreated: a pod that the operator deleted comes back as approved, or as it was. Only an edit since the delete, or a
// failure since the approval, may change that.
func (v *guardInvariants) podCreated(wr apiserver.Write, pod *corev1.Pod) {
	t, was := v.taken[pod.Name]
	delete(v.taken, pod.Name)
	if !was || !v.editedAt.Before(t.sent) || !v.w.watch.misfortuneAt.Before(t.approvedAt) {
		return
	}
	if revision := kubernetes.RevisionOf(pod); revision != t.approved && revision != t.was {
		v.w.watch.fail("%s creates Pod %s at %s; approved was %s", wr.Actor, pod.Name, revision, t.approved)
	}
}

// missing names a pod that must come back and has not: a wanted one, or a member whose scale-in is not approved.
func (v *guardInvariants) missing() error {
	set, owed, pods := v.w.guarded.set(), maps.Clone(v.members), map[string]*corev1.Pod{}
	for i := range int(*set.Spec.Replicas) {
		owed[fmt.Sprintf("%s-%d", set.Name, kubernetes.FirstOrdinal(set)+i)] = true
	}
	for _, p := range v.w.guarded.pods() {
		if p.DeletionTimestamp == nil && !kubernetes.Ended(p) {
			pods[p.Name] = p
		}
	}
	for _, name := range slices.Sorted(maps.Keys(owed)) {
		if owed[name] && pods[name] == nil && !v.behindBrokenPod(set, name, pods) {
			return fmt.Errorf("pod %s does not come back", name)
		}
	}
	return nil
}

// behindBrokenPod says whether a wanted pod would be missing without Assent too: OrderedReady creates none above a pod that
// never gets Ready. That is no excuse if the lower pod hangs because it was updated out of order.
func (v *guardInvariants) behindBrokenPod(set *appsv1.StatefulSet, name string, pods map[string]*corev1.Pod) bool {
	if set.Spec.PodManagementPolicy == appsv1.ParallelPodManagement || !kubernetes.Wants(set, name) {
		return false
	}
	for lower, p := range pods {
		overtook := v.members[name] && slices.Contains(v.overtaken[lower], name)
		if kubernetes.Wants(set, lower) && kubernetes.Ordinal(lower) < kubernetes.Ordinal(name) && broken(p) && !overtook {
			return true
		}
	}
	return false
}
