package engine

import (
	"slices"
	"strings"
	"sync/atomic"

	"github.com/open-policy-agent/opa/v1/ast"
	"github.com/open-policy-agent/opa/v1/topdown"

	"assent.dev/assent/acm/internal/policies/bundle"
)

// commonInputs are the parts of a question that are mostly the same from one pod to the next: thresholds, the kind of
// step, and the application's health. The list decides only what is worth keeping. A value is reused only after its
// inputs were compared.
var commonInputs = []string{
	"options", "disabled", "election", "application.bootstrapping", "totals.pods", "totals.unexpected",
	"operation.type", "operation.stage", "operation.takes_down", "operation.leaves", "operation.joins",
	"target.down", "target.goes_down", "target.is_leader", "target.quorum", "target.others",
	"target.member.healthy", "target.member.voter",
}

// document is what the rules of one name define together.
type document struct {
	path ast.Ref
	// slot is the document's index in a ruleCache.
	slot int
	// shared: the document is the library's, and reads no facts and only commonInputs. All permitted built-ins are
	// deterministic, so its value follows from the thresholds and from inputs.
	shared bool
	inputs []ast.Ref
	last   atomic.Pointer[sharedValue]
}

// sharedValue is a document's value, with what it was made from. An absent input is nil.
type sharedValue struct {
	inputs []ast.Value
	value  *ast.Term
}

// documents are those of one scope, by the hash of their paths. Safe for concurrent use.
type documents map[int]*document

// documentsOf leaves out functions, rules with keys in their names, and a second path with the same hash.
func documentsOf(reached *dependencies) documents {
	all := documents{}
	for rule := range reached.rules {
		path := rule.Ref()
		if len(rule.Head.Args) > 0 || len(rule.Head.Ref()) > 1 || all[path.Hash()] != nil {
			continue
		}
		d := &document{path: path, slot: len(all)}
		if path.HasPrefix(libraryRef) {
			d.inputs, d.shared = sharedInputs(dependenciesOf(reached.compiler, reached.checks, path))
		}
		all[path.Hash()] = d
	}
	return all
}

// sharedInputs are the paths to compare beside the thresholds; false when the value is not to be shared.
func sharedInputs(reads *dependencies) ([]ast.Ref, bool) {
	var inputs []ast.Ref
	for _, path := range reads.input.paths() {
		dotted := strings.Join(path, ".") + "."
		if !slices.ContainsFunc(commonInputs, func(common string) bool { return strings.HasPrefix(dotted, common+".") }) {
			return nil, false
		}
		if path[0] != optionsKey {
			inputs = append(inputs, bundle.DataRef(path...)[1:])
		}
	}
	return inputs, !reads.data.has(factsRoot)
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

func (c *ruleCache) document(path ast.Ref) *document {
	if c.depth > 0 {
		return nil
	}
	if d := c.documents[path.Hash()]; d != nil && slices.EqualFunc(d.path, path, (*ast.Term).Equal) {
		return d
	}
	return nil
}

// Get gives a known value, or says that the document is known to be undefined.
func (c *ruleCache) Get(path ast.Ref) (value *ast.Term, undefined bool) {
	d := c.document(path)
	if d == nil {
		return c.VirtualCache.Get(path)
	}
	if c.values[d.slot] == nil {
		c.values[d.slot] = c.reuse(d)
	}
	if c.values[d.slot] == noValue {
		return nil, true
	}
	return c.values[d.slot], false
}

// Put notes a value; nil is undefined.
func (c *ruleCache) Put(path ast.Ref, value *ast.Term) {
	d := c.document(path)
	if d == nil {
		c.VirtualCache.Put(path, value)
		return
	}
	if c.values[d.slot] = value; value == nil {
		c.values[d.slot] = noValue
	}
	if d.shared {
		c.evaluated = append(c.evaluated, d)
	}
}

// reuse gives the last value if it was made from the same inputs, else nil.
func (c *ruleCache) reuse(d *document) *ast.Term {
	last := d.last.Load()
	if last == nil {
		return nil
	}
	for i, was := range last.inputs {
		if is := c.inputAt(d.inputs[i]); (is == nil) != (was == nil) || is != nil && !ast.ValueEqual(is, was) {
			return nil
		}
	}
	return last.value
}

func (c *ruleCache) inputAt(path ast.Ref) ast.Value {
	if value, err := c.input.Find(path); err == nil {
		return value
	}
	return nil
}

// share offers the new values to later evaluations. Call it only after a success: OPA goes on after a built-in has
// failed, and puts a value before it knows whether another one conflicts.
func (c *ruleCache) share() {
	for _, d := range c.evaluated {
		made := &sharedValue{value: c.values[d.slot], inputs: make([]ast.Value, len(d.inputs))}
		for i, path := range d.inputs {
			made.inputs[i] = c.inputAt(path)
		}
		d.last.Store(made)
	}
}
