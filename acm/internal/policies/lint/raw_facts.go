package lint

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"github.com/open-policy-agent/opa/v1/ast"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/compile"
	"assent.dev/assent/acm/internal/policies/rawtypes"
	"assent.dev/assent/acm/internal/policies/regoast"
)

const seeRawFacts = "docs/reference/raw-facts.md lists the types"

// rawSchema returns the schema of data.facts.raw. The facts of a general collector have types only with a shipped bundle's settings.
func rawSchema(m bundle.Manifest) *rawtypes.Schema {
	all := &rawtypes.Schema{Type: "object", Properties: map[string]*rawtypes.Schema{}}
	for name, c := range m.Collectors {
		all.Properties[name] = m.RawTypes(name)
		mapped := rawtypes.OfBundle(m.Policy, name)
		if mapped != nil && reflect.DeepEqual(c.Settings, compile.ShippedSettings(m.Policy).Manifest.Collectors[name].Settings) {
			all.Properties[name] = mapped
		}
	}
	return all
}

// rawSchemaAt returns the schema of a raw fact, or nil if the reference is not one that may exist.
func (l *linter) rawSchemaAt(ref ast.Ref) *rawtypes.Schema {
	if !ref.HasPrefix(regoast.RawRef) {
		return nil
	}
	return l.raw.At(regoast.PathOf(ref)[len(regoast.RawRef):])
}

// checkRawFacts warns of raw facts that never exist, or that are used as another type. It must run after checkNames.
func (l *linter) checkRawFacts(u *usage) {
	mapped := &facts.Shape{Keys: map[string]*facts.Shape{}, Open: true}
	for name, schema := range l.raw.Properties {
		if schema.Type == "" {
			mapped.Keys[name] = l.Manifest.RawShape(name)
		}
	}
	for _, ref := range u.reads {
		if ref.HasPrefix(regoast.RawRef) {
			l.checkRawPath(ref, mapped)
			l.checkRawListKeys(ref)
		}
	}
	for _, one := range u.uses {
		if schema := l.rawSchemaAt(one.value.Ref); schema != nil && schema.Type != "" {
			l.checkRawUse(one, schema)
		}
	}
}

// checkRawPath warns of the first key that never exists. mapped has the names that a team's own mappings give.
func (l *linter) checkRawPath(ref ast.Ref, mapped *facts.Shape) {
	path := regoast.PathOf(ref)[len(regoast.RawRef):]
	i, parent := bundle.FirstWrongKey(l.raw, path)
	var known []string
	if parent != nil {
		known = sortedKeys(parent.Properties)
	} else {
		i, known = mapped.Missing(path)
	}
	if i < 0 {
		return
	}
	above := regoast.FormatRef(ref[:len(regoast.RawRef)+i])
	at := regoast.PlaceOf(ref[:len(regoast.RawRef)+i+1])
	finding := bundle.ProblemAt(at, "%s has no %s", above, bundle.Suggest(path[i], known))
	isSame := func(p bundle.Problem) bool {
		return p.File == finding.File && p.Line == finding.Line && strings.HasSuffix(p.Message, finding.Message)
	}
	switch {
	case slices.ContainsFunc(l.missingFacts, isSame): // checkNames has reported it.
	case parent != nil && parent.Type != "object":
		l.warnings.AddOnce(at, "%s is %s, and has no key %q; %s", above, compile.TypeWords[parent.Type], cmp.Or(path[i], "*"), seeRawFacts)
	default:
		l.warnings.AddOnce(at, "no collector gives this fact: %s", finding.Message)
	}
}

// checkRawListKeys warns of a list that is read like a set, as in primaries[input.operation.pod].
func (l *linter) checkRawListKeys(ref ast.Ref) {
	for i, term := range ref {
		key, isComputed := term.Value.(ast.Ref)
		if isComputed && l.typeOf(regoast.Origin{Ref: key}) == "string" && l.typeOf(regoast.Origin{Ref: ref[:i]}) == "array" {
			l.warnings.AddOnce(regoast.PlaceOf(ref[:i+1]), "%s is a list, and %s is no position in it; search the list with `in`", regoast.FormatRef(ref[:i]), regoast.FormatRef(key))
		}
	}
}

func (l *linter) checkRawUse(u use, schema *rawtypes.Schema) {
	fact := regoast.FormatRef(u.value.Ref)
	other := l.typeOf(u.other)
	text, isText := u.other.Literal.(ast.String)
	testsForAbsence := u.kind == equated && (other == "null" || other == u.value.DefaultType)
	switch {
	case other == "" || testsForAbsence:
	case u.kind == searched && schema.Type == "object":
	case other == schema.Type:
		if u.kind == equated && isText && schema.Enum != nil && !slices.Contains(schema.Enum, string(text)) {
			l.warnings.AddOnce(u.at, "%s is never %s", fact, bundle.Suggest(string(text), schema.Enum))
		}
	case u.kind == passed || u.kind == searched:
		l.warnings.AddOnce(u.at, "%s is %s, but `%s` takes %s; %s", fact, compile.TypeWords[schema.Type], u.operator, compile.TypeWords[other], seeRawFacts)
	default:
		shown := compile.TypeWords[other]
		if ast.IsScalar(u.other.Literal) {
			shown = u.other.Literal.String()
		}
		l.warnings.AddOnce(u.at, "%s is %s, but is compared with %.80s, so the result never changes; %s", fact, compile.TypeWords[schema.Type], shown, seeRawFacts)
	}
}
