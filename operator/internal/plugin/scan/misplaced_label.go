package scan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/agnivade/levenshtein"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/guard"
)

// maxTypos is by how many letters a name may differ from the one that is meant.
const maxTypos = 2

// noteMisplacedLabel adds a to-do if a StatefulSet has no policy, although somebody has evidently tried to give it one.
func (a *advisor) noteMisplacedLabel(m *member) {
	if m.isPodGroup() {
		return
	}
	if a.policySelecting(m) != nil {
		a.noteIgnoredOptions(m)
		return
	}
	text := describeMisplacedLabel(m)
	if policy := m.Labels[v1alpha1.LabelPolicy]; policy != "" {
		text = cmp.Or(a.describeMisspelledPolicy(m, policy), a.describeOtherSystemsPolicy(m, policy))
		a.noteIgnoredOptions(m)
	}
	if text != "" {
		a.addToDo(ToDo{Text: text})
		a.access.HasMisplacedLabel = true
	}
}

// noteIgnoredOptions adds a to-do for each option of a guarded set that has no effect.
func (a *advisor) noteIgnoredOptions(m *member) {
	for _, problem := range guard.ReadOptions(m.StatefulSet, &v1alpha1.LiStatefulSetSpec{}) {
		a.addToDo(ToDo{Text: m.Name + ": " + problem})
	}
	if key := guard.Option("atOnce"); m.Labels[key] != "" {
		a.addToDo(ToDo{Text: fmt.Sprintf("%s has the label %s, which has no effect; write it as an annotation", m.Name, key)})
	}
}

// describeOtherSystemsPolicy returns a text if the label names another shipped policy than the one that fits the pods. Otherwise it returns "".
func (a *advisor) describeOtherSystemsPolicy(m *member, policy string) string {
	fitting := m.system
	if m.sentinels != nil {
		fitting = m.sentinels.system
	}
	if fitting == nil || fitting.Policy == policy || a.systems.Named(policy) == nil || a.policyNamed(policy) != nil || policy == podsOnly {
		return ""
	}
	return fmt.Sprintf("%s names policy %s, but its pods look like those of policy %s; if they are, write that into the label", m.Name, policy, fitting.Policy)
}

func describeMisplacedLabel(m *member) string {
	const want = "the label " + v1alpha1.LabelPolicy + " must be in the StatefulSet's own metadata.labels"
	template := &m.Spec.Template
	for _, place := range []struct {
		keys map[string]string
		has  string
	}{
		{m.Labels, "has the label %s"},
		{m.Annotations, "has the annotation %s"},
		{template.Labels, "has the label %s on its pod template, where a chart's podLabels puts it"},
		{template.Annotations, "has the annotation %s on its pod template"},
	} {
		for _, key := range slices.Sorted(maps.Keys(place.keys)) {
			if resemblesPolicyLabel(key) && place.keys[key] != "" {
				return fmt.Sprintf("%s "+place.has+". That guards nothing: %s", m.Name, key, want)
			}
		}
	}
	return ""
}

// resemblesPolicyLabel reports whether a key is the policy's label, has a typo in it, or has another domain, as assent.io/policy does.
func resemblesPolicyLabel(key string) bool {
	key = strings.ToLower(key)
	hasBothWords := strings.HasPrefix(key, "assent") && strings.HasSuffix(key, "policy")
	return hasBothWords || levenshtein.ComputeDistance(key, v1alpha1.LabelPolicy) <= maxTypos
}

// describeMisspelledPolicy returns a text if the policy is not known to exist, and a shipped one has almost its name. Otherwise it returns "".
func (a *advisor) describeMisspelledPolicy(m *member, policy string) string {
	if policy == podsOnly || a.systems.Named(policy) != nil || a.policyNamed(policy) != nil || a.setNamed(m.Name) != nil {
		return ""
	}
	for _, s := range a.systems {
		if levenshtein.ComputeDistance(strings.ToLower(policy), s.Policy) <= maxTypos {
			return fmt.Sprintf("%s names policy %q, and no such policy ships; did you mean %s?", m.Name, policy, s.Policy)
		}
	}
	return ""
}
