package contract

import (
	"context"
	"strings"
)

// MaxReads is how many reads of facts are recorded for one step. A rule that scans thousands of pods one by one makes more.
const MaxReads = 4096

// Reads records what the evaluations of one step read from data.facts, in order and with repetitions. It is not safe for concurrent use.
type Reads struct {
	List []Read
	// Lost counts those beyond MaxReads.
	Lost int
}

// Read is one read from data.facts.
type Read struct {
	// Path has the keys below data.facts. It is empty for the whole document.
	Path []string
	// Value is nil when nothing was there.
	Value FactValue
}

// FactValue is a value in the evaluator's own form, so that reading costs no conversion.
type FactValue interface {
	// JSON returns the value as JSON, or false if that takes more than about maxBytes. The cost is bounded by maxBytes too.
	JSON(maxBytes int) ([]byte, bool)
}

// Add records one read. The path must not change afterwards. A nil Reads records nothing.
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

// WithReads returns a context in which evaluations record the facts that they read, and that record.
func WithReads(ctx context.Context) (context.Context, *Reads) {
	r := &Reads{}
	return context.WithValue(ctx, readsKey{}, r), r
}

// ReadsOf returns the record that WithReads put into the context, or nil.
func ReadsOf(ctx context.Context) *Reads {
	r, _ := ctx.Value(readsKey{}).(*Reads)
	return r
}

var (
	escapes   = strings.NewReplacer("~", "~0", "/", "~1")
	unescapes = strings.NewReplacer("~0", "~", "~1", "/")
)

// Pointer returns a path below data.facts as a JSON pointer, such as "/members/etcd-0". The empty path gives "".
func Pointer(path []string) string {
	var b strings.Builder
	for _, key := range path {
		b.WriteByte('/')
		b.WriteString(escapes.Replace(key))
	}
	return b.String()
}

// PathOf returns the keys of a JSON pointer. The first slash is optional.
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
