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

// sameWhenEmpty are the fields of a template in which an empty object has the effect of a missing one. In other fields it may not:
// an empty labelSelector selects every pod, and a missing one selects none.
var sameWhenEmpty = []string{
	"affinity", "annotations", "capabilities", "dnsConfig", "labels", "lifecycle", "limits", "matchLabels", "metadata", "nodeAffinity",
	"nodeSelector", "options", "overhead", "podAffinity", "podAntiAffinity", "requests", "resources", "seLinuxOptions", "securityContext",
	"spec", "volumeAttributes", "windowsOptions",
}

// Possible reports whether a Pod of one template can be updated to the other without being recreated. Only labels, annotations,
// and the images, cpu and memory of containers and sidecars may differ. Otherwise why names the first field that prevents it,
// as a path in the template.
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
		fields[i], err = unknownfields.Decode(raw, &typed[i])
		if err != nil {
			return false, fmt.Sprintf("a template cannot be read: %v", err)
		}
		dropChangeable(fixed[i])
		dropEmpty(fixed[i])
	}
	path := firstDifference("", fixed[0], fixed[1])
	if path == "" {
		path = unknownfields.Difference(fields[0], fields[1])
	}
	if path != "" {
		return false, path + " differs"
	}
	if why := restartsTwice(&typed[0].Spec, &typed[1].Spec, changedImages(&typed[0].Spec, &typed[1].Spec)); why != "" {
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
			if !ok {
				continue
			}
			isSidecar := c["restartPolicy"] == string(corev1.ContainerRestartPolicyAlways)
			if list == "initContainers" && !isSidecar {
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

// dropEmpty removes from decoded JSON the members that equal missing ones: empty lists, nulls, and the empty objects of sameWhenEmpty.
func dropEmpty(value any) {
	switch v := value.(type) {
	case []any:
		for _, element := range v {
			dropEmpty(element)
		}
	case map[string]any:
		for name, member := range v {
			dropEmpty(member)
			if equalsMissing(name, member) {
				delete(v, name)
			}
		}
	}
}

func equalsMissing(name string, member any) bool {
	switch v := member.(type) {
	case map[string]any:
		return len(v) == 0 && slices.Contains(sameWhenEmpty, name)
	case []any:
		return len(v) == 0
	}
	return member == nil
}

// firstDifference returns the path of the first member in which two decoded JSON values differ, or "".
func firstDifference(path string, a, b any) string {
	switch x := a.(type) {
	case map[string]any:
		if y, ok := b.(map[string]any); ok {
			return memberDifference(path, x, y)
		}
		if b == nil {
			return cmp.Or(memberDifference(path, x, nil), path)
		}
	case []any:
		if y, ok := b.([]any); ok && len(x) == len(y) {
			for i := range x {
				if at := firstDifference(fmt.Sprintf("%s[%s]", path, elementName(x[i], i)), x[i], y[i]); at != "" {
					return at
				}
			}
			return ""
		}
	case nil:
		if y, ok := b.(map[string]any); ok {
			return cmp.Or(memberDifference(path, nil, y), path)
		}
		if b == nil {
			return ""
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
		if found := firstDifference(at, a[k], b[k]); found != "" {
			return found
		}
	}
	return ""
}

// elementName returns the name of a list's element for a path: its field name if it has one, and otherwise its position.
func elementName(element any, i int) string {
	if m, ok := element.(map[string]any); ok {
		if name, ok := m["name"].(string); ok {
			return name
		}
	}
	return fmt.Sprint(i)
}
