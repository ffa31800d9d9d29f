package takeover

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/unknownfields"
	"assent.dev/assent/operator/internal/plan/listatefulset"
)

// keptUnknownPath matches the places in a StatefulSet whose unknown fields a LiStatefulSet can hold.
var keptUnknownPath = regexp.MustCompile(`^spec\.(template\.spec\..+|volumeClaimTemplates\[\d+\]\.spec\.\w+)$`)

// templates are the parts of a StatefulSet that may have unknown fields.
type templates struct {
	Spec struct {
		Template json.RawMessage `json:"template"`
		PVCs     []pvcSpec       `json:"volumeClaimTemplates"`
	} `json:"spec"`
}

type pvcSpec struct {
	Spec json.RawMessage `json:"spec"`
}

// readUnknown finds the unknown fields in the JSON of a StatefulSet's spec.
func (v *view) readUnknown(specJSON []byte) (err error) {
	v.specJSON = specJSON
	v.unknown, err = unknownfields.Decode(specJSON, &appsv1.StatefulSet{})
	if err != nil {
		return fmt.Errorf("reading the templates of %s: %w", v.name, err)
	}
	return nil
}

// unknownOf returns the fields that the Go type of an object lacks. A LiStatefulSet keeps those in its own fields.
func (v *view) unknownOf(o client.Object) unknownfields.Fields {
	if typeOf(o) == statefulSetKind {
		return v.unknown
	}
	return unknownfields.Fields{}
}

// copyUnknownToSet copies the StatefulSet's unknown fields into the set. It adds a refusal for each one that the set cannot hold.
func copyUnknownToSet(v *view, set *v1alpha1.LiStatefulSet, r *report) error {
	if v.unknown.None() {
		return nil
	}
	for _, path := range v.unknown.Paths {
		if !keptUnknownPath.MatchString(path) {
			r.addRefusal("%s: this field would be lost; remove it, or use a newer Assent", path)
		}
	}
	var old templates
	if err := json.Unmarshal(v.specJSON, &old); err != nil {
		return err
	}
	for i, c := range old.Spec.PVCs {
		var read v1alpha1.VolumeClaimTemplate
		if err := json.Unmarshal(fmt.Appendf(nil, `{"spec":%s}`, c.Spec), &read); err != nil {
			return err
		}
		set.Spec.VolumeClaimTemplates[i].UnknownSpec = read.UnknownSpec
	}
	fields, err := unknownfields.Decode(old.Spec.Template, &corev1.PodTemplateSpec{})
	if err != nil {
		return err
	}
	converted := &corev1.PodTemplateSpec{}
	if err := json.Unmarshal(set.Spec.Template.Raw, converted); err != nil {
		return err
	}
	raw, err := fields.Encode(converted)
	if err != nil {
		return err
	}
	set.Spec.Template.Raw, err = listatefulset.Canonical(raw)
	return err
}

// recordUnknownOfSet records the set's unknown fields for the StatefulSet, in the view and in the journal.
func recordUnknownOfSet(v *view, template listatefulset.Template, j *journal) error {
	var next templates
	next.Spec.Template = template.Canonical
	for _, c := range v.set.Spec.VolumeClaimTemplates {
		next.Spec.PVCs = append(next.Spec.PVCs, pvcSpec{json.RawMessage(cmp.Or(c.UnknownSpec, "{}"))})
	}
	specJSON, err := json.Marshal(next)
	if err != nil {
		return err
	}
	if err := v.readUnknown(specJSON); err != nil {
		return err
	}
	if !v.unknown.None() {
		j.Templates = specJSON
	}
	return nil
}
