package v1alpha1

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// plainPVCTemplate is a VolumeClaimTemplate without its methods.
type plainPVCTemplate VolumeClaimTemplate

// knownPVCFields maps the JSON name of each field of a PVC's spec that k8s.io/api knows to its position in the struct.
var knownPVCFields = func() map[string]int {
	names := map[string]int{}
	for at, f := range reflect.VisibleFields(reflect.TypeFor[corev1.PersistentVolumeClaimSpec]()) {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		names[name] = at
	}
	return names
}()

// hugeQuantity matches a quantity that only an earlier CRD has admitted. To parse or compare it takes time and memory by its value.
var hugeQuantity = regexp.MustCompile(`:\s*"[+-]?([0-9.]*[eE][+-]?[0-9]{3}|[0-9.]{66})`)

// UnmarshalJSON keeps in UnknownSpec what Spec has no field for.
func (t *VolumeClaimTemplate) UnmarshalJSON(raw []byte) error {
	read := struct {
		plainPVCTemplate
		Spec map[string]json.RawMessage `json:"spec"`
	}{}
	if err := json.Unmarshal(raw, &read); err != nil {
		return err
	}
	if hugeQuantity.Match(read.Spec["resources"]) {
		return errors.New("spec.resources: a quantity has too many digits, or too large an exponent")
	}
	*t = VolumeClaimTemplate(read.plainPVCTemplate)
	spec := reflect.ValueOf(&t.Spec).Elem()
	for name, value := range read.Spec {
		if at, known := knownPVCFields[name]; known {
			if err := json.Unmarshal(value, spec.Field(at).Addr().Interface()); err != nil {
				return fmt.Errorf("spec.%s: %w", name, err)
			}
			delete(read.Spec, name)
		}
	}
	if len(read.Spec) == 0 {
		return nil
	}
	unknown, err := json.Marshal(read.Spec)
	t.UnknownSpec = string(unknown)
	return err
}

// MarshalJSON writes UnknownSpec into spec.
func (t VolumeClaimTemplate) MarshalJSON() ([]byte, error) {
	if t.UnknownSpec == "" {
		return json.Marshal(plainPVCTemplate(t))
	}
	known, err := json.Marshal(t.Spec)
	if err != nil {
		return nil, err
	}
	spec := map[string]json.RawMessage{}
	if err := errors.Join(json.Unmarshal([]byte(t.UnknownSpec), &spec), json.Unmarshal(known, &spec)); err != nil {
		return nil, fmt.Errorf("joining Spec and UnknownSpec of PVC template %s: %w", t.Name, err)
	}
	return json.Marshal(struct {
		plainPVCTemplate
		Spec map[string]json.RawMessage `json:"spec"`
	}{plainPVCTemplate(t), spec})
}
