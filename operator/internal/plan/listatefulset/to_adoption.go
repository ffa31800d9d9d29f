package listatefulset

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/workload"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// Found is what carries the set's label and is not owned by this very set: an earlier set's of its name, or nobody's, as after a restore
// from a backup, which brings no owners back.
type Found struct {
	Revisions    []v1alpha1.Revision
	Indexes      []v1alpha1.PodIndex
	StatefulPods []v1alpha1.StatefulPod
}

// Adoption lists the ownerless objects that the set adopts, ready to store. PodIndexes come last: once adopted, they
// are compared with the set's StatefulPods.
type Adoption struct {
	Revisions    []v1alpha1.Revision
	StatefulPods []v1alpha1.StatefulPod
	Indexes      []v1alpha1.PodIndex
}

// Empty says whether there is nothing to take over.
func (a Adoption) Empty() bool { return len(a.Revisions)+len(a.StatefulPods)+len(a.Indexes) == 0 }

// toAdoption takes over what has no owner and fits. What names an owner, whoever that is, is never taken: its set lives, is being deleted, or
// is gone, and then Kubernetes collects it. unfit says what stays without an owner, why, and what to do about it.
// Deleting restored objects and starting over would lose which volumes each pod has.
func toAdoption(in Input) (a Adoption, unfit []string) {
	for i := range in.Found.Revisions {
		if r := &in.Found.Revisions[i]; ownerless(r) && r.Spec.Set == in.Set.Name {
			a.Revisions = append(a.Revisions, *adopted(in.Set, r.DeepCopy()))
		}
	}
	for _, p := range preferred(in.Found.StatefulPods) {
		if !ownerless(p) || p.Spec.Set != in.Set.Name {
			continue
		}
		if why := misfit(in, a.StatefulPods, p); why != "" {
			unfit = append(unfit, fmt.Sprintf("StatefulPod %s has no owner and is not taken over: %s", p.Name, why))
			continue
		}
		a.StatefulPods = append(a.StatefulPods, *adopted(in.Set, asRestored(in.Set, p)))
	}
	for i := range in.Found.Indexes {
		x := &in.Found.Indexes[i]
		switch {
		case !ownerless(x) || x.Spec.Set != in.Set.Name:
		case x.Spec.Application != in.Set.ApplicationName():
			unfit = append(unfit, fmt.Sprintf("PodIndex %s has no owner and is not taken over: it is of application %s; delete it: kubectl delete podindex %s",
				x.Name, x.Spec.Application, x.Name))
		default:
			next := adopted(in.Set, x.DeepCopy())
			next.Spec.SetGeneration, next.Spec.Maintenance = 0, nil // generations begin anew with the set, and nodes ask again
			a.Indexes = append(a.Indexes, *next)
		}
	}
	return a, unfit
}

// asRestored is a StatefulPod as it can be taken over. One without its status may be from another cluster: nobody knows what became of its
// grant, and the nodes are others. Where members of the set have been up already, the ones that come later have missed what was written
// since, or were removed for good: they start only once that is approved.
func asRestored(set *v1alpha1.LiStatefulSet, p *v1alpha1.StatefulPod) *v1alpha1.StatefulPod {
	next := p.DeepCopy()
	if p.Status.ObservedGeneration > 0 {
		return next
	}
	next.Spec.Grant, next.Spec.Node, next.Spec.AvoidNodes, next.Spec.OutOfService = nil, "", nil, false
	if set.Status.EverAvailable != "" {
		next.Spec.State = v1alpha1.Stopped
	}
	return next
}

// restoredRestarts gives the restart ids of the Pods without an owner, by index.
func restoredRestarts(pods []corev1.Pod) map[int32]string {
	ids := map[int32]string{}
	for i := range pods {
		if pod := &pods[i]; ownerless(pod) {
			if index, ok := v1alpha1.IndexOf(pod.Labels); ok {
				ids[index] = pod.Labels[v1alpha1.LabelRestart]
			}
		}
	}
	return ids
}

func ownerless(o metav1.Object) bool {
	return len(o.GetOwnerReferences()) == 0 && o.GetDeletionTimestamp() == nil
}

