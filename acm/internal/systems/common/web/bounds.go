package web

import (
	"context"
	"fmt"
	"io"
	"net/http"

	"assent.dev/assent/acm/internal/process/memory"
	"assent.dev/assent/acm/internal/systems/common/bound"
)

const (
	// maxBody is how many bytes an answer may have. A cluster with 100,000 shards needs a third of that to list them.
	maxBody   = 64 << 20
	maxHeader = 64 << 10
	// maxFilteredBody applies instead to a page of which only some lines are kept. RabbitMQ sends about 5 KB for each queue.
	maxFilteredBody = 1 << 30
	// maxDepth is how deeply JSON may be nested.
	maxDepth = 100

	// A byte is in memory three times: as it was read, in the whole answer, and decoded. An object or an array becomes a map, a
	// struct or a slice. So may any element of an array: the decoder makes room for a struct even where it finds 0 or null. Each
	// further key needs a place in a map.
	costOfByte      = 3
	costOfContainer = 256
	costOfKey       = 64
)

// readBody reads a decompressed body of at most maxBytes, and charges the collection's memory allowance for it.
// If wanted is not nil, it filters the lines: see Client.Metrics.
func readBody(ctx context.Context, response *http.Response, maxBytes int, wanted func([]byte) bool) ([]byte, error) {
	if wanted != nil && response.StatusCode == http.StatusOK {
		maxBytes = maxFilteredBody
	}
	if response.ContentLength > int64(maxBytes) {
		return nil, bound.Size(maxBytes)
	}
	allowance := memory.AllowanceOf(ctx)
	// Reading what cannot fit would cost CPU, and take the allowance from the other members meanwhile.
	if declared := int(response.ContentLength); declared > 0 && wanted == nil {
		if err := allowance.Spend(declared * costOfByte); err != nil {
			return nil, err
		}
		body := make([]byte, declared)
		_, err := io.ReadFull(response.Body, body)
		return body, err
	}
	read := 0
	limited := &countingReader{response.Body, func(n int) error {
		read += n
		if read > maxBytes {
			return bound.Size(maxBytes)
		}
		return nil
	}}
	filtered := filterLines(limited, response.StatusCode, wanted)
	charged := &countingReader{filtered, func(n int) error { return allowance.Spend(n * costOfByte) }}
	return io.ReadAll(charged)
}

// countingReader passes the size of each read to count, which may reject it.
type countingReader struct {
	from  io.Reader
	count func(bytes int) error
}

// Read returns the next data, or the error of count in place of data that count rejects.
func (c *countingReader) Read(into []byte) (int, error) {
	n, err := c.from.Read(into)
	if err := c.count(n); err != nil {
		return 0, err
	}
	return n, err
}

// AffordReply charges the collection's memory allowance for a JSON text and its decoded values. It is for a collector that reads
// without a Client.
func AffordReply(ctx context.Context, text []byte) error {
	if err := memory.AllowanceOf(ctx).Spend(len(text) * costOfByte); err != nil {
		return err
	}
	return spendOnJSON(ctx, text)
}

// spendOnJSON charges the collection's memory allowance for decoding a text, and rejects nesting beyond maxDepth.
// Three bytes, "{},", can become hundreds.
func spendOnJSON(ctx context.Context, text []byte) error {
	cost := 0
	maxCost := memory.Scaled(memory.MaxBytes)
	quoted := false
	// open has the brackets around the current value. An element of an array is charged at the comma or bracket before it.
	open := []byte{'{'}
	for i := 0; i < len(text) && cost <= maxCost; i++ {
		c := text[i]
		inArray := open[len(open)-1] == '['
		switch {
		case c == '"':
			quoted = !quoted
		case quoted && c == '\\':
			i++
		case quoted:
		case c == '{' || c == '[':
			if len(open) > maxDepth {
				return fmt.Errorf("answers with JSON that is nested more than %d deep", maxDepth)
			}
			open = append(open, c)
			if c == '[' || !inArray {
				cost += costOfContainer
			}
		case c == '}' || c == ']':
			open = open[:max(1, len(open)-1)]
		case c == ',' && inArray:
			cost += costOfContainer
		case c == ',':
			cost += costOfKey
		}
	}
	return memory.AllowanceOf(ctx).Spend(cost)
}
