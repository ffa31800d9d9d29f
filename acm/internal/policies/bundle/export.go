package bundle

import (
	"bytes"
	"encoding/json"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/open-policy-agent/opa/v1/util"
)

const (
	// ExportFolder holds the files that are not part of the bundle. OPA reads hidden folders, and the ACM does not.
	ExportFolder = ".assent"
	// extendedFolder has the rules that the Policy extends.
	extendedFolder = "extends"
	ownRules       = "policy.rego"
	ownTests       = "policy" + testSuffix
)

// firstTests are exported for a Policy without tests. They are not imported into the Policy until somebody edits them.
const firstTests = `# The Policy has no tests yet. If you edit this file, it becomes its spec.tests.
test_options if acm.option_errors(data.apps.%[1]s.config) == set()

test_never_approves_blind if {
	every w in testing.blind("%[1]s") {
		d := testing.decide(testing.outputs(policy.deny, policy.defer, {x | x := policy.approve})) with input as w.input with data.facts as w.facts
		d.verdict != "approve"
	}
}
`

// uncompiledWith returns this bundle with an extension, and its result of Uncompiled.
func (c *Content) uncompiledWith(e Extension) (*Content, *Bundle, error) {
	base, err := c.Uncompiled()
	if err != nil {
		return nil, nil, err
	}
	whole, err := (&Loaded{Bundle: base, Content: c}).Extended(e)
	if err != nil {
		return nil, nil, err
	}
	b, err := whole.Uncompiled()
	if err != nil {
		return nil, nil, InSpec(ProblemsOf(err))
	}
	return whole, b, nil
}

// indentedJSON encodes a value for people to edit: indented, and without HTML escapes.
func indentedJSON(value any) ([]byte, error) {
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")
	if raw, is := value.(json.RawMessage); is { // decoded first, since it may have HTML escapes
		if err := util.UnmarshalJSON(raw, &value); err != nil {
			return nil, err
		}
	}
	err := encoder.Encode(value)
	return text.Bytes(), err
}

// writtenHeader matches what withHeader writes, also after opa fmt and with Windows line ends.
var writtenHeader = regexp.MustCompile(`^package [a-z0-9_.]+\s*\n(\s*import data\.(acm|acm\.testing|apps\.\w+ as policy|apps\.\w+_test\.collected)\s*\n)*`)

// withHeader returns the text of a Policy's field with the package line and the imports that the field may leave out.
func (b *Bundle) withHeader(file, text string) []byte {
	if packageLine.MatchString(text) {
		return []byte(text)
	}
	header := "package " + rootParent + "." + b.Manifest.Policy
	if file == inlineTests {
		header += testFolderSuffix
	}
	var imports []string
	if m, err := b.parseFile(file, []byte(text)); err == nil {
		for _, i := range m.Imports {
			addedByParser := i.Location == m.Package.Location
			if addedByParser {
				line := "import " + i.Path.String() + " as " + string(i.Alias)
				redundantAlias := " as " + path.Ext(i.Path.String())[1:]
				imports = append(imports, strings.TrimSuffix(line, redundantAlias)+"\n")
			}
		}
	}
	slices.Sort(imports)
	parts := slices.DeleteFunc([]string{header + "\n", strings.Join(imports, ""), text}, func(part string) bool { return part == "" })
	return []byte(strings.Join(parts, "\n"))
}
