package bundle

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"reflect"
	"slices"
	"strings"

	"github.com/open-policy-agent/opa/v1/util"
)

// This file is a migration. Before 0.1.0, acm export wrote a Policy as a whole bundle, and teams have stored such folders.
// To find a team's edits, the folder is computed again as it was exported, and compared with what it is now.

// Imported is the inverse of Exported: it returns the extension that produces the edited folder. Fields that were not edited keep their
// text from was.
func (c *Content) Imported(ctx context.Context, was Extension, folder *Content) (Extension, error) {
	written, folder, err := c.beforeAndAfterEdits(ctx, was, folder)
	if err != nil {
		return was, err
	}
	base, err := c.Uncompiled()
	if err != nil {
		return was, err
	}
	now, err := folder.Uncompiled()
	if err != nil {
		return was, err
	}
	e := was
	recordings := base.Manifest.testDataFile(recordingsKey)
	own := []string{manifestName, dataName, ownRules, ownTests, recordings}
	generated := []string{base.Manifest.testDataFile(collectedKey), exportedForwarding, testingFile}
	for _, rel := range slices.Concat(sortedKeys(written), sortedKeys(folder.Files)) {
		unchanged := SameText(written[rel], folder.Files[rel]) || c.isPlainCopy(rel, folder.Files[rel])
		if !unchanged && !slices.Contains(own, rel) && !slices.Contains(generated, rel) {
			return was, problemsIn(path.Join(folder.Name, rel), "a Policy cannot express this change; if it is a further file of yours, convert the folder "+
				"with acm test --update, or else delete %s/policy.* to ship the folder as a whole bundle", ExportFolder)
		}
	}
	for rel, field := range map[string]*string{ownRules: &e.Rego, ownTests: &e.Tests} {
		if raw := folder.Files[rel]; !SameText(written[rel], raw) {
			*field = writtenHeader.ReplaceAllString(strings.ReplaceAll(string(raw), "\r\n", "\n"), "")
		}
	}
	if !SameText(written[recordings], folder.Files[recordings]) {
		e.Recordings = folder.Files[recordings]
	}
	if err := e.importSettings(c, base, folder); err != nil {
		return was, err
	}
	return e, c.checkReproducesFolder(e, folder, now)
}

// beforeAndAfterEdits returns the files that were exported for the extension, and the folder as it is now. Both are moved to the root of
// this bundle.
func (c *Content) beforeAndAfterEdits(ctx context.Context, was Extension, folder *Content) (map[string][]byte, *Content, error) {
	now, err := folder.Uncompiled()
	if err != nil {
		return nil, nil, err
	}
	root := now.Manifest.Policy
	written, err := c.Exported(ctx, was, root)
	if err != nil {
		return nil, nil, err
	}
	written, err = toBundleRoot(written, c.policyName(), root)
	if err != nil {
		return nil, nil, err
	}
	edited, err := toBundleRoot(folder.Files, c.policyName(), root)
	return written, &Content{Name: folder.Name, Files: edited}, err
}

// isPlainCopy reports whether a file of an export is this bundle's Rego in its original package, as the first format has it.
func (c *Content) isPlainCopy(rel string, text []byte) bool {
	original, isExtended := strings.CutPrefix(rel, extendedFolder+"/")
	return isExtended && Editable(original) && SameText(c.Files[original], text)
}

// assentSection returns metadata.assent of the manifest. The manifest must have been parsed successfully before.
func (c *Content) assentSection() map[string]any {
	var manifest any
	_ = util.UnmarshalJSON(c.Files[manifestName], &manifest) //nolint:errcheck // see above
	return objectIn(manifest, "metadata", "assent")
}

// importSettings sets e's checks, collectors, groups and overrides to how the edited folder differs from the base bundle.
func (e *Extension) importSettings(c *Content, base *Bundle, folder *Content) error {
	// A wrong threshold goes into the Policy as it is written, so that its warning is not lost.
	now, err := folder.withoutCorrections().Uncompiled()
	if err != nil {
		return err
	}
	for _, f := range []struct {
		field     *[]byte
		base, now map[string]any
	}{
		{&e.Checks, objectIn(base.Config(), "checks"), objectIn(now.Config(), "checks")},
		{&e.Collectors, objectIn(c.assentSection(), "collectors"), objectIn(folder.assentSection(), "collectors")},
		{&e.Groups, objectIn(c.assentSection(), "groups"), objectIn(folder.assentSection(), "groups")},
	} {
		var was map[string]any
		_ = util.UnmarshalJSON(*f.field, &was) //nolint:errcheck // it is empty, or Exported has read it
		over := overlayBetween(f.base, was, f.now)
		for name := range f.base {
			checkWasRemoved := f.field == &e.Checks && f.now[name] == nil
			if checkWasRemoved {
				over[name] = false
			}
		}
		if len(over) == 0 && len(was) > 0 {
			*f.field = nil
		} else if len(over) > 0 && !reflect.DeepEqual(over, was) {
			*f.field, err = json.Marshal(over)
			if err != nil {
				return err
			}
		}
	}
	own, _ := objectIn(base.Config())["overrides"].([]any)
	all, _ := objectIn(now.Config())["overrides"].([]any)
	var was []any
	_ = util.UnmarshalJSON(e.Overrides, &was) //nolint:errcheck // as above
	added := all[min(len(own), len(all)):]
	if len(added) == 0 && len(was) > 0 {
		e.Overrides = nil
	} else if len(added) > 0 && !reflect.DeepEqual(added, was) {
		e.Overrides, err = json.Marshal(added)
	}
	return err
}

