// Package unknownfields carries the fields of a template that k8s.io/api does not know, from the template to the request that
// creates an object. Only the API server can tell a field of a newer Kubernetes from a typo.
package unknownfields

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	kjson "sigs.k8s.io/json"

	"assent.dev/assent/operator/api/v1alpha1"
)

// Fields are what a Go type has dropped of a JSON object. The zero value has none.
type Fields struct {
	// Paths name them, such as spec.containers[0].foo.
	Paths []string
	// written is the whole object, and known is what the type has kept of it.
	written, known map[string]any
}

// Decode reads a JSON object into a type as the API server does: names are case-sensitive. An object without unknown
// fields is read only once.
func Decode(raw []byte, into any) (Fields, error) {
	if hugeQuantity.Match(raw) {
		var written any
		// Invalid JSON is reported below.
		if err := json.Unmarshal(raw, &written); err == nil {
			if err := CheckQuantities(written, reflect.TypeOf(into)); err != nil {
				return Fields{}, err
			}
		}
	}
	strict, err := kjson.UnmarshalStrict(raw, into, kjson.DisallowUnknownFields)
	if err != nil || len(strict) == 0 {
		return Fields{}, err
	}
	f := Fields{}
	for _, e := range strict {
		f.Paths = append(f.Paths, e.(kjson.FieldError).FieldPath()) //nolint:errorlint // UnmarshalStrict wraps none
	}
	if err := kjson.UnmarshalCaseSensitivePreserveInts(raw, &f.written); err != nil {
		return Fields{}, err
	}
	f.known, err = runtime.DefaultUnstructuredConverter.ToUnstructured(into)
	return f, err
}

// OfPVCTemplate returns the PVC fields in a template's UnknownSpec, which must not be empty.
func OfPVCTemplate(t *v1alpha1.VolumeClaimTemplate) (Fields, error) {
	return Decode([]byte(`{"spec":`+t.UnknownSpec+`}`), &corev1.PersistentVolumeClaim{})
}

// None reports whether there are no unknown fields.
func (f Fields) None() bool { return len(f.Paths) == 0 }

// AddTo converts an object that was built from the decoded one to a map, and adds the unknown fields where they were written. A field is
// left out if its parent is gone, such as a volume that a PVC has replaced.
func (f Fields) AddTo(made any) (map[string]any, error) {
	object, err := runtime.DefaultUnstructuredConverter.ToUnstructured(made)
	if err != nil {
		return nil, fmt.Errorf("converting %T: %w", made, err)
	}
	copyUnknownFields("", f.written, f.known, object)
	return object, nil
}

// Encode is AddTo as JSON.
func (f Fields) Encode(made any) ([]byte, error) {
	if f.None() {
		return json.Marshal(made)
	}
	object, err := f.AddTo(made)
	if err != nil {
		return nil, err
	}
	return json.Marshal(object)
}

// editedInPlace are the lists whose elements the operator changes. It keeps their order and number. In all other lists it
// only adds and removes whole elements.
var editedInPlace = []string{"containers", "initContainers", "nodeSelectorTerms", "volumeClaimTemplates"}

// copyUnknownFields copies into made every member that written has and known lacks, recursively. name is the JSON name of the three values.
func copyUnknownFields(name string, written, known, made any) {
	switch made := made.(type) {
	case map[string]any:
		w, _ := written.(map[string]any)
		k, _ := known.(map[string]any)
		for member, value := range w {
			if _, kept := k[member]; kept {
				copyUnknownFields(member, value, k[member], made[member])
			} else if _, set := made[member]; !set { // a known field with an empty value is dropped too, and may be set by now
				made[member] = runtime.DeepCopyJSONValue(value)
			}
		}
	case []any:
		w, _ := written.([]any)
		k, _ := known.([]any)
		for i := range min(len(w), len(k)) {
			at := 0 // made is cut after each match, so 0 is the element at the same position
			if !slices.Contains(editedInPlace, name) {
				at = slices.IndexFunc(made, func(element any) bool { return reflect.DeepEqual(element, k[i]) })
			}
			if at >= 0 && at < len(made) {
				copyUnknownFields("", w[i], k[i], made[at])
				made = made[at+1:]
			}
		}
	}
}

// Difference returns the path of an unknown field that only one of the two has, or that has different values; "" if there is none. An
// empty object counts as a value, as it does in emptyDir: {}.
func Difference(a, b Fields) string {
	x := a.valuesByPath()
	y := b.valuesByPath()
	for _, path := range slices.Sorted(slices.Values(slices.Concat(a.Paths, b.Paths))) {
		if !reflect.DeepEqual(x[path], y[path]) {
			return path
		}
	}
	return ""
}

// valuesByPath returns every written value, known or not, by its path.
func (f Fields) valuesByPath() map[string]any {
	all := map[string]any{}
	var walk func(path string, value any)
	walk = func(path string, value any) {
		all[path] = value
		switch value := value.(type) {
		case map[string]any:
			for member := range value {
				walk(path+"."+member, value[member])
			}
		case []any:
			for i := range value {
				walk(fmt.Sprintf("%s[%d]", path, i), value[i])
			}
		}
	}
	for member, value := range f.written {
		walk(member, value)
	}
	return all
}
