package bundle

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"path"
	"reflect"
	"strings"

	"github.com/open-policy-agent/opa/v1/ast"

	builtin "assent.dev/assent/bundles"
)

// In Rego every number is smaller than every string, so `lag > "16Mi"` never holds. Refusing such a threshold would stop a stored Policy
// from loading. So the data is corrected before anything reads it, and each correction is a warning.

// correctThresholds gives the typed thresholds under checks.own valid values, in place. inherited returns the values that replace those
// which cannot be converted. An override only loses such a value, so that the checks and the earlier overrides still apply.
func (b *Bundle) correctThresholds(types map[string]thresholdType, inherited func() map[string]any) (warnings Problems) {
	if len(types) == 0 {
		return nil
	}
	file := &ast.Location{File: path.Join(b.Folder, dataName)}
	b.eachChecks(func(at string, checks map[string]any) {
		isOverride := at != "checks"
		if checks["own"] == false {
			warnings.addOnce(file, "%s.own: false is ignored, because the bundle's rules need %s; remove it, or set other values", at, strings.Join(sortedKeys(types), " and "))
			checks["own"] = map[string]any{}
			if !isOverride {
				checks["own"] = Merge(nil, inherited())
			}
		}
		own := objectIn(checks, "own")
		for _, name := range sortedKeys(types) {
			given, isSet := own[name]
			if !isSet {
				continue
			}
			value, err := types[name](given)
			switch {
			case err != nil && (isOverride || inherited()[name] == nil):
				delete(own, name)
				warnings.addOnce(file, "%s.own.%s: %v; the value is ignored", at, name, err)
			case err != nil:
				own[name] = inherited()[name]
				warnings.addOnce(file, "%s.own.%s: %v; the bundle's %s stays in force", at, name, err, shortJSON(own[name]))
			case !reflect.DeepEqual(value, given):
				own[name] = value
				warnings.addOnce(file, "%s.own.%s: %s is read as %v; write %s, without quotes or a unit", at, name, shortJSON(given), value, typeWords[typeOfJSON(value)])
			}
		}
	})
	return warnings
}

// correctWholeBundle corrects the thresholds of a bundle that has the name of a shipped one. It may be an edited copy.
// It also corrects a stored tarball that was built from a Policy.
func (c *Content) correctWholeBundle(b *Bundle) Problems {
	policy := cmp.Or(c.exportedFrom(), b.Manifest.Policy)
	shipped := func() map[string]any {
		return objectIn(shippedSettings(policy).Data, rootParent, policy, "config", "checks", "own")
	}
	return b.correctThresholds(c.thresholdTypes(policy), shipped)
}

// exportedFrom returns the shipped bundle with thresholds whose rules an export contains, or "". An export has its Policy's name, so only
// the reason codes tell.
func (c *Content) exportedFrom() string {
	for _, rel := range sortedKeys(c.Files) {
		if path.Base(path.Dir(rel)) != extendedFolder {
			continue
		}
		for _, policy := range sortedKeys(shippedBundles()) {
			hasThresholds := len(shippedBundles()[policy].ownThresholds) > 0
			if hasThresholds && bytes.Contains(c.Files[rel], []byte(`"code": "`+policy+".")) {
				return policy
			}
		}
	}
	return ""
}

// correctExtension corrects the thresholds in data, which is the bundle's data merged with a Policy's. It records the warnings in the
// Policy's content. The parts that data shares with the bundle are correct already, and are therefore never written.
func (l *Loaded) correctExtension(c *Content, data map[string]any) {
	config := objectIn(l.Bundle.Config())
	overrides, _ := config["overrides"].([]any)
	merged := &Bundle{Manifest: l.Bundle.Manifest, Data: data}
	types := l.Content.thresholdTypes(cmp.Or(l.Content.exportedFrom(), l.Bundle.Manifest.Policy))
	c.Corrections = merged.correctThresholds(types, func() map[string]any { return objectIn(config, "checks", "own") })
	c.InheritedOverrides = len(overrides)
}

// digestWithCorrections returns a digest that changes when a team fixes a corrected threshold. The files stay the same then, and the ACM
// would keep the loaded rules with their warning.
func (c *Content) digestWithCorrections() string {
	files := maps.Clone(c.Files)
	if len(c.Corrections) > 0 {
		files["corrections"] = fmt.Append(nil, []Problem(c.Corrections))
	}
	return digestOfFiles(files)
}

// thresholdTypes returns the types of the policy's shipped thresholds. It leaves out a threshold that the content's rules parse
// themselves, since those rules need the text.
func (c *Content) thresholdTypes(policy string) map[string]thresholdType {
	if c.uncorrected {
		return nil
	}
	types := shippedThresholds(policy)
	maps.DeleteFunc(types, func(name string, _ thresholdType) bool { return c.parsesThreshold(name) })
	return types
}

func (c *Content) parsesThreshold(name string) bool {
	for _, parser := range []string{ast.UnitsParse.Name, ast.UnitsParseBytes.Name, ast.ParseDurationNanos.Name} {
		call := []byte(parser + "(input.options.own." + name + ")")
		for rel, raw := range c.Files {
			if strings.HasSuffix(rel, regoSuffix) && bytes.Contains(raw, call) {
				return true
			}
		}
	}
	return false
}

// withoutCorrections returns a copy of the content whose thresholds are read as they are written.
func (c *Content) withoutCorrections() *Content {
	asWritten := *c
	asWritten.uncorrected = true
	return &asWritten
}

// shippedSettings returns the manifest and the data of a shipped bundle. They are empty if no shipped bundle has the name.
func shippedSettings(policy string) *Bundle {
	content, err := Shipped(builtin.Files(), policy)
	if err != nil {
		return &Bundle{}
	}
	b, err := content.withoutCorrections().Uncompiled()
	if err != nil {
		return &Bundle{}
	}
	return b
}
