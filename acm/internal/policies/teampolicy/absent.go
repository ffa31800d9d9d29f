package teampolicy

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"assent.dev/assent/acm/internal/facts/objects"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/compile"
)

// A rule about an object, a label or a zone that does not exist holds nothing. A misspelled name looks just the same, and passes each test
// that repeats it. Only the cluster can tell them apart, so a Policy's status names what its rules look for in vain.

const (
	maxAbsences   = 3
	maxKnownNames = 5
	// minMisspelled is the length from which two values are rarely similar by chance.
	minMisspelled = 5
)

var rawPath = []string{"data", "facts", "raw"}

// existing is what a Policy's applications have now.
type existing struct {
	// raw has the raw facts of each application.
	raw []any
	// names has the values of those fields that name a part of an application.
	names map[string][]string
}

func (e *existing) add(a decision.ApplicationRef, seen *facts.Snapshot) {
	e.raw = append(e.raw, seen.Raw())
	if e.names == nil {
		e.names = map[string][]string{}
	}
	for name, p := range seen.Pods().All() {
		for field, value := range map[string]string{
			"input.application.name": a.Name, "input.application.namespace": a.Namespace, "input.operation.set": p.Set,
			"input.operation.pod": name, "input.target.zone": p.Zone, "data.facts.pods.*.zone": p.Zone,
		} {
			e.names[field] = append(e.names[field], value)
		}
	}
}

// absenceWarning returns a warning about the lookups that no application satisfies, or nil.
func (e *existing) absenceWarning(lookups []compile.Lookup, m bundle.Manifest) bundle.Problems {
	absences := e.absences(lookups, m)
	if len(absences) == 0 {
		return nil
	}
	shown := strings.Join(absences[:min(len(absences), maxAbsences)], "; ")
	return problemIn("", "the rules look for what does not exist now; if it should, correct its name or selector: %s", shown)
}

func (e *existing) absences(lookups []compile.Lookup, m bundle.Manifest) []string {
	found := map[string]bool{}
	for _, l := range lookups {
		if bundle.IsAtOrUnder(l.Path, rawPath) {
			found[e.absentFact(l, m)] = true
		} else {
			found[e.absentName(l)] = true
		}
	}
	delete(found, "")
	return slices.Sorted(maps.Keys(found))
}

func (e *existing) absentName(l compile.Lookup) string {
	known := e.names[formatPath(l.Path)]
	name, _ := l.Value.(string)
	if known == nil || name == "" || slices.Contains(known, name) {
		return ""
	}
	return fmt.Sprintf("%s is never %s", formatPath(l.Path), withKnown(name, known))
}

// absentFact describes the first key of a raw fact that does not exist, or else a value that it nearly has. It returns "" if all is well.
func (e *existing) absentFact(l compile.Lookup, m bundle.Manifest) string {
	keys := l.Path[len(rawPath):]
	if len(keys) < 2 || bundle.AsksASystem(keys[0]) || slices.Contains(keys, "unknown") {
		return ""
	}
	// Kubernetes leaves out most fields that are 0 or false, so a rule that waits for such a value never sees it.
	isZero := l.Value == false || fmt.Sprint(l.Value) == "0"
	values := e.raw
	for i, key := range keys {
		below, known := entriesAt(values, key)
		above := formatPath(l.Path[:len(rawPath)+i])
		switch {
		case len(below) > 0:
			values = below
		case i == 0: // The collector has failed, which is another problem.
			return ""
		case keys[0] == objects.Name && !isZero && objects.IsTypedField(m.Collectors[objects.Name].Given(), keys[1:i+1]):
			return "" // acm test checks these names, and an object has many of them only at times.
		case key == "":
			return above + " has no entry"
		default:
			return above + " has no " + withKnown(key, known)
		}
	}
	return nearMiss(l, values)
}

// entriesAt returns what the values have under a key, and all their keys. "" stands for any key.
func entriesAt(values []any, key string) (entries []any, known []string) {
	for _, value := range values {
		if list, isList := value.([]any); isList && key == "" {
			entries = append(entries, list...)
		}
		for name, entry := range bundle.ObjectIn(value) {
			known = append(known, name)
			if key == "" || key == name {
				entries = append(entries, entry)
			}
		}
	}
	return entries, known
}

// nearMiss describes a constant that has another type or spelling than a fact's values. A fact may well have another value now.
func nearMiss(l compile.Lookup, values []any) string {
	if l.Value == nil {
		return ""
	}
	wanted := compile.TypeOfJSON(l.Value)
	var types, texts []string
	for _, value := range values {
		types = append(types, compile.TypeOfJSON(value))
		if text, isText := value.(string); isText {
			texts = append(texts, text)
		}
	}
	if !slices.Contains(types, wanted) {
		return fmt.Sprintf("%s is %s, and is compared with %s", formatPath(l.Path), compile.TypeWords[slices.Min(types)], compile.TypeWords[wanted])
	}
	text, isText := l.Value.(string)
	if !isText || slices.Contains(texts, text) {
		return ""
	}
	slices.Sort(texts)
	for _, near := range texts {
		if strings.EqualFold(text, near) || (len(text) >= minMisspelled && bundle.NearestName(text, []string{near}) != "") {
			return fmt.Sprintf("%s is %.80q, and is compared with %.80q", formatPath(l.Path), near, text)
		}
	}
	return ""
}

// withKnown quotes a name, and adds the nearest known one, or else the first few.
func withKnown(name string, known []string) string {
	known = slices.Compact(slices.Sorted(slices.Values(known)))
	if near := bundle.NearestName(name, known); near != "" {
		known = []string{near}
	}
	return fmt.Sprintf("%.80q (known: %s)", name, cmp.Or(strings.Join(known[:min(len(known), maxKnownNames)], ", "), "none"))
}

func formatPath(path []string) string {
	keys := make([]string, len(path))
	for i, key := range path {
		keys[i] = cmp.Or(key, "*")
	}
	return strings.Join(keys, ".")
}
