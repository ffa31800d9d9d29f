package drainable

import "encoding/json"

// MergeChecks returns the checks of a Policy with more checks on top, both as JSON objects. A text that is no object adds nothing.
func MergeChecks(checks, more string) string {
	var below, above map[string]any
	if json.Unmarshal([]byte(more), &above) != nil || above == nil {
		return checks
	}
	if json.Unmarshal([]byte(checks), &below) != nil {
		return more
	}
	merged, err := json.Marshal(mergeObjects(below, above))
	if err != nil {
		return checks
	}
	return string(merged)
}

func mergeObjects(below, above map[string]any) map[string]any {
	if below == nil {
		return above
	}
	for key, value := range above {
		if object, isObject := value.(map[string]any); isObject {
			existing, _ := below[key].(map[string]any)
			value = mergeObjects(existing, object)
		}
		below[key] = value
	}
	return below
}
