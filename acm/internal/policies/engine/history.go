package engine

import (
	"slices"

	"github.com/open-policy-agent/opa/v1/ast"

	"assent.dev/assent/acm/internal/model/decision"
)

// historyCache holds one application's approvals as terms. The list is long, newest first, and changes little between inputs, so only new
// approvals are encoded. The array fills from its end. Each input gets a slice of the array that never changes.
type historyCache struct {
	approved []float64
	room     *ast.Array
	// first is the index of the newest approval in room. Lower indices are free.
	first int
}

// historyTerm returns the value of input.history.
func (p *historyCache) historyTerm(h *decision.History) *ast.Term {
	history := ast.NewObject([2]*ast.Term{approvedKey, ast.NewTerm(p.approvalTimes(h.Approved))})
	if since := numberTerm(h.Since); since != nil {
		history.Insert(sinceKey, since)
	}
	return ast.NewTerm(history)
}

// approvalTimes returns the times as an array. It encodes only those that precede the list of the last call.
func (p *historyCache) approvalTimes(approved []float64) *ast.Array {
	added := 0
	for !beginsWith(p.approved, approved[added:]) {
		added++
	}
	if p.room == nil || added > p.first {
		p.makeRoom(2*len(approved) + 16)
		added = len(approved)
	}
	for _, at := range slices.Backward(approved[:added]) {
		p.first--
		p.room.Set(p.first, numberTerm(at))
	}
	p.approved = approved
	return p.room.Slice(p.first, p.first+len(approved))
}

func beginsWith(list, start []float64) bool {
	return len(start) <= len(list) && slices.Equal(list[:len(start)], start)
}

func (p *historyCache) makeRoom(size int) {
	p.room = ast.NewArray(slices.Repeat([]*ast.Term{ast.NullTerm()}, size)...)
	p.first = size
}
