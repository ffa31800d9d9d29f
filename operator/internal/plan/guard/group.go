package guard

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// PolicyKind is the kind of a workload that is a group of pods. The Policy that selects them has its options, and owns its stand-in.
var PolicyKind = v1alpha1.GroupVersion.WithKind("Policy")

const (
	// maxGroup pods form one group. Its stand-in lists their names.
	maxGroup = 1000
	// maxNameLength is that of a LiStatefulSet.
	maxNameLength = 52
)

// IsGroup says whether the set stands in for pods that a Policy selects. A nil set does not.
func IsGroup(set *v1alpha1.LiStatefulSet) bool {
	return set.StandsIn() && set.Spec.Guards.Kind == PolicyKind.Kind
}

// Groups sorts the pods of one namespace into the groups that its Policies select.
type Groups struct {
	// Policies are those that select pods, the one that decides first.
	Policies []*v1alpha1.Policy
	// free are the StatefulSets that nothing guards, and taken the names of the others.
	free  map[types.UID]bool
	taken map[string]bool
}

// Groups needs the namespace's StatefulSets. A Policy that selects one of them selects no pods: the same labels are often on a
// chart's other pods too, which its rules are not about.
func (all Policies) Groups(sets []metav1.PartialObjectMetadata) Groups {
	g := Groups{free: map[types.UID]bool{}, taken: map[string]bool{}}
	forSets := map[string]bool{}
	for i := range sets {
		selecting := all.selecting(&sets[i], "")
		for _, p := range selecting {
			forSets[p.Name] = true
		}
		g.taken[sets[i].Name] = len(selecting) > 0 || metav1.HasLabel(sets[i].ObjectMeta, v1alpha1.LabelPolicy)
		g.free[sets[i].UID] = !g.taken[sets[i].Name] && sets[i].DeletionTimestamp == nil
	}
	for i := range all {
		p := &all[i]
		if _, err := Targets(p); err == nil && p.Spec.Targets != nil && !forSets[p.Name] && p.DeletionTimestamp == nil && p.Spec.Holds.Has(v1alpha1.HeldDrains) {
			g.Policies = append(g.Policies, p)
		}
	}
	slices.SortFunc(g.Policies, decidesFirst)
	return g
}

// Of is the Policy that selects the pod, and the name of its group; nil for a pod that is in none.
func (g Groups) Of(pod *corev1.Pod) (*v1alpha1.Policy, string) {
	if !g.mayJoin(pod) {
		return nil, ""
	}
	for _, p := range g.Policies {
		selector, err := Targets(p)
		if name := applicationOf(p, pod); err == nil && selector.Matches(labels.Set(pod.Labels)) && (name != "" || p.Spec.ApplicationLabel == "") {
			if name = cmp.Or(name, p.Name); g.taken[name] {
				name += "-pods"
			}
			return p, asName(name)
		}
	}
	return nil, ""
}

// mayJoin leaves out what never moves or comes back, and what Assent has in another way.
func (g Groups) mayJoin(pod *corev1.Pod) bool {
	hold, owner := v1alpha1.Hold(pod.Labels[v1alpha1.LabelGuard]), cmp.Or(metav1.GetControllerOfNoCopy(pod), &metav1.OwnerReference{})
	switch kind := schema.FromAPIVersionAndKind(owner.APIVersion, owner.Kind); {
	case statefulpod.Terminal(pod), kind.Group == "batch", kind.Group == appsv1.GroupName && kind.Kind == "DaemonSet", kind.Group == PolicyKind.Group:
		return false
	case kind == StatefulSetKind:
		return g.free[owner.UID]
	case owner.UID == "" && metav1.HasLabel(pod.ObjectMeta, appsv1.StatefulSetPodNameLabel): // its StatefulSet is being recreated
		return false
	}
	return hold != v1alpha1.HoldByPod
}

// applicationOf is the application that the Policy names for a StatefulSet or a pod; empty for none.
func applicationOf(p *v1alpha1.Policy, o metav1.Object) string {
	if value := o.GetLabels()[p.Spec.ApplicationLabel]; value != "" {
		return asName(value)
	}
	return p.Spec.Application
}

// asName makes a set's name of a label's value. Different values stay different.
func asName(value string) string {
	if len(value) <= maxNameLength && len(validation.IsDNS1123Label(value)) == 0 {
		return value
	}
	hash := fnv.New32a()
	hash.Write([]byte(value))
	name := strings.NewReplacer(".", "-", "_", "-").Replace(strings.ToLower(value))
	return fmt.Sprintf("%.*s-%08x", maxNameLength-9, name, hash.Sum32())
}

