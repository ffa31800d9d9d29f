package testcheck

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/open-policy-agent/opa/v1/ast"
	"github.com/open-policy-agent/opa/v1/tester"
	"github.com/open-policy-agent/opa/v1/topdown"

	"assent.dev/assent/acm/internal/facts/objects"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/compile"
	"assent.dev/assent/acm/internal/policies/rawtypes"
	"assent.dev/assent/acm/internal/policies/regoast"
)

// A test that gives a rule a fact which no collector gives proves nothing, and hides that the rule never fires in a cluster. This file
// looks at all that a test passes with `with`, so it does not matter which helper has built the facts.

// possibleRevision matches a set's name with a hash, and the placeholders r1, r2 and so on of the test helpers.
var possibleRevision = regexp.MustCompile(`^(r\d+|[a-z0-9.-]+-[a-z0-9]{5,})$`)

// setPodName matches the name of a set's pod. A test that gives raw facts alone lists no pods.
var setPodName = regexp.MustCompile(`-\d+$`)

var podsRef = regoast.DataRef("facts", "pods")

var revisionFields = []string{"revision_from", "revision_to"}

// enterRule notes which test runs. The gate runs one at a time.
func (f *Firings) enterRule(r *ast.Rule) {
	if strings.HasPrefix(regoast.RuleName(r), tester.TestPrefix) && strings.HasSuffix(r.Location.File, bundle.TestSuffix) {
		f.test = r
	}
}

// checkGiven warns once for each test that replaces the input or the facts with ones that never occur.
func (f *Firings) checkGiven(e *topdown.Event, replaced []*ast.With) {
	for _, with := range replaced {
		if f.test == nil {
			return
		}
		target, _ := with.Target.Value.(ast.Ref)
		why := ""
		if raw := givenAt(regoast.RawRef, target, e.Plug(with.Value).Value); raw != nil {
			pods := givenAt(podsRef, target, e.Plug(with.Value).Value)
			why = f.whyNeverRaw(bundle.ObjectIn(raw), bundle.ObjectIn(pods))
		}
		if operation := givenAt(regoast.OperationRef, target, e.Plug(with.Value).Value); operation != nil {
			why = f.whyNeverOperation(bundle.ObjectIn(operation))
		}
		if why != "" {
			f.invented.AddOnce(f.test.Location, "%s proves nothing, since no collector gives its facts: %s", regoast.RuleName(f.test), why)
			f.test = nil
		}
	}
}

// givenAt returns as JSON what `with target as value` puts at a reference, or nil.
func givenAt(at, target ast.Ref, value ast.Value) any {
	if at.HasPrefix(target) {
		value, _ = value.Find(at[len(target):]) //nolint:errcheck // then it is nil
		target = at
	}
	if value == nil || !target.HasPrefix(at) {
		return nil
	}
	decoded, _ := ast.JSON(value) //nolint:errcheck // then it is nil
	return bundle.NestAtPath(decoded, regoast.PathOf(target)[len(at):])
}

// whyNeverOperation returns why no step has the revisions of an operation, or "". That matters only if a team's rule reads them.
func (f *Firings) whyNeverOperation(operation map[string]any) string {
	for _, field := range revisionFields {
		revision, isText := operation[field].(string)
		if !isText || possibleRevision.MatchString(revision) {
			continue
		}
		reads := func(w *watchedRule) bool {
			return regoast.ReadsBelow(regoast.Rule{}.RefsIn(w.compiled.Body), "input.operation."+field)
		}
		if slices.ContainsFunc(f.rules, reads) {
			return fmt.Sprintf("input.operation.%s is the set's name with a hash, such as db-7d4b9c8f6, and never %.80q; the version is in images_to", field, revision)
		}
	}
	return ""
}

// whyNeverRaw returns why the collectors never give these raw facts beside these pods, or "".
func (f *Firings) whyNeverRaw(raw, pods map[string]any) string {
	m := f.bundle.Manifest
	for _, name := range sortedKeys(raw) {
		collector, isDeclared := m.Collectors[name]
		if !isDeclared {
			return "the policy has no collector " + name
		}
		why := rawForm{name, m.RawShape(name), m.RawTypes(name), f.recorded, pods}.whyNever(nil, raw[name])
		if name == objects.Name {
			why = cmp.Or(why, objects.WhyNever(collector.Given(), bundle.ObjectIn(raw, name)))
		}
		if why != "" {
			return "data.facts.raw." + name + why
		}
	}
	return ""
}

// rawForm is what is known of a collector's raw facts. The names may be nil.
type rawForm struct {
	collector string
	names     *facts.Shape
	types     *rawtypes.Schema
	recorded  recordedTypes
	// pods are those of the test.
	pods map[string]any
}

// lacksPod reports whether a key of the object at these keys stands where the collector puts a pod's name, and is none.
func (form rawForm) lacksPod(keys []string, key string) bool {
	shape := form.names.At(keys)
	if shape == nil || !shape.ByPod {
		return false
	}
	_, isSpelledOut := shape.Keys[key]
	return !isSpelledOut && form.pods[key] == nil && !setPodName.MatchString(key)
}

// whyNever returns why the collector never gives the value at these keys, or "". The text begins with the keys.
func (form rawForm) whyNever(keys []string, value any) string {
	term, err := ast.InterfaceToValue(value)
	if err != nil || value == nil || slices.Contains(keys, "unknown") {
		return ""
	}
	at := strings.Join(append([]string{""}, keys...), ".")
	if i, known := form.names.Missing(keys); i >= 0 {
		return fmt.Sprintf("%s has no %s", strings.TrimSuffix(at, "."+keys[i]), bundle.Suggest(keys[i], known))
	}
	given := ast.ValueName(term)
	wanted := cmp.Or(form.types.At(keys), &rawtypes.Schema{}).Type
	if form.collector == "prometheus" && ast.IsScalar(term) {
		wanted = cmp.Or(wanted, "number")
	}
	if wanted != "" && wanted != given {
		return fmt.Sprintf("%s is %s, and never %s", at, compile.TypeWords[wanted], compile.TypeWords[given])
	}
	if seen := form.recorded[fieldOf(form.collector, keys)]; seen != nil && !slices.Contains(seen, given) {
		return fmt.Sprintf("%s is %s in the recordings, and never %s", at, compile.TypeWords[seen[0]], compile.TypeWords[given])
	}
	for _, key := range sortedKeys(bundle.ObjectIn(value)) {
		if form.lacksPod(keys, key) {
			return fmt.Sprintf("%s has the facts by pod, and %q is no pod; add that level to the test, and read [input.operation.pod].%[2]s in the rule", at, key)
		}
		if why := form.whyNever(append(slices.Clone(keys), key), bundle.ObjectIn(value)[key]); why != "" {
			return why
		}
	}
	return ""
}
