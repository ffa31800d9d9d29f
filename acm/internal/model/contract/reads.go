package contract

import (
	"context"
	"strings"
)

// MaxReads is how many reads of facts one question keeps. A rule that scans thousands of pods one by one has more.
const MaxReads = 4096

// Reads are what the evaluations of one question looked at in data.facts, in order and with repetitions. For one
// goroutine at a time.
type Reads struct {
	List []Read
	// Lost counts those beyond MaxReads.
	Lost int
}

// Read is one look at data.facts.
type Read struct {
	// Path has the keys below data.facts; none for all of it.
	Path []string
	// Value is nil when nothing was there.
	Value FactValue
}

// FactValue is a value in the evaluator's own form, so that reading costs no conversion.
type FactValue interface {
	// JSON gives the value when its JSON has at most about that many bytes, else false. What is larger costs no more.
	JSON(most int) ([]byte, bool)
}

// Add notes one look. The path must not change afterwards. A nil Reads notes nothing.
func (r *Reads) Add(path []string, v FactValue) {
	switch {
	case r == nil:
	case len(r.List) >= MaxReads:
		r.Lost++
	default:
		r.List = append(r.List, Read{Path: path, Value: v})
	}
}

type readsKey struct{}

// WithReads gives a context whose evaluations note what they read of the facts.
func WithReads(ctx context.Context) (context.Context, *Reads) {
	r := &Reads{}
	return context.WithValue(ctx, readsKey{}, r), r
}

// ReadsOf is where an evaluation notes what it reads; nil when nobody wants to know.
func ReadsOf(ctx context.Context) *Reads {
	r, _ := ctx.Value(readsKey{}).(*Reads)
	return r
}

var (
	escapes   = strings.NewReplacer("~", "~0", "/", "~1")
	unescapes = strings.NewReplacer("~0", "~", "~1", "/")
)

// Pointer writes a path below data.facts as a JSON pointer: "/members/etcd-0"; all of it is "".
func Pointer(path []string) string {
	var b strings.Builder
	for _, key := range path {
		b.WriteByte('/')
		b.WriteString(escapes.Replace(key))
	}
	return b.String()
}

// PathOf reads a JSON pointer; the first slash may be left out.
func PathOf(pointer string) []string {
	if pointer == "" {
		return nil
	}
	path := strings.Split(strings.TrimPrefix(pointer, "/"), "/")
	for i := range path {
		path[i] = unescapes.Replace(path[i])
	}
	return path
}