func adopted[T metav1.Object](set *v1alpha1.LiStatefulSet, o T) T {
	o.SetOwnerReferences([]metav1.OwnerReference{*metav1.NewControllerRef(set, v1alpha1.GroupVersion.WithKind("LiStatefulSet"))})
	return o
}

// preferred sorts the StatefulPods of each index so that the one with the data comes first. That is the oldest running
// one, because a swap stops the old pod only after its replacement has been available. If all are stopped, it is the
// newest.
func preferred(statefulPods []v1alpha1.StatefulPod) []*v1alpha1.StatefulPod {
	list := make([]*v1alpha1.StatefulPod, len(statefulPods))
	for i := range statefulPods {
		list[i] = &statefulPods[i]
	}
	rank := func(p *v1alpha1.StatefulPod) int32 {
		if p.Spec.State == v1alpha1.Running {
			return p.Spec.Incarnation - 1<<30
		}
		return -p.Spec.Incarnation
	}
	slices.SortFunc(list, func(a, b *v1alpha1.StatefulPod) int {
		return cmp.Or(cmp.Compare(a.Spec.Index, b.Spec.Index), cmp.Compare(rank(a), rank(b)), strings.Compare(a.Name, b.Name))
	})
	return list
}

// misfit says why an ownerless StatefulPod is not adopted, and what to do; empty if it fits. An adopted pod starts at
// once. So it must be alone on its index, and its own claims must exist.
func misfit(in Input, taken []v1alpha1.StatefulPod, p *v1alpha1.StatefulPod) string {
	remove := "delete it: kubectl delete statefulpod " + p.Name
	if p.Spec.Application != in.Set.ApplicationName() {
		return fmt.Sprintf("it is of application %s; %s", p.Spec.Application, remove)
	}
	kind := workload.OfPod(p)
	if kind != workload.Of(in.Set) {
		return "another controller created its Pod; " + remove
	}
	for _, have := range slices.Concat(in.StatefulPods, taken) {
		if have.Spec.Index == p.Spec.Index {
			return fmt.Sprintf("index %d has %s; %s", p.Spec.Index, have.Name, remove)
		}
	}
	if p.Spec.State != v1alpha1.Running || !kind.Creates() {
		return ""
	}
	for _, name := range statefulpod.ClaimNames(p) {
		if why := unusable(in, p, name); why != "" {
			return fmt.Sprintf("%s; restore that PVC as it was, or let the pod begin with an empty volume: kubectl delete statefulpod %s", why, p.Name)
		}
	}
	return ""
}

// unusable says why a claim is not there for the pod; empty when it is.
func unusable(in Input, p *v1alpha1.StatefulPod, name string) string {
	for i := range in.Claims {
		c := &in.Claims[i]
		if c.Name != name {
			continue
		}
		index, _, ok := v1alpha1.IdentityOf(c.Labels)
		switch {
		case c.DeletionTimestamp != nil, statefulpod.LeftToCollector(c, in.Set.UID):
			return fmt.Sprintf("its PVC %s is being deleted", name)
		case !ok || index != p.Spec.Index:
			return fmt.Sprintf("its PVC %s has the labels of another pod", name)
		}
		return ""
	}
	return fmt.Sprintf("its PVC %s does not exist, or not with the label %s=%s", name, v1alpha1.LabelSet, in.Set.Name)
}

// predecessors names what an earlier set of this name has left and Kubernetes has yet to collect; empty when nothing.
func predecessors(f Found) string {
	var names []string
	for i := range f.Revisions {
		if !ownerless(&f.Revisions[i]) {
			names = append(names, "Revision "+f.Revisions[i].Name)
		}
	}
	for i := range f.Indexes {
		if !ownerless(&f.Indexes[i]) {
			names = append(names, "PodIndex "+f.Indexes[i].Name)
		}
	}
	for i := range f.StatefulPods {
		if !ownerless(&f.StatefulPods[i]) {
			names = append(names, "StatefulPod "+f.StatefulPods[i].Name)
		}
	}
	slices.Sort(names)
	return few(names)
}
