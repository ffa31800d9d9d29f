package compile

import (
	"fmt"
	"slices"
	"strings"

	"github.com/open-policy-agent/opa/v1/ast"

	"assent.dev/assent/acm/internal/facts/objects"
	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/regoast"
)

// This file tells a fact that a collector should have given from one that is known to be absent, as far as the manifest does.

// derivedFrom has the section of data.facts without which a part of the input or a helper of the library is absent.
var derivedFrom = map[string][]string{
	"election": {"input.election"},
	"members":  {"input.target.others", "input.target.quorum", "input.totals.quorum"},
	"shards": {
		"input.target.shards", "input.target.leaders", "input.target.groups.shard", "input.totals.leaders", "input.totals.leaderless",
		"data.acm.pod.placement", "data.acm.pod.shard_names", "data.acm.pod.shard_sizes", "data.facts.index.placement",
	},
}

// neverGiven has the databases' collectors that lack a section also while all is well.
var neverGiven = map[string][]string{
	"election": {"galera", "rabbitmq", "redis-cluster"},
	"shards":   {"etcd", "galera", "mysql", "zookeeper"},
}

// givesSection reports whether the collectors give "members", "election" or "shards" while all is well.
func givesSection(m bundle.Manifest, section string) bool {
	m.Collectors = withoutKeys(m.Collectors, neverGiven[section])
	switch section {
	case "members":
		return slices.ContainsFunc([]string{"healthy", "caught_up", "lag", "role", "connections", "requests_per_second"}, m.Gives)
	case "election":
		return m.Gives("election") || m.Gives("role")
	}
	return m.Gives(section)
}

func withoutKeys[V any](all map[string]V, keys []string) map[string]V {
	kept := map[string]V{}
	for key, value := range all {
		if !slices.Contains(keys, key) {
			kept[key] = value
		}
	}
	return kept
}

// factRead is one read of input or data.
type factRead struct {
	// ref is what is read, through variables and helpers.
	ref ast.Ref
	// guards are cheap conditions that hold if the read has failed.
	guards []string
	// iterated are the variables that the read binds.
	iterated ast.VarSet
	// found is how many terms of ref are known to exist.
	found                 int
	isCompared, onlyFails bool
}

// sourcesOfRef returns the ways in which a reference in an expression may be to an unknown fact.
func (w *doubtWriter) sourcesOfRef(e *ast.Expr, written ast.Ref, at place) []doubtSource {
	read := factRead{ref: at.OriginOfRef(written).Ref, iterated: ast.NewTerm(written).Vars().Diff(ast.ReservedVars).Diff(at.bound)}
	read.isCompared = at.needsValue(e)
	read.onlyFails = !e.Negated
	if !ast.RootDocumentNames.Contains(written[0]) {
		read.found = len(at.OriginOf(written[0]).Ref)
	}
	switch {
	case read.ref == nil, w.findsFailures:
		return nil
	case regoast.ReadsBelow([]ast.Ref{read.ref}, "input.target.is_leader") && givesSection(w.Manifest, "election"):
		return []doubtSource{{conditions: []string{"not input.election"}, paths: "data.acm.doubt.leader"}}
	case regoast.ReadsBelow([]ast.Ref{read.ref}, "input.target.others.lagging") && givesSection(w.Manifest, "members"):
		return append(w.sourcesOfFact(read, at), doubtSource{paths: "data.acm.doubt.others_lag"})
	case len(read.iterated) == 0:
		read.guards = []string{"not " + written.String()}
	case len(ast.NewTerm(read.ref).Vars().Diff(ast.ReservedVars).Diff(at.bound).Diff(read.iterated)) > 0:
		return nil // It visits a collection that a rule has built, which has its own unknown facts.
	}
	return w.sourcesOfFact(read, at)
}

// sourcesOfCondition returns the doubt about a raw fact that stands alone as a condition. It may be a text that Rego takes for true.
func sourcesOfCondition(e *ast.Expr, at place) []doubtSource {
	var fact ast.Ref
	value, standsAlone := e.Terms.(*ast.Term)
	switch {
	case len(e.With) > 0:
	case standsAlone:
		fact = at.OriginOf(value).Ref
	case regoast.OperatorName(e) == ast.ObjectGet.Name && len(e.Operands()) == ast.ObjectGet.Decl.Arity():
		value = ast.ObjectGet.Call(e.Operands()...)
		fact = at.ReadByObjectGet(e).Ref
	}
	if len(fact) <= len(regoast.RawRef) || !fact.HasPrefix(regoast.RawRef) || bundle.AsksASystem(regoast.PathOf(fact)[len(regoast.RawRef)]) {
		return nil
	}
	paths := fmt.Sprintf("data.acm.doubt.false_text(%s, %s)", value, ast.String(regoast.FormatRef(fact)))
	// doubt.of_alternatives knows this doubt by its form, so it does not make a helper that holds uncertain in other cases.
	return []doubtSource{{binds: outerVariables(e).Diff(at.bound), paths: paths, onlyFails: true}}
}

