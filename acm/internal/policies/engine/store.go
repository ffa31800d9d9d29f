package engine

import (
	"cmp"
	"context"
	"errors"
	"strconv"

	"github.com/open-policy-agent/opa/v1/ast"
	"github.com/open-policy-agent/opa/v1/storage"

	"assent.dev/assent/acm/internal/model/contract"
)

const factsRoot = "facts"

// store answers data.<path> from the bundle's own data and, below data.facts, from the view that the transaction
// carries. It is read only: nothing that happens while one evaluation runs can change what it sees.
type store struct {
	storage.WritesNotSupported
	storage.TriggersNotSupported
	storage.PolicyNotSupported
	data *ast.Term
}

// source provides data.facts, from a live view or from a record.
type source interface {
	// readFact returns the term at a path of keys, or nil if nothing is there.
	readFact(path []string) *ast.Term
}

// transaction binds one evaluation to one source of facts, and records what is read there.
type transaction struct {
	facts source
	reads *contract.Reads
	// limits is nil outside an evaluation.
	limits *limiter
}

// ID returns a constant: the store keeps no state by transaction.
func (transaction) ID() uint64 { return 1 }

var errReadOnly = errors.New("policies are given their data read only")

// NewTransaction returns a transaction without facts. Evaluations bring their own.
func (s *store) NewTransaction(context.Context, ...storage.TransactionParams) (storage.Transaction, error) {
	return transaction{}, nil
}

// Read returns an ast.Value, or a not-found error.
func (s *store) Read(_ context.Context, txn storage.Transaction, path storage.Path) (any, error) {
	t, _ := txn.(transaction)
	var found *ast.Term
	switch {
	case len(path) == 0:
		found = s.wholeData(t)
	case path[0] == factsRoot:
		if t.facts != nil {
			found = t.facts.readFact(path[1:])
			t.recordRead(path[1:], found)
			t.limits.allowForRows(shardRowsIn(path[1:], found))
		}
	default:
		found = termAt(s.data, path)
	}
	if found == nil {
		return nil, errNotFound
	}
	return found.Value, nil
}

// errNotFound is shared: a missing fact is an ordinary answer and must cost nothing.
var errNotFound = &storage.Error{Code: storage.NotFoundErr, Message: "document not found"}

// recordRead adds a read to the transaction's list, if it has one. found is nil for an absent fact.
func (t transaction) recordRead(path []string, found *ast.Term) {
	switch {
	case t.reads == nil:
	case found == nil:
		t.reads.Add(path, nil)
	default:
		t.reads.Add(path, seenValue{found})
	}
}

// wholeData returns all of data: the bundle's own and the facts.
func (s *store) wholeData(t transaction) *ast.Term {
	own, ok := s.data.Value.(ast.Object)
	if !ok || t.facts == nil {
		return s.data
	}
	all := cmp.Or(t.facts.readFact(nil), ast.InternedEmptyObject)
	t.recordRead(nil, all)
	whole := ast.NewObject([2]*ast.Term{ast.StringTerm(factsRoot), all})
	own.Foreach(whole.Insert)
	return ast.NewTerm(whole)
}

func elementAt(list *ast.Array, key string) *ast.Term {
	i, err := strconv.Atoi(key)
	if err != nil || i < 0 || i >= list.Len() {
		return nil
	}
	return list.Elem(i)
}

// Commit does nothing.
func (s *store) Commit(context.Context, storage.Transaction) error { return nil }

// Abort does nothing.
func (s *store) Abort(context.Context, storage.Transaction) {}

// Truncate returns an error: the store is read only.
func (s *store) Truncate(context.Context, storage.Transaction, storage.TransactionParams, storage.Iterator) error {
	return errReadOnly
}

// ListPolicies returns no policies, since the compiler holds them. An error here would fail every preparation.
func (s *store) ListPolicies(context.Context, storage.Transaction) ([]string, error) { return nil, nil }
