package inplace

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"assent.dev/assent/operator/internal/model/unknownfields"
)

// resizable are the resources that can change on a Pod that exists.
var resizable = []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory}

// Possible says whether a Pod made from one template can become what the other describes without being replaced: only
// images, cpu and memory of its containers and sidecars differ, besides labels and annotations. If not, why names the
// first field that stands against it, as a path in the template.
func Possible(from, to runtime.RawExtension) (ok bool, why string) {
	var fixed [2]map[string]any
	var typed [2]corev1.PodTemplateSpec
	var fields [2]unknownfields.Fields
	for i, raw := range [][]byte{from.Raw, to.Raw} {
		d := json.NewDecoder(bytes.NewReader(raw))
		d.UseNumber()
		if err := d.Decode(&fixed[i]); err != nil {
			return false, fmt.Sprintf("a template cannot be read: %v", err)
		}
		var err error
		if fields[i], err = unknownfields.Decode(raw, &typed[i]); err != nil {
			return false, fmt.Sprintf("a template cannot be read: %v", err)
		}
		dropChangeable(fixed[i])
	}
	if path := cmp.Or(difference("", fixed[0], fixed[1]), unknownfields.Difference(fields[0], fields[1])); path != "" {
		return false, path + " differs"
	}
	if why := restartsTwice(&typed[0].Spec, &typed[1].Spec, images(&typed[0].Spec, &typed[1].Spec)); why != "" {
		return false, why
	}
	return resizePossible(&typed[0].Spec, &typed[1].Spec)
}

// dropChangeable removes from a decoded template what may differ.
func dropChangeable(template map[string]any) {
	if metadata, ok := template["metadata"].(map[string]any); ok {
		delete(metadata, "labels")
		delete(metadata, "annotations")
	}
	spec, ok := template["spec"].(map[string]any)
	if !ok {
		return
	}
	for _, list := range []string{"containers", "initContainers"} {
		containers, _ := spec[list].([]any)
		for _, element := range containers {
			c, ok := element.(map[string]any)
			if !ok || list == "initContainers" && c["restartPolicy"] != string(corev1.ContainerRestartPolicyAlways) {
				continue // an init container has run already
			}
			delete(c, "image")
			dropResizable(c)
		}
	}
}

func dropResizable(container map[string]any) {
	resources, ok := container["resources"].(map[string]any)
	if !ok {
		return
	}
	for _, kind := range []string{"requests", "limits"} {
		if amounts, ok := resources[kind].(map[string]any); ok {
			for _, r := range resizable {
				delete(amounts, string(r))
			}
		}
	}
}

// difference is the path of the first member in which two decoded JSON values differ; empty when there is none. An empty
// object or list is the same as none.
func difference(path string, a, b any) string {
	if empty(a) && empty(b) {
		return ""
	}
	switch x := a.(type) {
	case map[string]any:
		if y, ok := b.(map[string]any); ok || b == nil {
			return memberDifference(path, x, y)
		}
	case []any:
		if y, ok := b.([]any); ok && len(x) == len(y) {
			for i := range x {
				if at := difference(fmt.Sprintf("%s[%s]", path, elementName(x[i], i)), x[i], y[i]); at != "" {
					return at
				}
			}
			return ""
		}
	case nil:
		if y, ok := b.(map[string]any); ok {
			return memberDifference(path, nil, y)
		}
	default:
		if a == b {
			return ""
		}
	}
	return path
}

func memberDifference(path string, a, b map[string]any) string {
	all := map[string]any{}
	maps.Copy(all, a)
	maps.Copy(all, b)
	for _, k := range slices.Sorted(maps.Keys(all)) {
		at := k
		if path != "" {
			at = path + "." + k
		}
		if found := difference(at, a[k], b[k]); found != "" {
			return found
		}
	}
	return ""
}

func empty(v any) bool {
	switch v := v.(type) {
	case nil:
		return true
	case map[string]any:
		for _, member := range v {
			if !empty(member) {
				return false
			}
		}
		return true
	case []any:
		return len(v) == 0
	}
	return false
}

// elementName names a list's element as people do: by its name if it has one.
func elementName(element any, i int) string {
	if m, ok := element.(map[string]any); ok {
		if name, ok := m["name"].(string); ok {
			return name
		}
	}
	return fmt.Sprint(i)
}
