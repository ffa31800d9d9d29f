package statefulpod

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/unknownfields"
)

// nodeName is the only field of nodes that a selector may name.
const nodeName = "metadata.name"

// place says where the Pod may be: on the node that it has to return to, on none that it has to avoid, and else spread over
// nodes and zones.
func place(spod *v1alpha1.StatefulPod, spec *corev1.PodSpec) {
	var fields []corev1.NodeSelectorRequirement
	if spod.Spec.Node != "" {
		fields = append(fields, corev1.NodeSelectorRequirement{Key: nodeName, Operator: corev1.NodeSelectorOpIn, Values: []string{spod.Spec.Node}})
	}
	for _, n := range spod.Spec.AvoidNodes {
		if n != spod.Spec.Node && !hasData(spod, n) {
			fields = append(fields, corev1.NodeSelectorRequirement{Key: nodeName, Operator: corev1.NodeSelectorOpNotIn, Values: []string{n}})
		}
	}
	if len(fields) > 0 {
		requireAlso(spec, &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{MatchFields: fields}}})
	}
	if len(spec.TopologySpreadConstraints) == 0 && (spec.Affinity == nil || spec.Affinity.PodAntiAffinity == nil) {
		spread(spod, spec)
	}
}

// hasData says whether the StatefulPod's data can only be used on that node, so that avoiding it would be to wait for
// ever.
func hasData(spod *v1alpha1.StatefulPod, node string) bool {
	return spod.Status.NodeBound && spod.Status.Node == node
}

// nextPod is the Pod to create now. It names no node that it need not avoid: Karpenter adds no node for a Pod with matchFields or
// with a requirement on the hostname (Provisioner.Validate), and a Pod that names a node cannot return there after a reboot.
func nextPod(in Input) (*corev1.Pod, unknownfields.Fields, error) {
	spod := *in.StatefulPod
	spod.Spec.AvoidNodes = slices.DeleteFunc(slices.Clone(spod.Spec.AvoidNodes), func(n string) bool { return slices.Contains(in.Unavoided, n) })
	return ToPod(&spod, in.Revision)
}

// avoided are the nodes that a Pod without a node avoids because its StatefulPod says so.
func avoided(spod *v1alpha1.StatefulPod, pod *corev1.Pod) []string {
	required := requiredOf(pod)
	if !pending(pod) || required == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(spod.Spec.AvoidNodes), func(node string) bool {
		return !slices.ContainsFunc(required.NodeSelectorTerms, func(t corev1.NodeSelectorTerm) bool {
			return slices.ContainsFunc(t.MatchFields, func(f corev1.NodeSelectorRequirement) bool {
				return f.Operator == corev1.NodeSelectorOpNotIn && slices.Contains(f.Values, node)
			})
		})
	})
}

// misplaced says whether a Pod that no node has taken yet avoids a node that a new Pod would not: that node's maintenance is
// over, or it turns out to have the data. The Pod has never run, and its affinity cannot change.
func misplaced(in Input) bool {
	old := avoided(in.StatefulPod, in.Pod)
	if len(old) == 0 || in.Revision == nil {
		return false
	}
	next, _, err := nextPod(in)
	if err != nil {
		return false
	}
	still := avoided(in.StatefulPod, next)
	return slices.ContainsFunc(old, func(node string) bool { return !slices.Contains(still, node) })
}

// Selects says whether the Pod's node selector and required node affinity allow the node.
func Selects(pod *corev1.Pod, node *corev1.Node) bool {
	return labels.ValidatedSetSelector(pod.Spec.NodeSelector).Matches(labels.Set(node.Labels)) && matchesNode(requiredOf(pod), node)
}

func requiredOf(pod *corev1.Pod) *corev1.NodeSelector {
	if a := pod.Spec.Affinity; a != nil && a.NodeAffinity != nil {
		return a.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution
	}
	return nil
}

// requireAlso lets the pod be only where both what it requires and the selector allow it. The terms of each are alternatives.
func requireAlso(spec *corev1.PodSpec, also *corev1.NodeSelector) {
	spec.Affinity = cmp.Or(spec.Affinity, &corev1.Affinity{})
	spec.Affinity.NodeAffinity = cmp.Or(spec.Affinity.NodeAffinity, &corev1.NodeAffinity{})
	required := &spec.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution
	if *required == nil {
		*required = also.DeepCopy()
		return
	}
	var terms []corev1.NodeSelectorTerm
	for _, a := range (*required).NodeSelectorTerms {
		for _, b := range also.NodeSelectorTerms {
			if len(a.MatchExpressions)+len(a.MatchFields) == 0 || len(b.MatchExpressions)+len(b.MatchFields) == 0 {
				terms = append(terms, corev1.NodeSelectorTerm{}) // one of them matches no node
				continue
			}
			terms = append(terms, corev1.NodeSelectorTerm{
				MatchExpressions: slices.Concat(a.MatchExpressions, b.MatchExpressions), MatchFields: slices.Concat(a.MatchFields, b.MatchFields),
			})
		}
	}
	*required = &corev1.NodeSelector{NodeSelectorTerms: terms}
}

// spread puts the application's pods on different nodes and in different zones where there is room, and elsewhere rather than
// nowhere. Zones are no second spread constraint: the scheduler ignores nodes that lack a constraint's label, so that in a
// cluster without zones pods would not be spread over nodes either.
func spread(spod *v1alpha1.StatefulPod, spec *corev1.PodSpec) {
	pods := &metav1.LabelSelector{MatchLabels: map[string]string{v1alpha1.LabelApplication: spod.Spec.Application}}
	spec.TopologySpreadConstraints = []corev1.TopologySpreadConstraint{{
		MaxSkew: 1, TopologyKey: corev1.LabelHostname, WhenUnsatisfiable: corev1.ScheduleAnyway, LabelSelector: pods,
	}}
	spec.Affinity = cmp.Or(spec.Affinity, &corev1.Affinity{})
	spec.Affinity.PodAntiAffinity = &corev1.PodAntiAffinity{
		PreferredDuringSchedulingIgnoredDuringExecution: []corev1.WeightedPodAffinityTerm{{
			Weight: 100, PodAffinityTerm: corev1.PodAffinityTerm{TopologyKey: corev1.LabelTopologyZone, LabelSelector: pods},
		}},
	}
}
