package bundle

import (
	"cmp"
	"encoding/json"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/open-policy-agent/opa/v1/ast"
	"github.com/open-policy-agent/opa/v1/util"
)

// The files that hold the texts of a Policy's fields. Problems and explanations show these names.
const (
	inlineRules = "spec.rego"
	inlineTests = "spec" + testSuffix
	dataName    = "data.json"
)

// Extension is what a Policy adds to a bundle.
type Extension struct {
	// Name is the prefix of the revision.
	Name string
	// These are JSON objects, or empty.
	Checks, Collectors, Groups, Recordings []byte
	// Overrides is a JSON list, or empty.
	Overrides   []byte
	Rego, Tests string
}

// Extended returns the content of the bundle with the extension. The bundle's tests are left out: they assume its own thresholds.
func (l *Loaded) Extended(e Extension) (*Content, error) {
	c := &Content{Files: map[string][]byte{}, ofPolicy: true}
	for rel, raw := range l.Content.Files {
		if !strings.HasSuffix(rel, testSuffix) && strings.HasSuffix(rel, regoSuffix) {
			c.Files[path.Join(l.Content.Name, rel)] = raw
		}
	}
	if renamed := l.Content.renamedHelpers(l.Bundle.Manifest.Policy, e.Rego+"\n"+e.Tests); renamed != nil {
		c.Files[path.Join(l.Content.Name, renamedHelpersFile)] = renamed
	}
	if e.Rego != "" {
		c.Files[inlineRules] = []byte(e.Rego)
	}
	if e.Tests != "" {
		c.Files[inlineTests] = []byte(e.Tests)
	}
	onlyThresholds := e.Rego == "" && e.Tests == "" && len(e.Collectors)+len(e.Groups)+len(e.Recordings) == 0
	if onlyThresholds && l.Bundle.Compiler != nil {
		c.sameRules = l.Bundle
	}
	var manifest map[string]any
	err := util.UnmarshalJSON(l.Content.Files[manifestName], &manifest)
	if err != nil {
		return nil, err
	}
	root := l.Bundle.Manifest.Root
	manifest["revision"], manifest["roots"] = e.Name, []string{root, root + testFolderSuffix}
	manifest, err1 := mergeObjectAt(manifest, e.Collectors, "metadata", "assent", "collectors")
	manifest, err2 := mergeObjectAt(manifest, e.Groups, "metadata", "assent", "groups")
	data, err3 := mergeObjectAt(l.Bundle.Data, l.Bundle.withFirmCaps(e.Checks), rootParent, l.Bundle.Manifest.Policy, "config", "checks")
	data, err4 := appendOverridesAt(data, l.Bundle.withFirmCaps(e.Overrides), rootParent, l.Bundle.Manifest.Policy, "config", "overrides")
	if err := cmp.Or(err1, err2, err3, err4, checkRecordings(e.Recordings)); err != nil {
		return nil, err
	}
	l.correctExtension(c, data)
	if len(e.Recordings) > 0 {
		c.Files[l.Bundle.Manifest.testDataFile(recordingsKey)] = e.Recordings
	}
	c.Files[manifestName], err1 = json.Marshal(manifest)
	c.Files[dataName], err2 = json.Marshal(data)
	c.Digest = c.digestWithCorrections()
	return c, cmp.Or(err1, err2)
}

// OnlyThresholds reports whether only thresholds differ from a compiled bundle. The content then has no Rego or jq of a team.
func (c *Content) OnlyThresholds() bool { return c.sameRules != nil }

// mergeObjectAt returns doc with the JSON object raw merged in at a path. doc is not changed.
func mergeObjectAt(doc map[string]any, raw []byte, at ...string) (map[string]any, error) {
	if len(raw) == 0 {
		return doc, nil
	}
	var over map[string]any
	if err := util.UnmarshalJSON(raw, &over); err != nil {
		return nil, problemsIn("spec."+at[len(at)-1], "want an object")
	}
	return Merge(doc, nestAtPath(over, at)), nil
}

// appendOverridesAt returns doc with the entries of the JSON list raw appended to its list at a path. doc is not changed.
func appendOverridesAt(doc map[string]any, raw []byte, at ...string) (map[string]any, error) {
	if len(raw) == 0 {
		return doc, nil
	}
	var added []any
	if err := util.UnmarshalJSON(raw, &added); err != nil {
		return nil, problemsIn("spec.overrides", "want a list such as [{match: {type: disruption}, checks: {pace: false}}]")
	}
	own, _ := objectIn(doc, at[:len(at)-1]...)[at[len(at)-1]].([]any)
	return Merge(doc, nestAtPath(slices.Concat([]any{}, own, added), at)), nil
}