// overlayBetween returns what must be merged over base to get now. It keeps the entries of was that still give the right value, even if
// base has the same.
func overlayBetween(base, was, now map[string]any) map[string]any {
	over := map[string]any{}
	for key, value := range now {
		_, wasSet := was[key]
		inner, isObject := value.(map[string]any)
		switch {
		case wasSet && sameJSON(Merge(base, map[string]any{key: was[key]})[key], value):
			over[key] = was[key]
		case sameJSON(base[key], value):
		case isObject && objectIn(base, key) != nil:
			over[key] = overlayBetween(objectIn(base, key), objectIn(was, key), inner)
		default:
			over[key] = value
		}
	}
	return over
}

// checkReproducesFolder returns an error unless the extension produces the folder's settings. No merge can, for example, remove a setting
// of the extended bundle.
func (c *Content) checkReproducesFolder(e Extension, folder *Content, now *Bundle) error {
	whole, b, err := c.uncompiledWith(e)
	if err != nil {
		return err
	}
	for _, data := range []*Bundle{b, now} {
		maps.DeleteFunc(objectIn(data.Config(), "checks"), func(_ string, options any) bool { return options == false })
	}
	for rel, same := range map[string]bool{dataName: sameJSON(b.Data, now.Data), manifestName: sameJSON(whole.assentSection(), folder.assentSection())} {
		if !same {
			return problemsIn(path.Join(folder.Name, rel), "a Policy cannot express this change: it adds or replaces checks, overrides, collectors and groups, "+
				"and removes nothing but a whole check; put back what the extended bundle has")
		}
	}
	return nil
}

// Exported returns the files that were exported for the bundle with an extension.
// root is the folder's name below data.apps.
func (c *Content) Exported(ctx context.Context, e Extension, root string) (map[string][]byte, error) {
	if splitField(e.Rego) != nil {
		return nil, problemsIn("spec.rego", "it has several files, which only a Policy can hold; ship it with acm policy")
	}
	base, err := c.Uncompiled()
	if err != nil {
		return nil, err
	}
	if e.Tests == "" {
		e.Tests = fmt.Sprintf(firstTests, base.Manifest.Policy)
	}
	whole, b, err := c.uncompiledWith(e)
	if err != nil {
		return nil, err
	}
	files, err := c.extendedFiles(whole)
	if err != nil {
		return nil, InSpec(ProblemsOf(err))
	}
	for rel, raw := range whole.Files {
		if strings.HasSuffix(rel, regoSuffix) {
			continue
		}
		files[rel], err = indentedJSON(json.RawMessage(raw))
		if err != nil {
			return nil, err
		}
	}
	files[ownRules] = b.withHeader(inlineRules, e.Rego)
	files[ownTests] = b.withHeader(inlineTests, e.Tests)
	rel, collected, err := whole.CollectedFile(ctx)
	if err != nil {
		return nil, InSpec(ProblemsOf(err))
	}
	if rel != "" {
		files[rel] = collected
	}
	files, err = toExportRoot(files, base.Manifest.Policy, root)
	if err == nil && root != base.Manifest.Policy {
		files[testingFile], err = forwardedHelpers(base.Manifest.Policy, root)
	}
	return files, err
}

// toExportRoot returns the files under the export's root, with tests that use the helpers of testingFile.
func toExportRoot(files map[string][]byte, bundle, root string) (map[string][]byte, error) {
	moved, err := moveRoot(files, bundle, root)
	if tests, has := moved[ownTests]; has && bundle != root {
		moved[ownTests] = withHelpersOf(root, tests)
	}
	return moved, err
}

// toBundleRoot is the inverse of toExportRoot.
func toBundleRoot(files map[string][]byte, bundle, root string) (map[string][]byte, error) {
	moved, err := moveRoot(files, root, bundle)
	if tests, has := moved[ownTests]; has {
		moved[ownTests] = bytes.ReplaceAll(tests, []byte(helpersOf(bundle)), []byte("data.acm.testing"))
	}
	return moved, err
}

// IsTeamsRego reports whether a file of an exported folder is Rego that the team has written.
func IsTeamsRego(rel string) bool {
	return strings.HasSuffix(rel, regoSuffix) && !strings.HasPrefix(rel, extendedFolder+"/")
}

// WithoutFurtherRego returns an exported folder without the Rego files that a team has added.
func (c *Content) WithoutFurtherRego() *Content {
	files := maps.Clone(c.Files)
	maps.DeleteFunc(files, func(rel string, _ []byte) bool { return IsTeamsRego(rel) && rel != ownRules && rel != ownTests })
	return &Content{Name: c.Name, Files: files}
}

// InExport returns the problems of a Policy's rego and tests with their files and lines in this exported folder.
func (c *Content) InExport(e Extension, found Problems) Problems {
	out := slices.Clone(found)
	for i := range out {
		switch p := &out[i]; p.File {
		case "spec.rego":
			c.moveToFile(p, ownRules, e.Rego)
		case "spec.tests":
			c.moveToFile(p, ownTests, e.Tests)
		}
	}
	return out
}

// moveToFile points a problem at the file that has the field's text below a header.
func (c *Content) moveToFile(p *Problem, rel, field string) {
	p.File = path.Join(c.Name, rel)
	if p.Line > 0 {
		p.Line += bytes.Count(c.Files[rel], []byte("\n")) - strings.Count(field, "\n")
	}
}
