package engine

import (
	"bytes"
	"cmp"
	"context"
	"fmt"

	"github.com/open-policy-agent/opa/v1/ast"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/policies/bundle"
)

// maxLentBytes bounds the facts that one evaluation in another process may read.
const maxLentBytes = 8 << 20

// Outline is a policy without its rules, which are in another process.
type Outline struct{ of *Policy }

// NewOutline takes a bundle that need not be compiled.
func NewOutline(b *bundle.Bundle) (Outline, error) {
	o, err := readOptions(b, b.Config())
	return Outline{&Policy{revision: b.Revision, manifest: manifestOf(b.Manifest), options: o, applications: map[application]*perApplication{}}}, err
}

// Revision is the policy's.
func (o Outline) Revision() string { return o.of.revision }

// Manifest is the policy's.
func (o Outline) Manifest() contract.Manifest { return o.of.manifest }

// Options are the policy's.
func (o Outline) Options(key decision.OptionsKey) *decision.Options { return o.of.Options(key) }

// Reader gives the JSON at a path below data.facts; nil when nothing is there.
type Reader func(path []string) ([]byte, error)

// Lend reads a snapshot for one evaluation, and notes what is read.
func (o Outline) Lend(q *decision.Question, s *facts.Snapshot, reads *contract.Reads) Reader {
	t, left := transaction{facts: o.of.of(q).at(s), reads: reads}, maxLentBytes
	return func(path []string) (raw []byte, _ error) {
		found, fits := t.facts.read(path), true
		if found != nil {
			raw, fits = seenValue{found}.JSON(left)
		}
		if left -= len(raw) + len(contract.Pointer(path)); !fits || left < 0 {
			return nil, fmt.Errorf("the rules read more than %d MiB of facts; input.target, input.totals and data.facts.index have what most rules need", maxLentBytes>>20)
		}
		t.note(path, found)
		return raw, nil
	}
}

// borrowed are the facts of another process.
type borrowed struct {
	reader Reader
	err    error
}

func (b *borrowed) read(path []string) *ast.Term {
	raw, err := b.reader(path)
	if b.err = cmp.Or(b.err, err); raw == nil || b.err != nil {
		return nil
	}
	var value ast.Value
	if value, b.err = ast.ValueFromReader(bytes.NewReader(raw)); b.err != nil {
		return nil
	}
	return ast.NewTerm(value)
}

// fault comes before any answer: a fact that could not be read looks absent to a rule.
func (b *borrowed) fault(of *decision.SystemError) *decision.SystemError {
	if b.err != nil {
		return &decision.SystemError{Code: decision.CodePolicyError, Message: b.err.Error()}
	}
	return of
}

// EvaluateWith is Evaluate on lent facts.
func (p *Policy) EvaluateWith(ctx context.Context, q *decision.Question, read Reader) decision.Outcome {
	b := &borrowed{reader: read}
	value, fault := p.run(ctx, &p.outputs, wholeInput(q), b)
	return p.outcome(value, b.fault(fault))
}

// HasParameters says whether the rules give any.
func (p *Policy) HasParameters() bool { return p.parameters != nil }

// ParametersWith is Parameters on lent facts, for rules that have some.
func (p *Policy) ParametersWith(ctx context.Context, q *decision.Question, read Reader) (any, *decision.SystemError) {
	b := &borrowed{reader: read}
	value, fault := p.run(ctx, p.parameters, wholeInput(q), b)
	return p.decodeParameters(value, b.fault(fault))
}