// sourcesOfOrder returns the doubt about a raw fact in <, <=, > or >=. Rego orders values of two types by their types alone, so a list or
// a text is greater than each number.
func sourcesOfOrder(e *ast.Expr, at place) []doubtSource {
	orderings := []*ast.Builtin{ast.LessThan, ast.LessThanEq, ast.GreaterThan, ast.GreaterThanEq}
	if len(e.With) > 0 || !slices.Contains(orderings, ast.BuiltinMap[regoast.OperatorName(e)]) {
		return nil
	}
	var name string
	var types, conditions []string
	for _, operand := range e.Operands()[:2] {
		origin := at.OriginOf(operand)
		typeName := fmt.Sprintf("type_name(%s)", operand)
		// A null, or the rule's own default, stands for a fact that is known to be absent.
		conditions = append(conditions, typeName+` != "null"`)
		if origin.DefaultType != "" {
			conditions = append(conditions, fmt.Sprintf("%s != %q", typeName, origin.DefaultType))
		}
		types = append(types, typeName)
		if name == "" && origin.Ref.HasPrefix(regoast.RawRef) {
			name = regoast.FormatRef(origin.Ref)
			slices.Reverse(types) // The message has the fact's type first.
		}
	}
	if name == "" {
		return nil
	}
	text := fmt.Sprintf(`sprintf("%%s has the type %%s, and is compared with the type %%s", [%s, %s, %s])`, ast.String(name), types[0], types[1])
	// As in sourcesOfCondition, doubt.of_alternatives knows this doubt by its form.
	return []doubtSource{{conditions: slices.Insert(conditions, 0, types[0]+" != "+types[1]), paths: misread(text), onlyFails: true}}
}

// needsValue reports whether an expression compares what it reads, or binds it for a built-in. If not, the rule may only ask whether it exists.
func (p place) needsValue(e *ast.Expr) (needed bool) {
	if !e.IsEquality() {
		return e.IsCall()
	}
	if slices.ContainsFunc(e.Operands(), ast.BooleanTerm(true).Equal) { // Many servers leave out a flag that is not set.
		return false
	}
	results := outerVariables(e).Diff(p.bound)
	ast.WalkExprs(p.Rule, func(later *ast.Expr) bool {
		name := regoast.OperatorName(later)
		if ast.BuiltinMap[name] == nil || name == ast.ObjectGet.Name || later == e {
			return false
		}
		for _, operand := range later.Operands() {
			v, isVar := operand.Value.(ast.Var)
			needed = needed || (isVar && results.Contains(v))
		}
		return false
	})
	return needed || !slices.ContainsFunc(e.Operands(), func(operand *ast.Term) bool {
		v, isVar := operand.Value.(ast.Var)
		return isVar && results.Contains(v)
	})
}

// sourcesOfFact returns the ways in which a read may be of an unknown fact. Each collection that it visits may be unknown too.
func (w *doubtWriter) sourcesOfFact(read factRead, at place) (found []doubtSource) {
	path, due := dueAt(w.Manifest, read.ref)
	if path == nil || (len(path) < len(read.ref)-len(regoast.FactsRef) && read.found >= len(regoast.FactsRef)+len(path)) {
		return nil
	}
	conditions := read.guards
	binds := ast.NewVarSet()
	add := func(keys ast.Ref, isCompared bool) {
		last := []string{"not " + regoast.FactsRef.Concat(keys).String()}
		if due.podAt < len(keys) {
			last = append(last, fmt.Sprintf("data.facts.pods[%s].set", keys[due.podAt]))
		}
		switch { // A whole section is large.
		case len(keys) == 1 && keys[0].Equal(ast.StringTerm("shards")):
			last = []string{"not input.totals.leaderless"}
		case len(keys) == 1 && conditions != nil:
			last = nil
		}
		found = append(found, doubtSource{
			conditions: slices.Concat(conditions, last), binds: binds.Copy(), onlyFails: read.onlyFails,
			paths: fmt.Sprintf("data.acm.doubt.missing(%s, %d, %t)", ast.NewArray(keys...), min(due.promised, len(keys)), isCompared),
		})
	}
	for i, key := range path {
		unbound := key.Vars().Diff(ast.ReservedVars).Diff(at.bound).Diff(binds)
		if len(unbound) == 0 {
			continue
		}
		if v, isVar := key.Value.(ast.Var); !isVar || !read.iterated.Contains(v) {
			path[i] = ast.NewTerm(w.newVariable())
		}
		visited := fmt.Sprintf("%s = %s", w.newVariable(), regoast.FactsRef.Concat(path[:i+1]))
		switch {
		case i == due.podAt && i == len(path)-1: // Built-ins find the pods without an entry much faster than a visit to each.
			visited = fmt.Sprintf("%s = data.acm.doubt.pods_beyond([entries | entries := %s])[_]", path[i], regoast.FactsRef.Concat(path[:i]))
		case i == due.podAt:
			visited = fmt.Sprintf("data.facts.pods[%s]", path[i])
		default:
			add(path[:i], false)
			if i == len(path)-1 {
				return found
			}
		}
		conditions = append(slices.Clone(conditions), visited)
		binds.Update(path[i].Vars())
	}
	add(path, read.isCompared && due.mapsAnswers)
	return found
}

