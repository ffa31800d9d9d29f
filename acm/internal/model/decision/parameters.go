package decision

import (
	"fmt"
	"maps"
	"slices"

	acmv1 "assent.dev/assent/proto/acm/v1"
)

// Parameters validates the parameters that a policy gave for an approval.
// They must be an object of strings whose keys can be annotation names. Anything else is policy.malformed, and voids the approval.
func Parameters(value any) (map[string]string, *SystemError) {
	if value == nil {
		return nil, nil
	}
	object, ok := value.(map[string]any)
	if !ok {
		return nil, parameterError("parameters", value, "it is not an object")
	}
	if len(object) == 0 {
		return nil, nil
	}
	out := make(map[string]string, len(object))
	for _, key := range slices.Sorted(maps.Keys(object)) {
		text, ok := object[key].(string)
		if !ok {
			return nil, parameterError(fmt.Sprintf("parameters[%q]", key), object[key], "it is not a text")
		}
		out[key] = text
	}
	if err := acmv1.CheckParameters(out); err != nil {
		return nil, &SystemError{Code: CodePolicyMalformed, Message: err.Error()}
	}
	return out, nil
}

func parameterError(what string, value any, fault string) *SystemError {
	return &SystemError{Code: CodePolicyMalformed, Message: malformedReason(what, value, fault).Message}
}
