package compile

import (
	"fmt"
	"strings"

	"github.com/open-policy-agent/opa/v1/ast"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/policies/regoast"
)

// This file writes the rule for a team's rules that cannot be followed. It is not known when they read a fact, so they must not approve
// without any that they name.

// anyUnknownHolds holds a step while a collector reports that it could not read a member's field or a server, whichever rule reads that.
// It is a format with further sets of unknown facts, each followed by a comma.
const anyUnknownHolds = `reasons contains data.acm.doubt.reason({}, unknown) if {
	of_members := {["members", pod, field] | data.facts.members[pod].unknown[field]}
	of_servers := {["raw", collector, key] | data.facts.raw[collector].unknown[key]}
	reported := union({data.acm.doubt.missing(path, 0, false) | some path in (of_members | of_servers)})
	unknown := union({%sreported})
	count(unknown) > 0
}
`

func (b *Bundle) doubtsAboutAllFacts(failure error) doubts {
	w := &doubtWriter{Bundle: b}
	var sets strings.Builder
	reads := factReads{}
	b.visitTeam(func(e *ast.Expr, at place) { b.addReads(reads, e, at) })
	for _, field := range b.mentionedRawFields() {
		reads.add(field, false)
	}
	for _, key := range sortedKeys(reads) {
		for _, source := range w.sourcesOfFact(reads[key], place{bound: ast.NewVarSet()}) {
			path := w.newVariable()
			conditions := append(source.conditions, fmt.Sprintf("%s = %s", path, source.paths))
			fmt.Fprintf(&sets, "union({%s |\n%s\n}),\n", path, strings.Join(conditions, "\n"))
		}
	}
	d := doubts{rules: fmt.Sprintf(anyUnknownHolds, sets.String()), failure: failure}
	d.module, _ = ParseRego(DoubtsFile, d.text(b.Manifest.Policy)) //nolint:errcheck // only quoted keys differ from the text that a test parses
	return d
}

// factReads has each read once.
type factReads map[string]factRead

func (all factReads) add(ref ast.Ref, isCompared bool) {
	all[ref.String()] = factRead{ref: ref, isCompared: isCompared || all[ref.String()].isCompared}
}

// maxVisits bounds how many bodies visitTeam visits. A function counts once for each list of arguments.
const maxVisits = 2000

// visitTeam calls each for all expressions of the team's deny and defer, and of their helpers.
func (b *Bundle) visitTeam(each func(*ast.Expr, place)) {
	visited := map[string]bool{}
	var visit func(r *ast.Rule, arguments []regoast.Origin)
	visit = func(r *ast.Rule, arguments []regoast.Origin) {
		call := fmt.Sprintf("%p %v", r, arguments)
		if visited[call] || len(visited) == maxVisits {
			return
		}
		visited[call] = true
		at := place{regoast.NewTracer(b.Compiler, r, new(regoast.MaxTracedCalls)), ast.NewVarSet()}
		for i, argument := range arguments[:min(len(arguments), len(r.Head.Args))] {
			if v, isVar := r.Head.Args[i].Value.(ast.Var); isVar {
				at.Origins[v] = argument
			}
		}
		ast.WalkExprs(r, func(e *ast.Expr) bool {
			each(e, at)
			var given []regoast.Origin
			for _, operand := range e.Operands() {
				given = append(given, at.OriginOf(operand))
			}
			for _, function := range at.HelperRules(e.Operator()) {
				visit(function, given)
			}
			return false
		})
	}
	for r := range b.WithDependencies(b.TeamObjections()...) {
		if regoast.PackagePath(r.Module)[0] != regoast.LibraryRoot && !ForwardsLibrary(r) {
			visit(r, nil)
		}
	}
}

// addReads adds what one expression reads, without the bodies that it contains.
func (b *Bundle) addReads(reads factReads, e *ast.Expr, at place) {
	add := func(ref ast.Ref, isCompared bool) {
		for _, each := range b.withKeysSpelledOut(ref, at) {
			reads.add(each, isCompared)
		}
	}
	terms := e.Operands()
	if term, standsAlone := e.Terms.(*ast.Term); standsAlone {
		terms = []*ast.Term{term}
	}
	for _, term := range terms {
		if ref, isRef := term.Value.(ast.Ref); isRef {
			add(at.OriginOfRef(ref).Ref, at.needsValue(e))
		}
	}
	if regoast.OperatorName(e) == ast.ObjectGet.Name {
		add(at.ReadByObjectGet(e).Ref, false)
	}
}

// withKeysSpelledOut returns the references that one with computed keys may stand for. Such a key is any name that the collector's
// settings have in its place, or else each key that exists.
func (b *Bundle) withKeysSpelledOut(ref ast.Ref, at place) []ast.Ref {
	if ref == nil {
		return nil
	}
	all := []ast.Ref{ref[:1]}
	for _, key := range ref[1:] {
		if text, isText := at.OriginOf(key).Literal.(ast.String); isText {
			key = ast.NewTerm(text)
		}
		var longer []ast.Ref
		for _, above := range all {
			switch shape := b.rawShapeAt(above); {
			case key.IsGround():
				longer = append(longer, above.Append(key))
			case shape != nil && shape.Rows == nil && len(shape.Keys) > 0:
				for _, name := range sortedKeys(shape.Keys) {
					longer = append(longer, above.Append(ast.StringTerm(name)))
				}
			default:
				longer = append(longer, above.Append(ast.VarTerm(fmt.Sprint("key", len(above)))))
			}
		}
		all = longer
	}
	return all
}

// rawShapeAt returns the keys that the collectors' settings name below a raw fact, or nil.
func (b *Bundle) rawShapeAt(ref ast.Ref) *facts.Shape {
	if len(ref) <= len(regoast.RawRef) || !ref.HasPrefix(regoast.RawRef) {
		return nil
	}
	keys := regoast.PathOf(ref)[len(regoast.RawRef):]
	return b.Manifest.RawShape(keys[0]).At(keys[1:])
}

// mentionedRawFields returns the raw facts that the collectors' settings name, and whose last name also occurs in the team's rules.
// They cover the values whose origin is lost on the way through a built-in.
func (b *Bundle) mentionedRawFields() (fields []ast.Ref) {
	mentioned := b.textsOfTeam()
	var add func(at ast.Ref, name string, shape *facts.Shape)
	add = func(at ast.Ref, name string, shape *facts.Shape) {
		if mentioned[name] {
			fields = append(fields, at)
		}
		if shape == nil {
			return
		}
		for _, key := range sortedKeys(shape.Keys) {
			add(at.Append(ast.StringTerm(key)), key, shape.Keys[key])
		}
		if shape.Rows != nil {
			add(at.Append(ast.VarTerm(fmt.Sprint("key", len(at)))), name, shape.Rows)
		}
	}
	for _, collector := range sortedKeys(b.Manifest.Collectors) {
		add(regoast.RawRef.Append(ast.StringTerm(collector)), collector, b.Manifest.RawShape(collector))
	}
	return fields
}

// textsOfTeam returns the keys and other strings in the team's deny and defer, and in their helpers outside the library.
func (b *Bundle) textsOfTeam() map[string]bool {
	texts := map[string]bool{}
	for r := range b.WithDependencies(b.TeamObjections()...) {
		if regoast.PackagePath(r.Module)[0] == regoast.LibraryRoot {
			continue
		}
		ast.WalkTerms(r, func(t *ast.Term) bool {
			if text, isText := t.Value.(ast.String); isText {
				texts[string(text)] = true
			}
			return false
		})
	}
	return texts
}
