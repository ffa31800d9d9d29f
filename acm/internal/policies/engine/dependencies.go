package engine

import (
	"slices"

	"github.com/open-policy-agent/opa/v1/ast"

	"assent.dev/assent/acm/internal/policies/bundle"
)

// selection names parts of a document, as a tree of keys.
type selection struct {
	// whole selects everything from here on. Then keys is empty.
	whole bool
	keys  map[string]*selection
}

// add selects what a path may lead to: everything below its constant beginning.
func (s *selection) add(path ast.Ref) {
	for _, term := range path {
		key, constant := term.Value.(ast.String)
		if s.whole || !constant {
			break
		}
		if s.keys == nil {
			s.keys = map[string]*selection{}
		}
		if s.keys[string(key)] == nil {
			s.keys[string(key)] = &selection{}
		}
		s = s.keys[string(key)]
	}
	s.whole, s.keys = true, nil
}

// has says whether anything of a key is selected.
func (s *selection) has(key string) bool { return s.whole || s.keys[key] != nil }

// below is the selection within a key that s has.
func (s *selection) below(key string) *selection {
	if s.whole {
		return s
	}
	return s.keys[key]
}

// paths lead to the selected parts, in sort order.
func (s *selection) paths() [][]string {
	if s.whole {
		return [][]string{nil}
	}
	var all [][]string
	for _, key := range sorted(s.keys) {
		for _, rest := range s.keys[key].paths() {
			all = append(all, slices.Insert(rest, 0, key))
		}
	}
	return all
}

// dependencies are what some documents may read, themselves or through other rules. They follow from the text of the
// rules, so they hold for every question.
type dependencies struct {
	compiler *ast.Compiler
	// checks are those that may be in force.
	checks      *selection
	input, data selection
	rules       map[*ast.Rule]bool
}

var (
	libraryRef = bundle.DataRef("acm")
	checksRef  = bundle.DataRef("acm", "checks")
)

// gatherers are the rules of package acm that read data.acm.checks[check] only for the keys of input.options.
var gatherers = []ast.Var{"deny", "defer", "warn", "notes"}

func dependenciesOf(compiler *ast.Compiler, checks *selection, documents ...ast.Ref) *dependencies {
	d := &dependencies{compiler: compiler, checks: checks, rules: map[*ast.Rule]bool{}}
	for _, document := range documents {
		d.follow(document)
	}
	return d
}

// follow adds one reference. The compiler has resolved all imports, and a bare input or data is a reference too.
func (d *dependencies) follow(ref ast.Ref) {
	switch {
	case ref.HasPrefix(ast.InputRootRef):
		d.input.add(ref[1:])
	case ref.HasPrefix(ast.DefaultRootRef):
		d.data.add(ref[1:])
		for _, rule := range d.compiler.GetRulesDynamicWithOpts(ref, ast.RulesOptions{IncludeHiddenModules: true}) {
			d.enter(rule)
		}
	}
}

func (d *dependencies) enter(rule *ast.Rule) {
	if d.rules[rule] {
		return
	}
	d.rules[rule] = true
	narrow := !d.checks.whole && rule.Module.Package.Path.Equal(libraryRef) && slices.Contains(gatherers, rule.Head.Name)
	at := len(checksRef)
	ast.WalkRefs(rule, func(ref ast.Ref) bool {
		if !narrow || !ref.HasPrefix(checksRef) || len(ref) == at || ref[at].IsGround() {
			d.follow(ref)
			return false
		}
		for check := range d.checks.keys {
			d.follow(checksRef.Append(ast.StringTerm(check)).Concat(ref[at+1:]))
		}
		return false
	})
}
