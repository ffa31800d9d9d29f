package cli

import (
	"cmp"
	_ "embed" // for the schema of an operation
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"
	"sigs.k8s.io/yaml"

	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/policies"
)

//go:embed operation.schema.yaml
var operationSchema []byte

// schemas are the JSON schemas "input", "facts" and "operation". Not safe for concurrent use.
type schemas struct{ *jsonschema.Compiler }

const schemaBase = "acm://schema/"

// schemaDocuments returns the parsed schemas by name. It panics if one is broken: all are built in.
var schemaDocuments = sync.OnceValue(func() map[string]any {
	input, noInput := fs.ReadFile(policies.Files(), policies.InputSchema)
	facts, noFacts := fs.ReadFile(policies.Files(), policies.FactsSchema)
	documents := map[string]any{}
	for name, text := range map[string][]byte{"input": input, "facts": facts, "operation": operationSchema} {
		var document any
		unread := yaml.Unmarshal(text, &document)
		if err := errors.Join(noInput, noFacts, unread); err != nil {
			panic(err)
		}
		documents[name] = document
	}
	return documents
})

func newSchemas() schemas {
	s := schemas{jsonschema.NewCompiler()}
	for name, document := range schemaDocuments() {
		if err := s.AddResource(schemaBase+name, document); err != nil {
			panic(err)
		}
	}
	return s
}

// violations lists what is wrong with a document, sorted by path.
func (s schemas) violations(name string, doc any) []*jsonschema.ValidationError {
	all := make([]*jsonschema.ValidationError, 1)
	if !errors.As(s.MustCompile(schemaBase+name).Validate(doc), &all[0]) {
		return nil
	}
	for i := 0; i < len(all); i++ {
		all = append(all, all[i].Causes...)
	}
	slices.SortStableFunc(all, func(a, b *jsonschema.ValidationError) int {
		return slices.Compare(a.InstanceLocation, b.InstanceLocation)
	})
	return slices.DeleteFunc(all, func(v *jsonschema.ValidationError) bool { return len(v.Causes) > 0 })
}

// checkFile says what is wrong in a file of facts or an operation, in which line, and what to write instead. decoding
// is the error of the file's strict decoder, which tells neither. raw is the file. text is what is validated.
func checkFile(schema, file string, raw, text []byte, decoding error) error {
	var doc any
	var above []string
	if err := json.Unmarshal(text, &doc); err != nil && yaml.UnmarshalStrict(text, &doc) != nil {
		return bundle.Problems{bundle.SyntaxProblem(file, raw, cmp.Or(decoding, err))}
	}
	if wrapper, _ := doc.(map[string]any); schema == "facts" && wrapper["facts"] != nil {
		doc, above = wrapper["facts"], []string{"facts"}
	}
	s := newSchemas()
	var found []error
	for _, v := range s.violations(schema, withoutBlanks(doc)) {
		const most = 5
		if len(found) < most && counts(v, schema, decoding == nil) {
			path, message := s.describe(v)
			found = append(found, fmt.Errorf("%s:%d: %s", file, max(1, bundle.LineOf(raw, slices.Concat(above, path))), message))
		}
	}
	if found == nil && decoding != nil {
		return bundle.Problems{bundle.SyntaxProblem(file, raw, decoding)}
	}
	return errors.Join(found...)
}

// counts tells whether a violation refuses a file. The schema of facts says what a policy gets; a person may write less.
func counts(v *jsonschema.ValidationError, schema string, decoded bool) bool {
	switch v.ErrorKind.(type) {
	case *kind.Required, *kind.Minimum:
		return schema == "operation"
	case *kind.Type, *kind.Format, *kind.AdditionalProperties:
		return !decoded
	case *kind.Enum:
		return true
	}
	return false
}

// withoutBlanks drops keys whose value is null or "", since such a value means the default.
func withoutBlanks(doc any) any {
	switch v := doc.(type) {
	case nil:
		return map[string]any{}
	case []any:
		for i := range v {
			v[i] = withoutBlanks(v[i])
		}
	case map[string]any:
		maps.DeleteFunc(v, func(_ string, value any) bool { return value == nil || value == "" })
		for _, value := range v {
			withoutBlanks(value)
		}
	}
	return doc
}

var typeNames = map[string]string{
	"object": "keys with values", "array": "a list", "string": "a text", "number": "a number", "integer": "a whole number", "boolean": "true or false",
}

// describe words a violation, and gives the path whose line shows it.
func (s schemas) describe(v *jsonschema.ValidationError) (path []string, message string) {
	path, schema := v.InstanceLocation, s.MustCompile(v.SchemaURL)
	at, want := cmp.Or(bundle.Dotted(path), "the document"), schema.Description
	switch k := v.ErrorKind.(type) {
	case *kind.AdditionalProperties:
		key := slices.Min(k.Properties)
		return append(path, key), "unknown field " + bundle.Suggest(key, slices.Sorted(maps.Keys(schema.Properties)))
	case *kind.Enum:
		return path, "unknown " + at + " " + bundle.Suggest(fmt.Sprint(k.Got), strings.Fields(fmt.Sprintln(k.Want...)))
	case *kind.Minimum:
		return path, fmt.Sprintf("%s is %s, at least %s is needed", at, k.Got.RatString(), k.Want.RatString())
	case *kind.Required:
		return path, strings.TrimPrefix(bundle.Dotted(path)+": "+want, ": ")
	case *kind.Type:
		if schema.Format == nil {
			want = typeNames[k.Want[0]]
		}
		return path, fmt.Sprintf("%s is %s, want %s", at, typeNames[k.Got], want)
	case *kind.Format:
		return path, fmt.Sprintf("%s is %q, want %s", at, k.Got, want)
	}
	return path, v.Error()
}
