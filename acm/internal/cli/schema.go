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
	input, inputErr := fs.ReadFile(policies.Files(), policies.InputSchema)
	facts, factsErr := fs.ReadFile(policies.Files(), policies.FactsSchema)
	documents := map[string]any{}
	for name, text := range map[string][]byte{"input": input, "facts": facts, "operation": operationSchema} {
		var document any
		parseErr := yaml.Unmarshal(text, &document)
		if err := errors.Join(inputErr, factsErr, parseErr); err != nil {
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

// findViolations validates a document against the named schema. It returns the innermost violations, sorted by path.
func (s schemas) findViolations(name string, doc any) []*jsonschema.ValidationError {
	var outermost *jsonschema.ValidationError
	if !errors.As(s.MustCompile(schemaBase+name).Validate(doc), &outermost) {
		return nil
	}
	all := []*jsonschema.ValidationError{outermost}
	for i := 0; i < len(all); i++ {
		all = append(all, all[i].Causes...)
	}
	slices.SortStableFunc(all, func(a, b *jsonschema.ValidationError) int {
		return slices.Compare(a.InstanceLocation, b.InstanceLocation)
	})
	return slices.DeleteFunc(all, func(v *jsonschema.ValidationError) bool { return len(v.Causes) > 0 })
}

// checkFile returns the mistakes in a file of facts or an operation, each with its line and what to write instead. decodeErr is the
// error of the file's strict decoder, which has no line and no advice. raw is the file's content, in which lines are looked up.
// text is the same document, perhaps encoded again, and is validated against the schema.
func checkFile(schema, file string, raw, text []byte, decodeErr error) error {
	var doc any
	var pathPrefix []string
	if jsonErr := json.Unmarshal(text, &doc); jsonErr != nil {
		if yamlErr := yaml.UnmarshalStrict(text, &doc); yamlErr != nil {
			return bundle.Problems{bundle.SyntaxProblem(file, raw, cmp.Or(decodeErr, jsonErr))}
		}
	}
	wrapper, _ := doc.(map[string]any)
	if schema == "facts" && wrapper["facts"] != nil {
		doc = wrapper["facts"]
		pathPrefix = []string{"facts"}
	}
	s := newSchemas()
	var found []error
	for _, v := range s.findViolations(schema, withoutBlanks(doc)) {
		const maxErrors = 5
		if len(found) < maxErrors && rejectsFile(v, schema, decodeErr == nil) {
			path, message := s.describeViolation(v)
			line := max(1, bundle.LineOf(raw, slices.Concat(pathPrefix, path)))
			found = append(found, fmt.Errorf("%s:%d: %s", file, line, message))
		}
	}
	if found == nil && decodeErr != nil {
		return bundle.Problems{bundle.SyntaxProblem(file, raw, decodeErr)}
	}
	return errors.Join(found...)
}

// rejectsFile reports whether a violation makes the file invalid. The schema of facts describes what a policy gets, and a handwritten
// file may leave out required fields. decoded is true if the strict decoder accepted the file.
func rejectsFile(v *jsonschema.ValidationError, schema string, decoded bool) bool {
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

// describeViolation returns a message for a violation, and the path in the document whose line shows it.
func (s schemas) describeViolation(v *jsonschema.ValidationError) (path []string, message string) {
	path = v.InstanceLocation
	schema := s.MustCompile(v.SchemaURL)
	at := cmp.Or(bundle.Dotted(path), "the document")
	want := schema.Description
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
