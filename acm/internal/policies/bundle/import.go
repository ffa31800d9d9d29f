package bundle

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"path"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/open-policy-agent/opa/v1/util"
)

// writtenHeader is what withHeader writes, also after opa fmt and with Windows' line ends.
var writtenHeader = regexp.MustCompile(`^package [a-z0-9_.]+\s*\n(\s*import data\.(acm|acm\.testing|apps\.\w+ as policy|apps\.\w+_test\.collected)\s*\n)*`)

// Imported is the way back: the extension that gives the folder as it is now. What nobody has edited keeps its text.
func (c *Content) Imported(ctx context.Context, was Extension, folder *Content) (Extension, error) {
	written, err := c.Exported(ctx, was)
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
	e, recordings := was, base.Manifest.testData(recordingsKey)
	own := []string{manifestName, dataName, ownRules, ownTests, recordings, base.Manifest.testData(collectedKey)}
	for _, rel := range slices.Concat(sortedKeys(written), sortedKeys(folder.Files)) {
		if !slices.Contains(own, rel) && !SameText(written[rel], folder.Files[rel]) {
			return was, problemsIn(path.Join(folder.Name, rel), "a Policy cannot say this change; put rules into %s and tests into %s, "+
				"or delete %s/policy.json to ship the folder as a whole bundle", ownRules, ownTests, ExportFolder)
		}
	}
	for rel, field := range map[string]*string{ownRules: &e.Rego, ownTests: &e.Tests} {
		if raw := WithoutBOM(folder.Files[rel]); !SameText(written[rel], raw) {
			*field = writtenHeader.ReplaceAllString(strings.ReplaceAll(string(raw), "\r\n", "\n"), "")
		}
	}
	if !SameText(written[recordings], folder.Files[recordings]) {
		e.Recordings = WithoutBOM(folder.Files[recordings])
	}
	if err := e.takeSettings(c, base, folder, now); err != nil {
		return was, err
	}
	return e, c.givesSettings(base, e, folder, now)
}

// SameText reports whether two texts are equal but for their line ends, which git may convert.
func SameText(a, b []byte) bool {
	return bytes.Equal(bytes.ReplaceAll(a, []byte("\r"), nil), bytes.ReplaceAll(b, []byte("\r"), nil))
}

// assent is metadata.assent of the manifest, which has been parsed.
func (c *Content) assent() map[string]any {
	var manifest any
	_ = util.UnmarshalJSON(WithoutBOM(c.Files[manifestName]), &manifest) //nolint:errcheck // see above
	return objectIn(manifest, "metadata", "assent")
}

// takeSettings writes what the folder's manifest and data have beyond the base's.
func (e *Extension) takeSettings(c *Content, base *Bundle, folder *Content, now *Bundle) (err error) {
	for _, f := range []struct {
		field     *[]byte
		base, now map[string]any
	}{
		{&e.Checks, objectIn(base.Config(), "checks"), objectIn(now.Config(), "checks")},
		{&e.Collectors, objectIn(c.assent(), "collectors"), objectIn(folder.assent(), "collectors")},
		{&e.Groups, objectIn(c.assent(), "groups"), objectIn(folder.assent(), "groups")},
	} {
		var was map[string]any
		_ = util.UnmarshalJSON(*f.field, &was) //nolint:errcheck // it is empty, or Exported has read it
		over := beyond(f.base, was, f.now)
		for name := range f.base {
			if f.field == &e.Checks && f.now[name] == nil {
				over[name] = false
			}
		}
		if len(over) == 0 && len(was) > 0 {
			*f.field = nil
		} else if len(over) > 0 && !reflect.DeepEqual(over, was) {
			if *f.field, err = json.Marshal(over); err != nil {
				return err
			}
		}
	}
	own, _ := objectIn(base.Config())["overrides"].([]any)
	all, _ := objectIn(now.Config())["overrides"].([]any)
	var was []any
	_ = util.UnmarshalJSON(e.Overrides, &was) //nolint:errcheck // as above
	if added := all[min(len(own), len(all)):]; len(added) == 0 && len(was) > 0 {
		e.Overrides = nil
	} else if len(added) > 0 && !reflect.DeepEqual(added, was) {
		e.Overrides, err = json.Marshal(added)
	}
	return err
}

// beyond is what has to be merged over base to give now. It keeps the entries of was that still do, even if base says the same.
func beyond(base, was, now map[string]any) map[string]any {
	over := map[string]any{}
	for key, value := range now {
		_, said := was[key]
		switch inner, isObject := value.(map[string]any); {
		case said && sameJSON(Merge(base, map[string]any{key: was[key]})[key], value):
			over[key] = was[key]
		case sameJSON(base[key], value):
		case isObject && objectIn(base, key) != nil:
			over[key] = beyond(objectIn(base, key), objectIn(was, key), inner)
		default:
			over[key] = value
		}
	}
	return over
}

// sameJSON takes 1.0 for 1.
func sameJSON(a, b any) bool { return util.Compare(a, b) == 0 }

// givesSettings refuses an edit that no merge can make, such as the removal of a setting of the extended bundle.
func (c *Content) givesSettings(base *Bundle, e Extension, folder *Content, now *Bundle) error {
	whole, err := (&Loaded{Bundle: base, Content: c}).Extended(e)
	if err != nil {
		return err
	}
	b, err := whole.Uncompiled()
	if err != nil {
		return InSpec(ProblemsOf(err))
	}
	for _, data := range []*Bundle{b, now} {
		maps.DeleteFunc(objectIn(data.Config(), "checks"), func(_ string, options any) bool { return options == false })
	}
	for rel, same := range map[string]bool{dataName: sameJSON(b.Data, now.Data), manifestName: sameJSON(whole.assent(), folder.assent())} {
		if !same {
			return problemsIn(path.Join(folder.Name, rel), "a Policy cannot say this change: it adds or replaces checks, overrides, collectors and groups, "+
				"and removes nothing but a whole check; put back what the extended bundle has")
		}
	}
	return nil
}
