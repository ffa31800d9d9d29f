package listatefulset

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	"sigs.k8s.io/yaml"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/unknownfields"
)

// Template is a pod template that can be used.
type Template struct {
	// Canonical JSON: keys sorted, nulls dropped, nothing added. Equal templates have equal bytes.
	Canonical []byte
	// Decoded is the same as the API's type.
	Decoded corev1.PodTemplateSpec
	// Unknown are the fields that this type lacks: those of a newer Kubernetes, or typos. All are under spec.
	Unknown unknownfields.Fields
}

// reservedPrefix precedes the labels and annotations that are ours.
const reservedPrefix = "assent.dev/"

// ReadTemplate decodes spec.template. The error is for the user: it names the field and says what to do.
func ReadTemplate(raw []byte) (Template, error) { return ReadTemplateAt("spec.template", raw) }

// ReadTemplateAt decodes the template at a path, such as spec.canaries[new].template, as ReadTemplate does.
func ReadTemplateAt(path string, raw []byte) (Template, error) {
	canonical, err := Canonical(raw)
	if err != nil {
		return Template{}, fmt.Errorf("%s: %w", path, err)
	}
	t := Template{Canonical: canonical}
	t.Unknown, err = unknownfields.Decode(canonical, &t.Decoded)
	if err != nil {
		return Template{}, fmt.Errorf("%s: %w", path, err)
	}
	// Only fields under spec reach the API server. Without containers, a misspelled name is the likely cause.
	for _, field := range t.Unknown.Paths {
		if !strings.HasPrefix(field, "spec.") || len(t.Decoded.Spec.Containers) == 0 {
			return Template{}, fmt.Errorf("%s: unknown field %q; correct or remove the field", path, field)
		}
	}
	return t, validateTemplate(path, &t.Decoded)
}

// CanaryTemplate returns the template of the canary's pods, and the path by which errors name it. A patch applies to baseline.
func CanaryTemplate(baseline []byte, c *v1alpha1.Canary) (path string, raw []byte, err error) {
	if c.Patch == "" {
		return "spec.canaries[" + c.Name + "].template", c.Template.Raw, nil
	}
	path = "spec.canaries[" + c.Name + "].patch"
	patch, err := yaml.YAMLToJSONStrict([]byte(c.Patch))
	if err == nil {
		raw, err = strategicpatch.StrategicMergePatch(baseline, patch, corev1.PodTemplateSpec{})
	}
	if err != nil {
		return path, nil, fmt.Errorf("%s: %w; write a patch such as 'spec: {containers: [{name: main, image: db:2}]}'", path, err)
	}
	return path, raw, nil
}

// readCanaryTemplate decodes the result of CanaryTemplate.
func readCanaryTemplate(baseline []byte, c *v1alpha1.Canary) (Template, error) {
	path, raw, err := CanaryTemplate(baseline, c)
	if err != nil {
		return Template{}, err
	}
	return ReadTemplateAt(path, raw)
}

// validateTemplate rejects a template that can never run, or uses a reserved label or annotation. The API server checks the rest when a Pod is created.
func validateTemplate(path string, t *corev1.PodTemplateSpec) error {
	if len(t.Spec.Containers) == 0 {
		return fmt.Errorf("%s.spec.containers: at least one container is needed", path)
	}
	if p := t.Spec.RestartPolicy; p != "" && p != corev1.RestartPolicyAlways {
		return fmt.Errorf("%s.spec.restartPolicy: %s is not possible here; write Always or remove the field", path, p)
	}
	for _, m := range []struct {
		field  string
		values map[string]string
	}{{"labels", t.Labels}, {"annotations", t.Annotations}} {
		for _, k := range slices.Sorted(maps.Keys(m.values)) {
			isSetting := m.field == "annotations" && v1alpha1.IsSetting(k)
			if strings.HasPrefix(k, reservedPrefix) && !isSetting {
				return fmt.Errorf("%s.metadata.%s[%s]: names under %s are reserved for the operator; choose another", path, m.field, k, reservedPrefix)
			}
		}
	}
	return nil
}

// Canonical rewrites a JSON object with keys sorted and null members dropped. Numbers keep their text. It returns an error if raw
// is not exactly one object.
func Canonical(raw []byte) ([]byte, error) {
	d := json.NewDecoder(bytes.NewReader(raw))
	d.UseNumber()
	var value any
	if err := d.Decode(&value); err != nil {
		return nil, fmt.Errorf("reading JSON: %w", err)
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return nil, errors.New("more than one JSON value")
	}
	object, ok := value.(map[string]any)
	if !ok {
		return nil, errors.New("must be a JSON object")
	}
	dropNulls(object)
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(object); err != nil {
		return nil, fmt.Errorf("writing JSON: %w", err)
	}
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), nil
}

func dropNulls(value any) {
	switch v := value.(type) {
	case map[string]any:
		for k, member := range v {
			if member == nil {
				delete(v, k)
				continue
			}
			dropNulls(member)
		}
	case []any:
		for _, element := range v {
			dropNulls(element)
		}
	}
}
