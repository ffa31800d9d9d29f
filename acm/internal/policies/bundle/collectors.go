package bundle

import (
	"cmp"
	"slices"
	"strings"

	"github.com/agnivade/levenshtein"

	"assent.dev/assent/acm/internal/facts/httpjson"
	"assent.dev/assent/acm/internal/facts/objects"
	"assent.dev/assent/acm/internal/facts/prometheus"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/policies/rawtypes"
)

// settingsChecker has the functions that analyze one collector's settings without running the collector.
type settingsChecker struct {
	// check returns an error for settings that are certainly wrong.
	check func(settings map[string]any) error
	// warnings lists settings that a server may reject. Each text begins with the setting's path.
	warnings func(settings map[string]any) []string
	// raw and member return the names below data.facts.raw.<collector>, and the fields of a member.
	raw, member func(settings map[string]any) *facts.Shape
}

// collectors has every collector of this ACM: the general ones, and each that a shipped bundle declares.
// The entry of a collector without settings is nil.
var collectors = func() map[string]*settingsChecker {
	all := map[string]*settingsChecker{}
	for _, b := range ShippedBundles() {
		for _, name := range b.collectors {
			all[name] = nil
		}
	}
	all["http"] = &settingsChecker{httpjson.Check, httpjson.Doubts, httpjson.Raw, httpjson.Member}
	all["objects"] = &settingsChecker{objects.Check, objects.Doubts, objects.Raw, nil}
	all["prometheus"] = &settingsChecker{prometheus.Check, prometheus.Doubts, prometheus.Raw, prometheus.Member}
	return all
}()

// Collectors lists the names that a manifest may declare.
func Collectors() []string { return sortedKeys(collectors) }

// AsksASystem reports whether a collector speaks one database's protocol with the application's own pods. Such a collector has no
// settings that could change what it sends, or where.
func AsksASystem(collector string) bool {
	settings, known := collectors[collector]
	return known && settings == nil && collector != facts.Kubernetes
}

// AsksMembers reports whether a collector queries anything but the API server.
func AsksMembers(collector string) bool {
	return collector != facts.Kubernetes && collector != objects.Name
}

// SettingsWarnings lists settings that a server may reject. Each text begins with the path in the manifest.
func (m Manifest) SettingsWarnings() (all []string) {
	for _, name := range sortedKeys(m.Collectors) {
		if c := collectors[name]; c != nil {
			for _, warning := range c.warnings(m.Collectors[name].Given()) {
				all = append(all, "metadata.assent.collectors."+name+".settings."+warning)
			}
		}
	}
	return all
}

// RawShape returns the names that exist below data.facts.raw.<collector>, or nil if they are unknown.
func (m Manifest) RawShape(collector string) *facts.Shape {
	if collectors[collector] == nil || m.Collectors[collector].Settings == nil {
		return nil
	}
	return collectors[collector].raw(m.Collectors[collector].Given())
}

// RawTypes returns the types that are known below data.facts.raw.<collector>. The result is never nil.
func (m Manifest) RawTypes(collector string) *rawtypes.Schema {
	if collector != "prometheus" {
		return cmp.Or(rawtypes.OfCollector(collector), &rawtypes.Schema{})
	}
	types := &rawtypes.Schema{Properties: map[string]*rawtypes.Schema{}}
	for _, name := range prometheus.Grouped(m.Collectors[collector].Given()) {
		types.Properties[name] = &rawtypes.Schema{Type: "array", Items: &rawtypes.Schema{}}
	}
	return types
}

// MissingRaw returns why a path below data.facts.raw never exists, or "" if it may. A key in braces matches any key.
func (m Manifest) MissingRaw(path string) string {
	keys := strings.Split(strings.NewReplacer("{pod}", "", "{subject}", "").Replace(path), ".")
	if _, declared := m.Collectors[keys[0]]; !declared {
		return "no collector " + Suggest(keys[0], sortedKeys(m.Collectors))
	}
	if i, known := m.RawShape(keys[0]).Missing(keys[1:]); i >= 0 {
		return "no " + Suggest(keys[i+1], known)
	}
	schema := m.RawTypes(keys[0])
	if i, parent := FirstWrongKey(schema, keys[1:]); i >= 0 {
		return "no " + Suggest(keys[i+1], sortedKeys(parent.Properties))
	}
	return ""
}

// MemberShape returns the fields that members will have, or nil if they are unknown. The collector of a system, such as etcd, may fill in
// any field.
func (m Manifest) MemberShape() *facts.Shape {
	all := facts.ShapeOf("unknown")
	for _, name := range sortedKeys(m.Collectors) {
		if !AsksMembers(name) {
			continue
		}
		if collectors[name] == nil {
			return nil
		}
		next := collectors[name].member(m.Collectors[name].Given())
		if next == nil {
			return nil
		}
		all = next.Join(all)
	}
	return all
}

// MapsShards reports whether the settings of the collector http give shards.
func (m Manifest) MapsShards() bool {
	c, declared := m.Collectors["http"]
	return declared && httpjson.Gives(c.Given(), "shards")
}

// Gives reports whether a collector may deliver the fact: "shards", "election", or a field of the members.
func (m Manifest) Gives(fact string) bool {
	for name, c := range m.Collectors {
		switch {
		case AsksASystem(name), name == "http" && httpjson.Gives(c.Given(), fact):
			return true
		case name == "prometheus" && ObjectIn(c.Settings, "members")[fact] != nil:
			return true
		case name == "prometheus" && c.Settings["replication"] != nil && slices.Contains([]string{"role", "lag", "caught_up"}, fact):
			return true
		}
	}
	return false
}

// BringsOwnSystem reports whether a Policy has added a database's collector to the bundle default. Its Rego then takes the place of
// that database's bundle, and may ask for built-in actions.
func (m Manifest) BringsOwnSystem() bool {
	return m.Policy == "default" && slices.ContainsFunc(sortedKeys(m.Collectors), AsksASystem)
}

// FirstWrongKey returns the position of the path's first key that the schema rules out, and the schema of the value that lacks the key.
// The position is -1 if there is none.
func FirstWrongKey(s *rawtypes.Schema, path []string) (int, *rawtypes.Schema) {
	for i, key := range path {
		if s.Child(key) == nil || isMisspelledField(s, key) {
			return i, s
		}
		s = s.Child(key)
	}
	return -1, nil
}

// isMisspelledField reports whether a key nearly matches a field of an answer that a collector passes on. Any other key may be a field of
// another version of the server.
func isMisspelledField(s *rawtypes.Schema, key string) bool {
	isPassedOn := s.Rows != nil && s.Rows.Type == ""
	if !isPassedOn || s.Properties[key] != nil {
		return false
	}
	fold := func(name string) string { return strings.ToLower(strings.ReplaceAll(name, "_", "")) }
	return slices.ContainsFunc(sortedKeys(s.Properties), func(field string) bool { return levenshtein.ComputeDistance(fold(key), fold(field)) <= 2 })
}