// nestAtPath wraps a value in one object for each key of the path. It returns nil if the path is empty and the value is no object.
func nestAtPath(value any, at []string) map[string]any {
	for _, key := range slices.Backward(at) {
		value = map[string]any{key: value}
	}
	return objectIn(value)
}

// Merge returns a new object. Objects are merged key by key, and any other value of over replaces that of base.
func Merge(base, over map[string]any) map[string]any {
	merged := make(map[string]any, len(base)+len(over))
	maps.Copy(merged, base)
	for k, v := range over {
		a, okA := merged[k].(map[string]any)
		b, okB := v.(map[string]any)
		switch {
		case okB:
			merged[k] = Merge(a, b)
		case okA && v == true:
			// true enables a check. If the check is already enabled, its thresholds stay.
		default:
			merged[k] = v
		}
	}
	return merged
}

// InSpec returns the problems of an Extended content with the Policy's fields in place of file names.
func InSpec(found []Problem) Problems {
	out := slices.Clone(found)
	for i := range out {
		p := &out[i]
		switch {
		case p.File == inlineTests:
			p.File = "spec.tests"
		case strings.HasSuffix(p.File, testFolderSuffix+"/"+recordingsKey+"/"+dataName):
			p.File = "spec.recordings"
			p.Line = 0
		case p.File == dataName:
			p.moveToSpecField("checks")
		case p.File == manifestName:
			p.moveToSpecField("collectors")
		}
	}
	return out
}

// moveToSpecField points a problem of data.json or of the manifest at a Policy's field. The message may name another field than the
// given one, or a path below it.
func (p *Problem) moveToSpecField(field string) {
	at, cause, _ := strings.Cut(strings.TrimPrefix(p.Message, "metadata.assent."), ": ")
	switch {
	case strings.HasPrefix(at, "groups"):
		field = "groups"
	case strings.HasPrefix(at, "overrides["):
		field = "overrides"
	}
	p.File = "spec." + field
	p.Line = 0
	isBelowField := strings.HasPrefix(at, field+".") || strings.HasPrefix(at, field+"[")
	if isBelowField && cause != "" {
		p.File = "spec." + at
		p.Message = cause
	}
}

var packageLine = regexp.MustCompile(`(?m)^\s*package\s`)

// parseFile parses one file of the bundle. To the text of a Policy's field it adds the package line and the imports that the field may
// leave out.
func (b *Bundle) parseFile(file string, raw []byte) (*ast.Module, error) {
	if !isPolicyField(file) || packageLine.Match(raw) {
		return parseRego(file, raw)
	}
	name := b.Manifest.Policy
	imports := map[ast.Var]ast.Ref{"acm": DataRef(libraryRoot)}
	if file == inlineTests {
		imports["testing"], imports["policy"] = DataRef(libraryRoot, "testing"), DataRef(rootParent, name)
		name += testFolderSuffix
		if b.recordingsByName() != nil {
			imports[collectedKey] = DataRef(rootParent, name, collectedKey)
		}
	}
	m, err := parseRego(file, append([]byte("package "+rootParent+"."+name+"\n"), raw...))
	if err != nil {
		found := ProblemsOf(err)
		for i := range found {
			found[i].Line = max(found[i].Line-1, 0)
		}
		return nil, found
	}
	// The added package line has moved everything down by one line. Nodes may share a location.
	moved := map[*ast.Location]bool{nil: true}
	ast.WalkNodes(m, func(n ast.Node) bool {
		if at := n.Loc(); !moved[at] {
			moved[at] = true
			at.Row = max(at.Row-1, 1)
		}
		return false
	})
	ast.WalkRefs(m, func(ref ast.Ref) bool {
		head, _ := ref[0].Value.(ast.Var)
		if imports[head] == nil || len(ref) <= 1 {
			return false
		}
		imported := slices.ContainsFunc(m.Imports, func(i *ast.Import) bool { return i.Name() == head })
		if !imported {
			m.Imports = append(m.Imports, &ast.Import{Path: ast.NewTerm(imports[head]), Alias: head, Location: m.Package.Location})
		}
		return false
	})
	return m, nil
}
