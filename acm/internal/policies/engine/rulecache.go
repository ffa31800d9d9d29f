package engine

import (
	"slices"
	"strings"
	"sync/atomic"

	"github.com/open-policy-agent/opa/v1/ast"
	"github.com/open-policy-agent/opa/v1/topdown"

	"assent.dev/assent/acm/internal/policies/regoast"
)

// commonInputs are the parts of an input that are mostly the same from one pod to the next: thresholds, the kind of step, the kind
// of storage, and the application's health. The list decides only what is worth caching.
// A value is reused only after its inputs were compared.
var commonInputs = []string{
	"options", "disabled", "election", "application.bootstrapping", "totals.pods", "totals.unexpected",
	"operation.type", "operation.stage", "operation.takes_down", "operation.leaves", "operation.joins",
	"operation.kubernetes_would_wait", "operation.makes_room",
	"target.down", "target.goes_down", "target.is_leader", "target.quorum", "target.others", "target.ephemeral", "target.local_data",
	"target.member.healthy", "target.member.voter", "target.member.condition", "target.member.disk_error", "target.member.persists",
	"target.member.unknown",
}

// document is what the rules of one name define together.
type document struct {
	path ast.Ref
	// slot is the document's index in a ruleCache.
	slot int
	// shared is true if the document is the library's, and reads no facts and only commonInputs. All permitted built-ins are deterministic,
	// so its value follows from the thresholds and from inputs.
	shared bool
	// inputs are the paths below input that a shared document reads, without the thresholds.
	inputs []ast.Ref
	last   atomic.Pointer[sharedValue]
}

// sharedValue is a document's value, with the inputs that it was computed from. An absent input is nil.
type sharedValue struct {
	inputs []ast.Value
	value  *ast.Term
}

// documents are those of one scope. Safe for concurrent use.
type documents map[pathEnd]*document

// pathEnd is the end of a document's package, and its name. OPA looks a document up at each reference, and a whole path is slow to hash.
type pathEnd [2]ast.String

func endOf(path ast.Ref) (end pathEnd) {
	if len(path) >= len(end) {
		end[0], _ = path[len(path)-2].Value.(ast.String)
		end[1], _ = path[len(path)-1].Value.(ast.String)
	}
	return end
}

// documentsOf returns the documents of the reached rules. It leaves out functions, rules with keys in their names, and a second path with
// the same end.
func documentsOf(reached *dependencies) documents {
	all := documents{}
	for rule := range reached.rules {
		path := rule.Ref()
		if len(rule.Head.Args) > 0 || len(rule.Head.Ref()) > 1 || all[endOf(path)] != nil {
			continue
		}
		d := &document{path: path, slot: len(all)}
		if path.HasPrefix(libraryRef) {
			d.inputs, d.shared = sharedInputs(dependenciesOf(reached.compiler, reached.checks, path))
		}
		all[endOf(path)] = d
	}
	return all
}

// sharedInputs returns the paths, other than thresholds, that must be equal for a value to be reused. It returns false if the value must
// not be shared.
func sharedInputs(reads *dependencies) ([]ast.Ref, bool) {
	var inputs []ast.Ref
	for _, path := range reads.input.selectedPaths() {
		dotted := strings.Join(path, ".") + "."
		if !slices.ContainsFunc(commonInputs, func(common string) bool { return strings.HasPrefix(dotted, common+".") }) {
			return nil, false
		}
		if path[0] != optionsKey {
			inputs = append(inputs, regoast.DataRef(path...)[1:])
		}
	}
	return inputs, !reads.data.hasKey(factsRoot)
}

// noValue stands for a document that is known to be undefined.
var noValue = &ast.Term{}

// ruleCache holds the values of rules during one evaluation, as OPA's own cache does. It also takes shared values from
// earlier evaluations.
type ruleCache struct {
	// VirtualCache holds whatever is not among the documents, and everything under a `with`.
	topdown.VirtualCache
	documents documents
	input     ast.Object
	values    []*ast.Term
	// evaluated are the shared documents whose values could not be reused.
	evaluated []*document
	// depth counts the `with` in force. OPA calls Push and Pop around each.
	depth int
}

func (all documents) cacheFor(input ast.Object) *ruleCache {
	return &ruleCache{
		VirtualCache: topdown.NewVirtualCache(), documents: all, input: input, values: make([]*ast.Term, len(all)),
	}
}

// Push begins a `with`.
func (c *ruleCache) Push() {
	c.depth++
	c.VirtualCache.Push()
}

// Pop ends a `with`.
func (c *ruleCache) Pop() {
	c.depth--
	c.VirtualCache.Pop()
}

// documentAt returns the document at a path, or nil if OPA's own cache is responsible for it.
func (c *ruleCache) documentAt(path ast.Ref) *document {
	if c.depth > 0 {
		return nil
	}
	if d := c.documents[endOf(path)]; d != nil && slices.EqualFunc(d.path, path, (*ast.Term).Equal) {
		return d
	}
	return nil
}

// Get returns a known value, or reports that the document is known to be undefined.
func (c *ruleCache) Get(path ast.Ref) (value *ast.Term, undefined bool) {
	d := c.documentAt(path)
	if d == nil {
		return c.VirtualCache.Get(path)
	}
	if c.values[d.slot] == nil {
		c.values[d.slot] = c.reusableValue(d)
	}
	if c.values[d.slot] == noValue {
		return nil, true
	}
	return c.values[d.slot], false
}

// Put stores a value. nil means undefined.
func (c *ruleCache) Put(path ast.Ref, value *ast.Term) {
	d := c.documentAt(path)
	if d == nil {
		c.VirtualCache.Put(path, value)
		return
	}
	c.values[d.slot] = value
	if value == nil {
		c.values[d.slot] = noValue
	}
	if d.shared {
		c.evaluated = append(c.evaluated, d)
	}
}

// reusableValue returns the document's last value if it was computed from the same inputs, else nil.
func (c *ruleCache) reusableValue(d *document) *ast.Term {
	last := d.last.Load()
	if last == nil {
		return nil
	}
	for i, was := range last.inputs {
		if !equalOrBothAbsent(c.inputAt(d.inputs[i]), was) {
			return nil
		}
	}
	return last.value
}

func equalOrBothAbsent(a, b ast.Value) bool {
	if a == nil || b == nil {
		return a == nil && b == nil
	}
	return ast.ValueEqual(a, b)
}

func (c *ruleCache) inputAt(path ast.Ref) ast.Value {
	if value, err := c.input.Find(path); err == nil {
		return value
	}
	return nil
}

// shareValues offers the new values to later evaluations. Call it only after a success: OPA goes on after a built-in has failed, and puts
// a value before it knows whether another one conflicts.
func (c *ruleCache) shareValues() {
	for _, d := range c.evaluated {
		made := &sharedValue{value: c.values[d.slot], inputs: make([]ast.Value, len(d.inputs))}
		for i, path := range d.inputs {
			made.inputs[i] = c.inputAt(path)
		}
		d.last.Store(made)
	}
}
