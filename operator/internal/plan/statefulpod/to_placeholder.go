package statefulpod

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
)

const (
	// noImage ends an image's name so that it cannot exist: nothing has this digest.
	noImage = "@sha256:0000000000000000000000000000000000000000000000000000000000000000"
	// noValue is what a placeholder has for labels that it needs to be counted among the pods of its own spread constraints. No Service or budget
	// selects it.
	noValue = "assent-placeholder"
)

// PlaceholderName is that of the Pod that asks the scheduler for a place for the StatefulPod's next one. No StatefulPod
// is named like that.
func PlaceholderName(spod string) string { return spod + "-place" }

// ToPlaceholder makes the Pod that asks the scheduler whether there is a place for the StatefulPod's next Pod while the
// present one runs. To the scheduler it is like that one; it has no volumes, no labels that anybody selects, and an
// image that cannot exist. The volumes that the next Pod finds again say where it can be.
func ToPlaceholder(spod *v1alpha1.StatefulPod, revision *v1alpha1.Revision, volumes []corev1.PersistentVolume) (*corev1.Pod, error) {
	next, _, err := ToPod(spod, revision) // an unknown field may need a volume, or make the placeholder count as a member
	if err != nil {
		return nil, err
	}
	s := &next.Spec
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Name: PlaceholderName(spod.Name), Namespace: spod.Namespace, OwnerReferences: next.OwnerReferences,
			Labels: map[string]string{v1alpha1.LabelPlaceFor: spod.Spec.Application},
		},
		Spec: corev1.PodSpec{
			Containers: idle(s.Containers), InitContainers: idle(s.InitContainers), Resources: s.Resources, ResourceClaims: s.ResourceClaims,
			NodeSelector: s.NodeSelector, Tolerations: s.Tolerations, SchedulerName: s.SchedulerName,
			PriorityClassName: s.PriorityClassName, PreemptionPolicy: s.PreemptionPolicy, RuntimeClassName: s.RuntimeClassName, OS: s.OS,
			HostNetwork: s.HostNetwork, SecurityContext: s.SecurityContext, ServiceAccountName: s.ServiceAccountName,
			AutomountServiceAccountToken: ptr.To(false), EnableServiceLinks: ptr.To(false), TerminationGracePeriodSeconds: ptr.To[int64](0),
		},
	}
	placeLikeNext(spod, pod, next)
	for i := range volumes {
		if a := volumes[i].Spec.NodeAffinity; a != nil && a.Required != nil {
			requireAlso(&pod.Spec, a.Required)
		}
	}
	return pod, nil
}

// idle are containers that need the same of a node and never run.
func idle(list []corev1.Container) []corev1.Container {
	var same []corev1.Container
	for i := range list {
		c := &list[i]
		same = append(same, corev1.Container{
			Name: c.Name, Image: repository(c.Image) + noImage, ImagePullPolicy: corev1.PullNever,
			Resources: c.Resources, Ports: c.Ports, SecurityContext: c.SecurityContext, RestartPolicy: c.RestartPolicy,
		})
	}
	return same
}

// repository is an image's name without tag and digest: policies say from where images may come.
func repository(image string) string {
	name, _, _ := strings.Cut(image, "@")
	if i := strings.LastIndex(name, ":"); i > strings.LastIndex(name, "/") {
		name = name[:i]
	}
	return name
}

// placeLikeNext takes over what the next Pod requires of its place among others; what it only prefers decides nothing. The present Pod, which will
// be gone, does not count.
func placeLikeNext(spod *v1alpha1.StatefulPod, pod, next *corev1.Pod) {
	if a := next.Spec.Affinity; a != nil {
		pod.Spec.Affinity = &corev1.Affinity{}
		if n := a.NodeAffinity; n != nil && n.RequiredDuringSchedulingIgnoredDuringExecution != nil {
			pod.Spec.Affinity.NodeAffinity = &corev1.NodeAffinity{RequiredDuringSchedulingIgnoredDuringExecution: n.RequiredDuringSchedulingIgnoredDuringExecution}
		}
		if p := a.PodAffinity; p != nil {
			pod.Spec.Affinity.PodAffinity = &corev1.PodAffinity{RequiredDuringSchedulingIgnoredDuringExecution: p.RequiredDuringSchedulingIgnoredDuringExecution}
		}
		if p := a.PodAntiAffinity; p != nil {
			pod.Spec.Affinity.PodAntiAffinity = &corev1.PodAntiAffinity{
				RequiredDuringSchedulingIgnoredDuringExecution: withoutPresent(spod, next, p.RequiredDuringSchedulingIgnoredDuringExecution),
			}
		}
	}
	for _, c := range next.Spec.TopologySpreadConstraints {
		if c.WhenUnsatisfiable == corev1.DoNotSchedule && c.LabelSelector != nil {
			c.LabelSelector = countsAs(next.Labels, keyed(c.LabelSelector, c.MatchLabelKeys, next.Labels), pod.Labels)
			c.LabelSelector.MatchExpressions = append(c.LabelSelector.MatchExpressions, notIndex(spod))
			c.MatchLabelKeys = nil
			pod.Spec.TopologySpreadConstraints = append(pod.Spec.TopologySpreadConstraints, c)
		}
	}
}

