package scan

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// changing labels would end the guard with the next upgrade.
var changing = regexp.MustCompile(`(?i)version|chart|hash|revision|checksum|generation|^assent\.dev/`)

// targets selects the group's sets and no other, by as few labels as name the cluster. It is nil if no labels do.
func (g *group) targets() *metav1.LabelSelector {
	naming, common := map[string]string{}, map[string]string{}
	var differing []metav1.LabelSelectorRequirement
	_, owner, _ := strings.Cut(g.members[0].owner, " ")
	for _, key := range slices.Sorted(maps.Keys(g.members[0].Labels)) {
		switch values := g.valuesOf(key); {
		case changing.MatchString(key) || slices.Contains(values, ""):
		case len(values) > 1:
			differing = append(differing, metav1.LabelSelectorRequirement{Key: key, Operator: metav1.LabelSelectorOpIn, Values: values})
		case values[0] == owner || slices.Contains([]string{labelInstance, labelName, labelComponent}, key):
			naming[key], common[key] = values[0], values[0]
		default:
			common[key] = values[0]
		}
	}
	tries := []*metav1.LabelSelector{{MatchLabels: naming}, {MatchLabels: common}}
	for i := range differing {
		tries = append(tries, &metav1.LabelSelector{MatchLabels: naming, MatchExpressions: differing[i : i+1]})
	}
	for _, try := range tries {
		stranger := func(s appsv1.StatefulSet) bool { return !g.has(s.Name) && selects(try, s.Labels) }
		if len(try.MatchLabels)+len(try.MatchExpressions) > 0 && !slices.ContainsFunc(g.Sets, stranger) {
			return try
		}
	}
	return nil
}

func (g *group) valuesOf(label string) (values []string) {
	for _, m := range g.members {
		values = append(values, m.Labels[label])
	}
	slices.Sort(values)
	return slices.Compact(values)
}
