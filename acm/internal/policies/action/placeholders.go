package action

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"net/url"
	"regexp"
	"strings"

	"k8s.io/apimachinery/pkg/api/validate/content"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/operator/api/v1alpha1"
)

const parameterPrefix = "parameters."

var placeholder = regexp.MustCompile(`\{[A-Za-z][A-Za-z0-9_.-]*\}`)

// placeholderValues are the values for the placeholders of one call.
type placeholderValues struct {
	application decision.ApplicationRef
	subject     string
	parameters  map[string]any
	// sample replaces every parameter while a Policy is validated.
	sample any
}

func valuesOf(a decision.ApplicationRef, need v1alpha1.Need) (placeholderValues, error) {
	v := placeholderValues{application: a, subject: need.Subject}
	if need.Parameters == nil {
		return v, nil
	}
	err := decodeJSON(need.Parameters.Raw, &v.parameters)
	return v, err
}

// decodeJSON decodes a document, and keeps its numbers as they are written.
func decodeJSON(raw []byte, into any) error {
	d := json.NewDecoder(bytes.NewReader(raw))
	d.UseNumber()
	return d.Decode(into)
}

// valueOf returns the value of one placeholder, which is given with its braces.
func (v placeholderValues) valueOf(found string) (any, error) {
	name := strings.Trim(found, "{}")
	switch {
	case name == "subject":
		return v.subject, nil
	case name == "application":
		return v.application.Name, nil
	case name == "namespace":
		return v.application.Namespace, nil
	case !strings.HasPrefix(name, parameterPrefix):
		return nil, fmt.Errorf("%.80s is not a placeholder; want {subject}, {application}, {namespace} or {parameters.NAME}", found)
	case v.sample != nil:
		return v.sample, nil
	case v.parameters[name[len(parameterPrefix):]] == nil:
		return nil, fmt.Errorf("%.80s: the rule's need has no such parameter", found)
	default:
		return v.parameters[name[len(parameterPrefix):]], nil
	}
}

// fillText replaces each placeholder with its escaped value. It makes one pass, so a value that looks like a placeholder stays text.
func (v placeholderValues) fillText(text string, escape func(string) (string, error)) (filled string, err error) {
	filled = placeholder.ReplaceAllStringFunc(text, func(found string) string {
		value, valueErr := v.valueOf(found)
		switch value.(type) {
		case map[string]any, []any:
			valueErr = fmt.Errorf("%.80s is a list or an object; want a text, a number or a boolean", found)
		}
		escaped, escapeErr := escape(fmt.Sprint(value))
		err = cmp.Or(err, valueErr, escapeErr)
		return escaped
	})
	return filled, err
}

func noEscape(value string) (string, error) { return value, nil }

// checkHostLabel returns the value unchanged if it is a DNS label.
func checkHostLabel(value string) (string, error) {
	if len(content.IsDNS1123Label(value)) > 0 {
		return "", fmt.Errorf("%.80q cannot be part of a host; want lower-case letters, digits and '-'", value)
	}
	return value, nil
}

// escapeForPath escapes a value for a path or a query. It rejects a value of only dots, since servers resolve dot segments even when they
// are escaped (RFC 3986, 6.2.2). It rejects an empty value, since an empty segment would name the whole collection.
func escapeForPath(value string) (string, error) {
	if strings.Trim(value, ".") == "" {
		return "", fmt.Errorf("%.80q cannot be part of a URL", value)
	}
	return strings.ReplaceAll(url.QueryEscape(value), "+", "%20"), nil
}

// fillJSON replaces the placeholders in the strings of a decoded document, in place. A string that is one placeholder takes the value's
// type. Keys stay as they are.
func (v placeholderValues) fillJSON(doc any) (_ any, err error) {
	switch doc := doc.(type) {
	case string:
		if doc != "" && placeholder.FindString(doc) == doc {
			return v.valueOf(doc)
		}
		return v.fillText(doc, noEscape)
	case []any:
		for i := range doc {
			doc[i], err = v.fillJSON(doc[i])
			if err != nil {
				return nil, err
			}
		}
	case map[string]any:
		for key := range doc {
			doc[key], err = v.fillJSON(doc[key])
			if err != nil {
				return nil, err
			}
		}
	}
	return doc, nil
}
