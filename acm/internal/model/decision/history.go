package decision

import (
	"slices"
	"time"

	acmv1 "assent.dev/assent/proto/acm/v1"
)

// With returns the history with one more approval. It does not change the receiver, which entries of the decision log share.
func (h *History) With(now time.Time) *History {
	next := &History{Since: h.Since, Approved: slices.Concat([]float64{Unix(now)}, h.Approved)}
	return next.At(now)
}

// At returns the history without the entries beyond acmv1.HistoryLength or acmv1.HistoryLimit.
func (h *History) At(now time.Time) *History {
	since := max(h.Since, Unix(now.Add(-acmv1.HistoryLength)))
	n := len(h.Approved)
	if n > acmv1.HistoryLimit {
		since = max(since, h.Approved[acmv1.HistoryLimit-1])
		n = acmv1.HistoryLimit
	}
	for n > 0 && h.Approved[n-1] < since {
		n--
	}
	if n == 0 {
		return &History{Since: since, Approved: []float64{}} // an empty list is not null in JSON
	}
	return &History{Since: since, Approved: h.Approved[:n]}
}
