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
	// maxBody is how many bytes an answer may have. A cluster with 100,000 shards tells of them in a third of it.
	maxBody   = 64 << 20
	maxHeader = 64 << 10
	// maxDepth is how deeply JSON may be nested.
	maxDepth = 100

	// A byte is in memory three times: as it was read, in the whole answer, and decoded. An object or an array becomes a map, a
	// struct or a slice. So may any element of an array: the decoder makes room for a struct even where it finds 0 or null. Each
	// further key needs a place in a map.
	costOfByte, costOfContainer, costOfKey = 3, 256, 64
)

// readBody reads within the limit of one answer, and within the allowance of the collection. The body is decompressed already.
func readBody(ctx context.Context, response *http.Response, most int, wanted func([]byte) bool) ([]byte, error) {
	if response.ContentLength > int64(most) {
		return nil, bound.Size(most)
	}
	read, allowance := 0, memory.AllowanceOf(ctx)
	// Reading what cannot fit would cost CPU, and take the allowance from the other members meanwhile.
	if declared := int(response.ContentLength); declared > 0 && wanted == nil {
		if err := allowance.Spend(declared * costOfByte); err != nil {
			return nil, err
		}
		body := make([]byte, declared)
		_, err := io.ReadFull(response.Body, body)
		return body, err
	}
	whole := &counted{response.Body, func(n int) error {
		if read += n; read > most {
			return bound.Size(most)
		}
		return nil
	}}
	return io.ReadAll(&counted{filtered(whole, response.StatusCode, wanted), func(n int) error { return allowance.Spend(n * costOfByte) }})
}

type counted struct {
	from  io.Reader
	count func(bytes int) error
}

// Read withholds what count refuses.
func (c *counted) Read(into []byte) (int, error) {
	n, err := c.from.Read(into)
	if err := c.count(n); err != nil {
		return 0, err
	}
	return n, err
}

// AffordReply spends what a text and its values take, for a collector that reads without a Client.
func AffordReply(ctx context.Context, text []byte) error {
	if err := memory.AllowanceOf(ctx).Spend(len(text) * costOfByte); err != nil {
		return err
	}
	return affordJSON(ctx, text)
}

// affordJSON spends what the values will take once they are decoded. Three bytes, "{},", can become hundreds.
func affordJSON(ctx context.Context, text []byte) error {
	// open are the brackets around the present value. An element of an array is paid for at the comma or bracket before it.
	cost, open, quoted := 0, []byte{'{'}, false
	for i := 0; i < len(text) && cost <= memory.MaxBytes; i++ {
		switch c, inArray := text[i], open[len(open)-1] == '['; {
		case c == '"':
			quoted = !quoted
		case quoted && c == '\\':
			i++
		case quoted:
		case c == '{' || c == '[':
			if len(open) > maxDepth {
				return fmt.Errorf("answers with JSON that is nested more than %d deep", maxDepth)
			}
			if open = append(open, c); c == '[' || !inArray {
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