// group is what a workload of the kind Policy consists of.
type group struct {
	policy *v1alpha1.Policy
	pods   []corev1.Pod
}

// Workload is the group of that name among the pods, which the Policy's selector has found; nil if there is none. The set of that name
// may be nil. A group without pods lasts as long as one of their owners.
func (g Groups) Workload(p *v1alpha1.Policy, name string, pods []corev1.Pod, set *v1alpha1.LiStatefulSet) *Workload {
	pods = slices.DeleteFunc(slices.Clone(pods), func(pod corev1.Pod) bool {
		by, its := g.Of(&pod)
		return by != p || its != name
	})
	o := &unstructured.Unstructured{}
	o.SetGroupVersionKind(PolicyKind)
	o.SetNamespace(p.Namespace)
	o.SetName(name)
	o.SetUID(p.UID)
	o.SetGeneration(p.Generation)
	o.SetAnnotations(OptionsAmong(p.Annotations))
	w := &Workload{Unstructured: o, Selector: labels.Nothing(), group: &group{p, pods}}
	if len(w.Owners(set))+len(pods) == 0 {
		return nil
	}
	w.resolved = resolution{
		policy: p.Name, acm: p.Spec.ACM, targetedBy: p.Name, targetedUID: p.UID, found: true, holds: v1alpha1.Holds{v1alpha1.HeldDrains}, busyWhen: p.Spec.BusyWhen,
		observed: holdsNothing(p, IsGroup(set) && !Observes(set)), options: p.Spec.GuardOptions,
	}
	ofStatefulSet := slices.ContainsFunc(pods, func(pod corev1.Pod) bool { return g.free[cmp.Or(ownerOf(&pod), &metav1.OwnerReference{}).UID] })
	if len(p.Spec.Holds) > 1 || len(p.Spec.Holds) == 0 && ofStatefulSet {
		w.resolved.problem = fmt.Sprintf("Policy %s selects pods, and so holds only their drains; write spec.holds: [Drains], "+
			"or let spec.targets match a StatefulSet's own labels", p.Name)
	}
	return w
}

// OptionsAmong are the annotations of a Policy that are options of its groups.
func OptionsAmong(annotations map[string]string) map[string]string {
	found := maps.Clone(annotations)
	maps.DeleteFunc(found, func(key, _ string) bool {
		return !strings.HasPrefix(key, optionPrefix) || key == v1alpha1.AnnotationAnswered
	})
	return found
}

// GroupPods are the pods of a group, as the API server had them; ok is false for any other workload, and for nil.
func (w *Workload) GroupPods() (pods []corev1.Pod, ok bool) {
	if w == nil || w.group == nil {
		return nil, false
	}
	return w.group.pods, true
}

// podNames are for the admission policy: an eviction shows nothing of its pod but the name.
func (g *group) podNames(statefulPods []v1alpha1.StatefulPod) (names []string) {
	for i := range g.pods {
		names = append(names, g.pods[i].Name)
	}
	for i := range statefulPods { // it may come back while the operator is down
		names = append(names, statefulPods[i].Name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// groupIndices are those of a group's pods, and of as many missing ones as its size leaves room for. An owner may replace a pod by one of
// another name, so only the size tells whether a pod that is gone is missed.
func groupIndices(in Input, members []member) []int32 {
	used := map[int32]bool{}
	for _, m := range members {
		used[m.index] = true
	}
	indices := slices.Collect(maps.Keys(used))
	var moved, others []int32
	for i := range in.StatefulPods {
		switch s := &in.StatefulPods[i]; {
		case used[s.Spec.Index]:
		case statefulpod.Open(s):
			moved = append(moved, s.Spec.Index)
		default:
			others = append(others, s.Spec.Index)
		}
	}
	if len(indices)+len(moved) == 0 { // its owner has put it to sleep, which is no trouble to report
		return nil
	}
	for _, index := range slices.Concat(slices.Sorted(slices.Values(moved)), slices.Sorted(slices.Values(others))) {
		if used[index] = true; len(indices) < int(in.Workload.replicas) {
			indices = append(indices, index)
		}
	}
	for free := freeIndices(used); len(indices) < int(in.Workload.replicas); {
		indices = append(indices, free())
	}
	slices.Sort(indices)
	return indices
}
