package teamfolder

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/open-policy-agent/opa/v1/ast"
	"github.com/open-policy-agent/opa/v1/format"
	"github.com/open-policy-agent/opa/v1/util"

	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/compile"
	"assent.dev/assent/acm/internal/policies/gate"
	"assent.dev/assent/acm/internal/policies/regoast"
)

// This file generates what stock opa needs to test a Policy's folder: the extended bundle, the thresholds, and the test helpers.

// ForOPA returns the files of GeneratedFolder for a Policy that extends this bundle. rel is the folder's path in the repository, and root
// its name below data.apps.
func ForOPA(ctx context.Context, c *bundle.Content, e bundle.Extension, rel, root string) (map[string][]byte, error) {
	files, err := generatedModules(ctx, c, e, rel, root)
	if err != nil {
		return nil, bundle.InSpec(bundle.ProblemsOf(err))
	}
	return formatted(files)
}

// DoubtsForOPA returns the files of GeneratedFolder for a bundle. There are none while the bundle does not compile, which the gate reports.
func DoubtsForOPA(c *bundle.Content, root string) (map[string][]byte, error) {
	library, err := compile.CachingLibrary()
	if err != nil {
		return nil, err
	}
	files := map[string][]byte{}
	if b, refusal := gate.Linted(library, c); refusal == nil {
		if b.HasDoubts() {
			files[compile.DoubtsFile] = moveRego(b.DoubtsText(root), b.Manifest.Policy, root)
		}
		if text := b.FailuresText(library, root); text != nil {
			files[compile.FailuresFile] = moveRego(text, b.Manifest.Policy, root)
		}
	}
	return formatted(files)
}

// formatted returns the files as opa fmt would write them, so that a check of the repository's format passes.
func formatted(files map[string][]byte) (_ map[string][]byte, err error) {
	for file, text := range files {
		files[file], err = format.SourceWithOpts(file, text, format.Opts{RegoVersion: ast.RegoV1})
		if err != nil {
			return nil, err
		}
	}
	return files, nil
}

// tailsOf returns a folder's path from the repository's top, from each directory below that, and from the folder itself.
func tailsOf(rel string) (tails [][]string) {
	segments := slices.DeleteFunc(strings.Split(rel, "/"), func(segment string) bool { return segment == "." })
	for i := range len(segments) + 1 {
		tails = append(tails, segments[i:])
	}
	return tails
}

// generatedModules returns all Rego of the Policy but the team's, below the folder's root.
func generatedModules(ctx context.Context, c *bundle.Content, e bundle.Extension, rel, root string) (map[string][]byte, error) {
	base, err := compile.Uncompiled(c)
	if err != nil {
		return nil, err
	}
	whole, err := base.Extended(e)
	if err != nil {
		return nil, err
	}
	texts, err := compile.ExtendedFiles(c, whole)
	if err != nil {
		return nil, err
	}
	texts, err = moveRoot(texts, base.Manifest.Policy, root)
	if err != nil {
		return nil, err
	}
	texts[testingFile], err = forwardedHelpers(base.Manifest.Policy, root)
	if err != nil {
		return nil, err
	}
	data, err := dataModules(ctx, base, whole, e, rel, root)
	if err != nil {
		return nil, err
	}
	maps.Copy(texts, data)
	doubts, err := DoubtsForOPA(whole, root)
	maps.Copy(texts, doubts)
	return texts, err
}

// liveConfig is a format with a root, the ways to find the spec, and the bundle's checks and overrides. It merges as Extended does.
// OPA loads policy.yaml as data, so an edit of the thresholds needs no update.
const liveConfig = compile.GeneratedNote + `package apps.%s._source

spec := found if %s

base := %s

checks := object.union(base, {name: given |
	some name, given in spec.checks
	[given, type_name(object.get(base, name, false))] != [true, "object"]
})

overrides := array.concat(%s, [override | some override in spec.overrides])

config := {"checks": checks, "overrides": overrides} if spec
`

