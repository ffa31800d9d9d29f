package decision

import (
	"slices"
	"time"

	acmv1 "assent.dev/assent/proto/acm/v1"
)

// With is the history after one more pod was allowed to go. The receiver stays as it is: questions in the decision log share it.
func (h *History) With(now time.Time) *History {
	return (&History{Since: h.Since, Approved: slices.Concat([]float64{Unix(now)}, h.Approved)}).At(now)
}

// At is the history within its bounds.
func (h *History) At(now time.Time) *History {
	since, n := max(h.Since, Unix(now.Add(-acmv1.HistoryLength))), len(h.Approved)
	if n > acmv1.HistoryLimit {
		since, n = max(since, h.Approved[acmv1.HistoryLimit-1]), acmv1.HistoryLimit
	}
	for n > 0 && h.Approved[n-1] < since {
		n--
	}
	if n == 0 {
		return &History{Since: since, Approved: []float64{}} // an empty list is not null in JSON
	}
	return &History{Since: since, Approved: h.Approved[:n]}
}
