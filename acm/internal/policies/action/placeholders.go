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

// values fill the placeholders of one call.
type values struct {
	application decision.ApplicationRef
	subject     string
	parameters  map[string]any
	// sample stands for every parameter while a Policy is checked.
	sample any
}

func valuesOf(a decision.ApplicationRef, need v1alpha1.Need) (values, error) {
	v := values{application: a, subject: need.Subject}
	if need.Parameters == nil {
		return v, nil
	}
	err := decode(need.Parameters.Raw, &v.parameters)
	return v, err
}

// decode keeps numbers as they are written.
func decode(raw []byte, into any) error {
	d := json.NewDecoder(bytes.NewReader(raw))
	d.UseNumber()
	return d.Decode(into)
}

func (v values) lookUp(found string) (any, error) {
	switch name := strings.Trim(found, "{}"); {
	case name == "subject":
		return v.subject, nil
	case name == "application":
		return v.application.Name, nil
	case name == "namespace":
		return v.application.Namespace, nil
	case !strings.HasPrefix(name, parameterPrefix):
		return nil, fmt.Errorf("%.80s is no placeholder; want {subject}, {application}, {namespace} or {parameters.NAME}", found)
	case v.sample != nil:
		return v.sample, nil
	case v.parameters[name[len(parameterPrefix):]] == nil:
		return nil, fmt.Errorf("%.80s: the rule's need has no such parameter", found)
	default:
		return v.parameters[name[len(parameterPrefix):]], nil
	}
}

// fill replaces each placeholder once, so a value that looks like one stays text.
func (v values) fill(text string, escape func(string) (string, error)) (filled string, err error) {
	filled = placeholder.ReplaceAllStringFunc(text, func(found string) string {
		value, missing := v.lookUp(found)
		switch value.(type) {
		case map[string]any, []any:
			missing = fmt.Errorf("%.80s is a list or an object; want a text, a number or a boolean", found)
		}
		escaped, unfit := escape(fmt.Sprint(value))
		err = cmp.Or(err, missing, unfit)
		return escaped
	})
	return filled, err
}

func asItIs(value string) (string, error) { return value, nil }

func inHost(value string) (string, error) {
	if len(content.IsDNS1123Label(value)) > 0 {
		return "", fmt.Errorf("%.80q cannot be part of a host; want lower-case letters, digits and '-'", value)
	}
	return value, nil
}

// inPath escapes for a path and a query alike. Servers resolve dot segments even when they are escaped (RFC 3986, 6.2.2), and an
// empty segment would name the whole collection.
func inPath(value string) (string, error) {
	if strings.Trim(value, ".") == "" {
		return "", fmt.Errorf("%.80q cannot be part of a URL", value)
	}
	return strings.ReplaceAll(url.QueryEscape(value), "+", "%20"), nil
}

// fillJSON fills the texts of a decoded document in place. Keys stay as they are.
func (v values) fillJSON(doc any) (_ any, err error) {
	switch doc := doc.(type) {
	case string:
		if doc != "" && placeholder.FindString(doc) == doc {
			return v.lookUp(doc)
		}
		return v.fill(doc, asItIs)
	case []any:
		for i := range doc {
			if doc[i], err = v.fillJSON(doc[i]); err != nil {
				return nil, err
			}
		}
	case map[string]any:
		for key := range doc {
			if doc[key], err = v.fillJSON(doc[key]); err != nil {
				return nil, err
			}
		}
	}
	return doc, nil
}