// dataModules returns modules that give the Policy's data as rules: the thresholds, the bundle's other data, and the recordings.
func dataModules(ctx context.Context, base *compile.Bundle, whole *bundle.Content, e bundle.Extension, rel, root string) (map[string][]byte, error) {
	b, err := compile.Uncompiled(whole)
	if err != nil {
		return nil, err
	}
	// Where OPA puts policy.yaml depends on the argument of opa test.
	var places []string
	for _, tail := range tailsOf(rel) {
		places = append(places, "found := "+regoast.DataRef(append(slices.Clone(tail), "spec")...).String())
	}
	baseChecks := bundle.Merge(nil, bundle.ObjectIn(base.Config(), "checks"))
	baseOverrides, _ := bundle.ObjectIn(base.Config())["overrides"].([]any)
	source := regoast.DataRef(bundle.RootParent, root, "_source").String()
	live := fmt.Sprintf(liveConfig, root, strings.Join(places, "\nelse := found if "), regoValue(baseChecks), regoValue(append([]any{}, baseOverrides...)))

	rules := compile.GeneratedNote + "package " + bundle.RootParent + "." + root + "\n\nconfig := "
	// The ACM corrects some thresholds. While they stay as they are written, the tests get the corrected values.
	if written := writtenConfig(baseChecks, baseOverrides, e); !sameConfig(written, bundle.ObjectIn(b.Config())) {
		rules += fmt.Sprintf("%s if %s.config == %s\nelse := ", regoValue(b.Config()), source, regoValue(written))
	}
	rules += source + ".config\n"
	own := bundle.ObjectIn(b.Data, b.Manifest.Roots[0]...)
	others := compile.GeneratedNote + "package " + bundle.RootParent + "\n"
	for _, key := range sortedKeys(own) {
		if key != "config" {
			others += fmt.Sprintf("\n%s[%q] := %s\n", root, key, regoValue(own[key]))
		}
	}
	team, _ := b.ParseAll(bundle.InlineRules, []byte(e.Rego)) //nolint:errcheck // the gate reports a syntax error
	if codes := compile.CostsDataIn(team); len(codes) > 0 {
		others += fmt.Sprintf("\n%s[%q] := %s\n", root, compile.CostsDataKey, regoValue(codes))
	}
	collected, err := b.CollectRecordings(ctx)
	if collected != nil {
		others += fmt.Sprintf("\n%s_test.%s := %s\n\n%[1]s_test.%[4]s := %[5]s.spec.%[4]s\n", root, bundle.CollectedKey, regoValue(collected), bundle.RecordingsKey, source)
	}
	return map[string][]byte{"source.rego": []byte(live), "config.rego": []byte(rules), "data.rego": []byte(others)}, err
}

// writtenConfig returns what liveConfig computes.
func writtenConfig(baseChecks map[string]any, baseOverrides []any, e bundle.Extension) map[string]any {
	var checks map[string]any
	var overrides []any
	_ = util.UnmarshalJSON(e.Checks, &checks)       //nolint:errcheck // it is empty, or Extended has read it
	_ = util.UnmarshalJSON(e.Overrides, &overrides) //nolint:errcheck // as above
	return map[string]any{"checks": bundle.Merge(baseChecks, checks), "overrides": append(append([]any{}, baseOverrides...), overrides...)}
}

func sameConfig(written, corrected map[string]any) bool {
	overrides, _ := corrected["overrides"].([]any)
	return sameJSON(written, map[string]any{"checks": bundle.Merge(nil, bundle.ObjectIn(corrected, "checks")), "overrides": append([]any{}, overrides...)})
}

// regoValue returns decoded JSON as Rego.
func regoValue(value any) []byte {
	text, _ := json.Marshal(value) //nolint:errcheck // it was decoded from JSON
	return text
}
