package engine

import (
	"slices"

	"github.com/open-policy-agent/opa/v1/ast"

	"assent.dev/assent/acm/internal/model/decision"
)

// historyCache holds one application's approvals as terms. The list is long, newest first, and changes little between inputs, so only new
// approvals are encoded. The array fills from its end. Each input gets a slice of the array that never changes.
type historyCache struct {
	// approved is the list of the last call.
	approved []float64
	buffer   *ast.Array
	// first is the index of the newest approval in buffer. Lower indices are free.
	first int
}

// historyTerm returns the value of input.history.
func (c *historyCache) historyTerm(h *decision.History) *ast.Term {
	history := ast.NewObject([2]*ast.Term{approvedKey, ast.NewTerm(c.approvalTimes(h.Approved))})
	if since := numberTerm(h.Since); since != nil {
		history.Insert(sinceKey, since)
	}
	return ast.NewTerm(history)
}

// approvalTimes returns the times as an array. It encodes only the times that were added at the front since the last call, or all of
// them if it needs a new buffer.
func (c *historyCache) approvalTimes(approved []float64) *ast.Array {
	// Count the new times. The old ones are a prefix of the last list, which may have lost its oldest entries.
	added := 0
	for !hasPrefix(c.approved, approved[added:]) {
		added++
	}
	if c.buffer == nil || added > c.first {
		c.allocateBuffer(2*len(approved) + 16)
		added = len(approved)
	}
	for _, at := range slices.Backward(approved[:added]) {
		c.first--
		c.buffer.Set(c.first, numberTerm(at))
	}
	c.approved = approved
	return c.buffer.Slice(c.first, c.first+len(approved))
}

func hasPrefix(list, prefix []float64) bool {
	return len(prefix) <= len(list) && slices.Equal(list[:len(prefix)], prefix)
}

func (c *historyCache) allocateBuffer(size int) {
	c.buffer = ast.NewArray(slices.Repeat([]*ast.Term{ast.NullTerm()}, size)...)
	c.first = size
}
