package bundle

import (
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
	// Name begins the revision.
	Name string
	// Checks and Collectors are JSON objects, or empty.
	Checks, Collectors []byte
	Rego, Tests        string
}

// Extended is the bundle with the extension. The bundle's tests are left out: they are about its own thresholds.
func (l *Loaded) Extended(e Extension) (*Content, error) {
	c := &Content{Files: map[string][]byte{}}
	for rel, raw := range l.Content.Files {
		if !strings.HasSuffix(rel, testSuffix) && strings.HasSuffix(rel, regoSuffix) {
			c.Files[path.Join(l.Content.Name, rel)] = raw
		}
	}
	for name, text := range map[string]string{inlineRules: e.Rego, inlineTests: e.Tests} {
		if text != "" {
			c.Files[name] = []byte(text)
		}
	}
	if e.Rego == "" && e.Tests == "" && len(e.Collectors) == 0 && l.Bundle.Compiler != nil {
		c.sameRules = l.Bundle
	}
	var manifest map[string]any
	err := util.UnmarshalJSON(WithoutBOM(l.Content.Files[manifestName]), &manifest)
	if err != nil {
		return nil, err
	}
	root := l.Bundle.Manifest.Root
	manifest["revision"], manifest["roots"] = e.Name, []string{root, root + testFolderSuffix}
	if c.Files[manifestName], err = overlaid(manifest, e.Collectors, "metadata", "assent", "collectors"); err != nil {
		return nil, err
	}
	if c.Files[dataName], err = overlaid(l.Bundle.Data, e.Checks, rootParent, l.Bundle.Manifest.Policy, "config", "checks"); err != nil {
		return nil, err
	}
	c.Digest = digest(c.Files)
	return c, nil
}

// OnlyThresholds says whether nothing but thresholds differs from a compiled bundle. Then it has no program of a team.
func (c *Content) OnlyThresholds() bool { return c.sameRules != nil }

// overlaid writes a document with a JSON object merged in at a path.
func overlaid(doc map[string]any, raw []byte, at ...string) ([]byte, error) {
	if len(raw) > 0 {
		var over map[string]any
		if err := util.UnmarshalJSON(raw, &over); err != nil {
			return nil, problemsIn("spec."+at[len(at)-1], "want an object")
		}
		for _, key := range slices.Backward(at) {
			over = map[string]any{key: over}
		}
		doc = Merge(doc, over)
	}
	return json.Marshal(doc)
}

// Merge gives a new object: objects merge key by key, anything else of over replaces.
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
			// "on" leaves the thresholds of a check that is on already as they are.
		default:
			merged[k] = v
		}
	}
	return merged
}

// InSpec names the fields of a Policy in the problems of an Extended content.
func InSpec(found []Problem) Problems {
	out := slices.Clone(found)
	for i := range out {
		switch p := &out[i]; p.File {
		case inlineTests:
			p.File = "spec.tests"
		case dataName, manifestName:
			field := map[string]string{dataName: "checks", manifestName: "collectors"}[p.File]
			p.File, p.Line = "spec."+field, 0
			if below, cause, _ := strings.Cut(strings.TrimPrefix(p.Message, "metadata.assent."), ": "); strings.HasPrefix(below, field+".") && cause != "" {
				p.File, p.Message = "spec."+below, cause
			}
		}
	}
	return out
}

var packageLine = regexp.MustCompile(`(?m)^\s*package\s`)

// parseFile gives the texts of a Policy's fields the package line and the imports that they may leave out.
func (b *Bundle) parseFile(file string, raw []byte) (*ast.Module, error) {
	if file != inlineRules && file != inlineTests || packageLine.Match(raw) {
		return parse(file, raw)
	}
	name, imports := b.Manifest.Policy, map[ast.Var]ast.Ref{"acm": DataRef(libraryRoot)}
	if file == inlineTests {
		imports["testing"], imports["policy"] = DataRef(libraryRoot, "testing"), DataRef(rootParent, name)
		name += testFolderSuffix
	}
	m, err := parse(file, append([]byte("package "+rootParent+"."+name+"\n"), raw...))
	if err != nil {
		found := ProblemsOf(err)
		for i := range found {
			found[i].Line = max(found[i].Line-1, 0)
		}
		return nil, found
	}
	moved := map[*ast.Location]bool{nil: true}
	ast.WalkNodes(m, func(n ast.Node) bool {
		if at := n.Loc(); !moved[at] {
			moved[at], at.Row = true, max(at.Row-1, 1)
		}
		return false
	})
	ast.WalkRefs(m, func(ref ast.Ref) bool {
		head, _ := ref[0].Value.(ast.Var)
		if imports[head] != nil && len(ref) > 1 && !slices.ContainsFunc(m.Imports, func(i *ast.Import) bool { return i.Name() == head }) {
			m.Imports = append(m.Imports, &ast.Import{Path: ast.NewTerm(imports[head]), Alias: head, Location: m.Package.Location})
		}
		return false
	})
	return m, nil
}
