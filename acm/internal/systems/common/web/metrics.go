package web

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"assent.dev/assent/acm/internal/process/memory"
)

const (
	// maxLabels bounds one series. The parser compares each label with each.
	maxLabels = 128
	// The memory, in bytes, that the parser takes for a line and for each label in it. For each label it also builds a map of the
	// labels before it, which costs costOfPair for each of those.
	costOfSeries = 256
	costOfLabel  = 128
	costOfPair   = 16
)

// Metrics reads a page in Prometheus' text format. wanted gets the beginning of each line. The lines that it rejects become empty, so
// that a parser's errors name the right line. Only wanted lines count for the collection's allowance. A nil wanted keeps all lines.
func (c *Client) Metrics(ctx context.Context, url string, wanted func(beginning []byte) bool) ([]byte, error) {
	request, err := c.newRequest(ctx, url, "text/plain")
	if err != nil {
		return nil, err
	}
	text, err := c.fetchBody(request, wanted)
	if err != nil {
		return nil, err
	}
	return text, spendOnMetrics(ctx, text)
}

// lineFilter is a reader that returns the wanted lines, and only the newline of each other line.
type lineFilter struct {
	from   *bufio.Reader
	wanted func([]byte) bool
	// inLongLine is true while the current line continues beyond the buffer.
	inLongLine bool
	// keep is true if the current line is wanted.
	keep    bool
	pending []byte
	failed  error
}

// filterLines returns a reader of the wanted lines. The body of an HTTP error is not filtered.
func filterLines(from io.Reader, status int, wanted func([]byte) bool) io.Reader {
	if wanted == nil || status != http.StatusOK {
		return from
	}
	return &lineFilter{from: bufio.NewReader(from), wanted: wanted}
}

// Read returns the next bytes of the filtered text.
func (l *lineFilter) Read(into []byte) (int, error) {
	for len(l.pending) == 0 {
		if l.failed != nil {
			return 0, l.failed
		}
		part, err := l.from.ReadSlice('\n')
		if !l.inLongLine {
			l.keep = l.wanted(part)
		}
		l.inLongLine = errors.Is(err, bufio.ErrBufferFull)
		if !l.inLongLine {
			l.failed = err
		}
		switch {
		case l.keep:
			l.pending = part
		case err == nil:
			l.pending = part[len(part)-1:]
		}
	}
	n := copy(into, l.pending)
	l.pending = l.pending[n:]
	return n, nil
}

// spendOnMetrics charges the collection's memory allowance for parsing the series, and rejects a series with more than maxLabels labels.
func spendOnMetrics(ctx context.Context, text []byte) error {
	cost := 0
	labels := 0
	quoted := false
	for i := 0; i < len(text); i++ {
		c := text[i]
		switch {
		case c == '\n':
			labels = 0
			quoted = false
			if i > 0 && text[i-1] != '\n' {
				cost += costOfSeries
			}
		case c == '"':
			quoted = !quoted
		case quoted && c == '\\' && i+1 < len(text) && text[i+1] != '\n':
			i++
		case !quoted && c == '=':
			cost += costOfLabel + labels*costOfPair
			labels++
			if labels > maxLabels {
				return fmt.Errorf("answers with a series of more than %d labels", maxLabels)
			}
		}
	}
	return memory.AllowanceOf(ctx).Spend(cost)
}