// withoutPresent are the terms without the present Pod. "Not this index of this set" is either not this set or not this index: one term each, since
// all of them have to hold.
func withoutPresent(spod *v1alpha1.StatefulPod, next *corev1.Pod, terms []corev1.PodAffinityTerm) []corev1.PodAffinityTerm {
	notSet := metav1.LabelSelectorRequirement{Key: v1alpha1.LabelSet, Operator: metav1.LabelSelectorOpNotIn, Values: []string{spod.Spec.Set}}
	others := []metav1.LabelSelectorRequirement{notSet, notIndex(spod)}
	if spod.Spec.Guarded { // its successor has none of our labels yet, and must not be kept from its place
		others = []metav1.LabelSelectorRequirement{{Key: appsv1.StatefulSetPodNameLabel, Operator: metav1.LabelSelectorOpNotIn, Values: []string{spod.Name}}}
	}
	var all []corev1.PodAffinityTerm
	for i := range terms {
		for _, not := range others {
			t := terms[i].DeepCopy()
			if t.LabelSelector == nil {
				break // it matches no pod
			}
			t.LabelSelector = keyed(t.LabelSelector, t.MatchLabelKeys, next.Labels)
			t.LabelSelector.MatchExpressions = append(t.LabelSelector.MatchExpressions, not)
			t.MatchLabelKeys = nil
			all = append(all, *t)
		}
	}
	return all
}

func notIndex(spod *v1alpha1.StatefulPod) metav1.LabelSelectorRequirement {
	return metav1.LabelSelectorRequirement{
		Key: v1alpha1.LabelIndex, Operator: metav1.LabelSelectorOpNotIn, Values: []string{strconv.Itoa(int(spod.Spec.Index))},
	}
}

// keyed is a copy of a selector that also asks for what the next Pod has under the keys.
func keyed(selector *metav1.LabelSelector, keys []string, next map[string]string) *metav1.LabelSelector {
	s := selector.DeepCopy()
	for _, k := range keys {
		if v, ok := next[k]; ok {
			s.MatchExpressions = append(s.MatchExpressions, metav1.LabelSelectorRequirement{Key: k, Operator: metav1.LabelSelectorOpIn, Values: []string{v}})
		}
	}
	return s
}

// countsAs makes the selector of a spread constraint match the placeholder if it matches the next Pod, which counts itself, and gives the placeholder
// the labels for that. Their value is one that only this selector knows.
func countsAs(next map[string]string, selector *metav1.LabelSelector, mine map[string]string) *metav1.LabelSelector {
	if s, err := metav1.LabelSelectorAsSelector(selector); err != nil || !s.Matches(labels.Set(next)) {
		return selector
	}
	for _, k := range slices.Sorted(maps.Keys(selector.MatchLabels)) {
		selector.MatchExpressions = append(selector.MatchExpressions, metav1.LabelSelectorRequirement{
			Key: k, Operator: metav1.LabelSelectorOpIn, Values: []string{selector.MatchLabels[k]},
		})
	}
	selector.MatchLabels = nil
	for i := range selector.MatchExpressions {
		e := &selector.MatchExpressions[i]
		switch e.Operator {
		case metav1.LabelSelectorOpIn:
			e.Values, mine[e.Key] = append(slices.Clone(e.Values), noValue), noValue
		case metav1.LabelSelectorOpExists:
			mine[e.Key] = noValue
		}
	}
	return selector
}
