package takeover

import (
	"bytes"
	"regexp"
	"slices"

	appsv1 "k8s.io/api/apps/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/listatefulset"
)

// reservedName matches one of the operator's labels or annotations in a template's JSON: in a selector, or in the downward API.
// The first group is set for an annotation of the downward API.
var reservedName = regexp.MustCompile(`(annotations\[)?["'](assent\.dev/[\w.-]+)["']`)

// statefulSetLabels has, for a label of the operator, the label of a StatefulSet's pods that serves the same purpose.
var statefulSetLabels = map[string]string{
	v1alpha1.LabelIndex:    appsv1.PodIndexLabel,
	v1alpha1.LabelRevision: appsv1.StatefulSetRevisionLabel,
	v1alpha1.LabelSet:      labelName,
}

// portableTemplate returns the template that the pods run, with a StatefulSet's labels in place of the operator's.
func portableTemplate(v *view, r *report) (listatefulset.Template, error) {
	raw := v.set.Spec.Template.Raw
	if name := v.set.Spec.Revision; name != "" {
		revision := findByName(v.revisions.Items, name)
		if revision != nil { // checkConsents reports a missing one
			r.addNote("The StatefulSet gets the template of Revision %s, which the pods run, and not spec.template.", name)
			raw = revision.Spec.Template.Raw
		}
	}
	seen := map[string]bool{}
	raw = reservedName.ReplaceAllFunc(raw, func(match []byte) []byte {
		groups := reservedName.FindSubmatch(match)
		name := string(groups[2])
		if !seen[name] {
			seen[name] = true
			checkReservedName(name, len(groups[1]) > 0, r)
		}
		if label := statefulSetLabels[name]; label != "" {
			return bytes.Replace(match, groups[2], []byte(label), 1)
		}
		return match
	})
	return listatefulset.ReadTemplate(raw)
}

// checkReservedName reports what becomes of one of the operator's names in a StatefulSet.
func checkReservedName(name string, isAnnotation bool, r *report) {
	// The operator writes the needs on a guarded StatefulSet's pods too, and the maintenance mark is on Nodes.
	stays := v1alpha1.IsSetting(name) || slices.Contains([]string{v1alpha1.AnnotationNeeds, v1alpha1.AnnotationMaintenance}, name)
	switch {
	case stays:
	case statefulSetLabels[name] != "":
		r.addNote("The template uses the label %s in place of %s.", statefulSetLabels[name], name)
	case isAnnotation:
		// The downward API gives an empty string for a missing annotation. The set, too, recreates a Pod without parameters.
		r.addNote("A StatefulSet's pods get no approval parameter %s. The present members restart without it; set the value yourself before you add one.", name)
	default:
		r.addRefusal("spec.template: it uses the label %s, which a StatefulSet's pods lack; use a label of your own", name)
	}
}
