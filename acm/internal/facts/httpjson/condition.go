package httpjson

import (
	"context"
	"encoding/json"
)

// CheckCondition returns an error if the text is no jq program.
func CheckCondition(source string) error {
	_, err := mappingOf(source)
	return err
}

// EvaluateCondition reports whether a team's jq program gives true for a body. The program gets a body that is no JSON as a string.
func EvaluateCondition(ctx context.Context, namespace, source string, body []byte) (bool, error) {
	m, err := mappingOf(source)
	if err != nil {
		return false, err
	}
	var answer any = string(body)
	if json.Valid(body) {
		answer = json.RawMessage(body) // only the sandbox decodes it
	}
	value, err := m.applyInSandbox(ctx, namespace, answer, variables{}, false)
	return value == true, err
}

// mappingOf compiles a jq program.
func mappingOf(source string) (m Mapping, _ error) {
	quoted, err := json.Marshal(source)
	if err != nil {
		return m, err
	}
	err = m.UnmarshalJSON(quoted)
	return m, err
}
