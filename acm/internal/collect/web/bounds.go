package web

import (
	"context"
	"fmt"
	"io"
	"net/http"

	"assent.dev/assent/acm/internal/memory"
)

const (
	// mostBody is how many bytes an answer may have. A cluster with 100,000 shards tells of them in a third of it.
	mostBody   = 64 << 20
	mostHeader = 64 << 10
	// mostDepth is how deeply JSON may be nested.
	mostDepth = 100

	// A byte is in memory three times: as it was read, in the whole answer, and decoded. An object or an array becomes a map, a
	// struct or a slice, and each further value needs a place in it.
	costOfByte, costOfContainer, costOfValue = 3, 192, 32
)

var errTooLong = fmt.Errorf("answers with more than %d MiB", mostBody>>20)

// readBody reads within the limit of one answer, and within the allowance of the collection.
func readBody(ctx context.Context, response *http.Response) ([]byte, error) {
	if response.ContentLength > mostBody {
		return nil, errTooLong
	}
	return io.ReadAll(&body{from: response.Body, allowance: memory.AllowanceOf(ctx)})
}

type body struct {
	from      io.Reader
	allowance *memory.Allowance
	read      int
}

func (b *body) Read(into []byte) (int, error) {
	n, err := b.from.Read(into)
	if b.read += n; b.read > mostBody {
		return 0, errTooLong
	}
	if err := b.allowance.Spend(n * costOfByte); err != nil {
		return 0, err
	}
	return n, err
}

// affordJSON spends what the values will take once they are decoded. Three bytes, "{},", can become hundreds.
func affordJSON(ctx context.Context, text []byte) error {
	cost, depth, quoted := 0, 0, false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			quoted = !quoted
		case quoted && c == '\\':
			i++
		case quoted:
		case c == '{' || c == '[':
			if cost, depth = cost+costOfContainer, depth+1; depth > mostDepth {
				return fmt.Errorf("answers with JSON that is nested more than %d deep", mostDepth)
			}
		case c == '}' || c == ']':
			depth--
		case c == ',':
			cost += costOfValue
		}
	}
	return memory.AllowanceOf(ctx).Spend(cost)
}