// dueFact says what the collectors should have given of a path.
type dueFact struct {
	// promised is how many of the first keys exist while all is well.
	promised int
	// podAt is the position of a key that exists for each pod. It is beyond the path if there is none.
	podAt int
	// mapsAnswers is true if a null in a server's answer, or a renamed field, makes a key absent.
	mapsAnswers bool
}

// dueAt returns the path below data.facts whose absence may make a reference unknown, or nil.
func dueAt(m bundle.Manifest, ref ast.Ref) (ast.Ref, dueFact) {
	if ref == nil {
		return nil, dueFact{}
	}
	if memberRef := ast.MustParseRef("input.target.member"); ref.HasPrefix(memberRef) {
		ref = regoast.DataRef("facts", "members").Append(ast.MustParseTerm("input.operation.pod")).Concat(ref[len(memberRef):])
	}
	for section, derived := range derivedFrom {
		if regoast.ReadsBelow([]ast.Ref{ref}, derived...) {
			ref = regoast.DataRef("facts", section)
		}
	}
	if !ref.HasPrefix(regoast.FactsRef) || len(ref) == len(regoast.FactsRef) {
		return nil, dueFact{}
	}
	path := slices.Clone(ref[len(regoast.FactsRef):])
	keys := regoast.PathOf(ref)[len(regoast.FactsRef):]
	switch {
	case len(keys) > 2 && keys[2] == "unknown":
	case keys[0] == "members" && givesSection(m, "members"):
		return path, dueFact{promised: 2, podAt: 1}
	case keys[0] == "members": // The platform's floor reads the members that a team's collectors give.
		return path, dueFact{podAt: len(path)}
	case (keys[0] == "election" || keys[0] == "shards") && givesSection(m, keys[0]):
		return path[:1], dueFact{promised: 1, podAt: 1}
	case keys[0] == "raw" && len(keys) > 1:
		return dueInRaw(m, path, keys)
	}
	return nil, dueFact{}
}

func dueInRaw(m bundle.Manifest, path ast.Ref, keys []string) (ast.Ref, dueFact) {
	const listDepth = 3
	due := dueFact{podAt: len(path)}
	collector := keys[1]
	_, isDeclared := m.Collectors[collector]
	switch {
	case !isDeclared:
		return nil, due
	case collector == objects.Name: // A list is read in full, so whatever it lacks does not exist.
		return path[:min(len(path), listDepth)], due
	case bundle.AsksASystem(collector):
		return path, due
	}
	due.mapsAnswers = !slices.Contains(keys, "labels")
	due.promised = 2
	shape := m.RawShape(collector)
	for i := due.promised; i < len(keys); i++ {
		isNamed := false
		if shape != nil {
			_, isNamed = shape.Keys[keys[i]]
		}
		isPod := !isNamed && hasEntryForEachPod(m, keys[1:i]) && (keys[i] == "" || shape != nil)
		switch {
		case isNamed:
			shape = shape.Keys[keys[i]]
		case isPod && shape != nil:
			shape = shape.Rows
			due.podAt = i
		case isPod:
			due.podAt = i
		default:
			return path, due
		}
		due.promised = i + 1
	}
	return path, due
}

// hasEntryForEachPod reports whether a collector puts each pod's answer under its name, at these keys below data.facts.raw.
func hasEntryForEachPod(m bundle.Manifest, keys []string) bool {
	settings := m.Collectors[keys[0]].Settings
	switch {
	case keys[0] == "prometheus":
		return len(keys) == 1 && settings["url"] == nil
	case len(keys) == 1:
		return bundle.ObjectIn(settings, "pod")["raw"] != nil
	}
	request := bundle.ObjectIn(settings, "more", keys[1])
	url, _ := request["url"].(string)
	return len(keys) == 2 && (request["path"] != nil || strings.Contains(url, "{pod}"))
}
