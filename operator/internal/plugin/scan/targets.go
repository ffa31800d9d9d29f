package scan

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"assent.dev/assent/operator/internal/plan/statefulpod"
)

var (
	// changing labels would end the guard with the next upgrade.
	changing = regexp.MustCompile(`(?i)version|chart|hash|revision|checksum|generation|^assent\.dev/`)
	// ofOnePod are labels that follow a pod's role, state or place. All pods may have the same value today.
	ofOnePod = regexp.MustCompile(`(?i)role|primary|master|leader|active|ready|stat(e|us)|index|ordinal|serial|node|zone|topology`)
	// describing labels say what a workload is. They keep out the jobs and poolers that its owner may add later.
	describing = regexp.MustCompile(`^app\.kubernetes\.io/(name|instance|component)$|^app(lication)?$|/(podRole|data|(component-|pod-)?type)$`)
)

// targets selects the group's sets or pods and no other, by as few labels as name the cluster. It is nil if no labels do.
func (g *group) targets() *metav1.LabelSelector {
	naming, common := map[string]string{}, map[string]string{}
	var differing []metav1.LabelSelectorRequirement
	_, owner, _ := strings.Cut(cmp.Or(g.runBy(), kindBare+" "+g.members[0].Name), " ")
	for _, key := range slices.Sorted(maps.Keys(g.members[0].Labels)) {
		switch values := g.valuesOf(key); {
		case changing.MatchString(key) || slices.Contains(values, ""):
		case g.ofPods() && !describing.MatchString(key) && (ofOnePod.MatchString(key) || values[0] != owner && g.hasPod(values[0])):
		case len(values) > 1:
			differing = append(differing, metav1.LabelSelectorRequirement{Key: key, Operator: metav1.LabelSelectorOpIn, Values: values})
		case values[0] == owner || describing.MatchString(key):
			naming[key], common[key] = values[0], values[0]
		default:
			common[key] = values[0]
		}
	}
	tries := []*metav1.LabelSelector{{MatchLabels: naming}, {MatchLabels: common}}
	// Users can override the recommended labels, but not an operator's own.
	own := maps.Clone(naming)
	maps.DeleteFunc(own, func(key, _ string) bool { return strings.HasPrefix(key, "app.kubernetes.io/") })
	if g.ofPods() && len(own) > 1 && slices.Contains(slices.Collect(maps.Values(own)), owner) {
		tries = slices.Insert(tries, 0, &metav1.LabelSelector{MatchLabels: own})
	}
	for i := range differing {
		tries = append(tries, &metav1.LabelSelector{MatchLabels: naming, MatchExpressions: differing[i : i+1]})
	}
	for _, try := range tries {
		if len(try.MatchLabels)+len(try.MatchExpressions) > 0 && !g.selectsStranger(try) {
			return try
		}
	}
	return nil
}

// selectsStranger counts any StatefulSet against a group of pods: targets that match one select no pods.
func (g *group) selectsStranger(targets *metav1.LabelSelector) bool {
	selector, err := metav1.LabelSelectorAsSelector(targets)
	set := func(s appsv1.StatefulSet) bool {
		return !g.has(s.Name) && (selector.Matches(labels.Set(s.Labels)) || g.ofPods() && selector.Matches(labels.Set(s.Spec.Template.Labels)))
	}
	pod := func(p corev1.Pod) bool {
		return selector.Matches(labels.Set(p.Labels)) && !g.hasPod(p.Name) && (!statefulpod.Terminal(&p) || isOwnedBy(&p, "Job"))
	}
	return err != nil || slices.ContainsFunc(g.Sets, set) || g.ofPods() && slices.ContainsFunc(g.Pods, pod)
}

func (g *group) hasPod(name string) bool {
	return slices.ContainsFunc(g.members, func(m *member) bool {
		return slices.ContainsFunc(m.pods, func(p *corev1.Pod) bool { return p.Name == name })
	})
}

func (g *group) valuesOf(label string) (values []string) {
	for _, m := range g.members {
		values = append(values, m.Labels[label])
	}
	slices.Sort(values)
	return slices.Compact(values)
}
