package client

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync/atomic"

	goredis "github.com/redis/go-redis/v9"

	"assent.dev/assent/acm/internal/process/memory"
	"assent.dev/assent/acm/internal/systems/common/bound"
)

const (
	// maxReply is what one reply may take in memory. CLUSTER NODES of a thousand nodes needs a twentieth of it.
	maxReply = 8 << 20
	maxDepth = 16
	// costOfElement is what the library allocates for each element that an array or a map declares.
	costOfElement = 64
	// longestHeader is a type, a sign, the digits of an int64, and the end of the line.
	longestHeader = 23
)

var (
	errTooLong = bound.Size(maxReply)
	errTooDeep = fmt.Errorf("answers with arrays that are nested more than %d deep", maxDepth)
	errLength  = errors.New("answers with a length that is no number")
)

// bounded follows the replies as they are read, and withholds one that is too large. The library allocates whatever length a reply
// declares.
func bounded(conn net.Conn, allowance *atomic.Pointer[memory.Allowance]) net.Conn {
	r := &replies{}
	return bound.Conn(conn, func(data []byte) error { return r.scan(data, allowance.Load()) })
}

// replies is where a stream of RESP stands. Each value begins with a line, whose first byte is its type (Redis' protocol
// specification). RESP3's types count too: the library reads them whichever version was asked for.
type replies struct {
	// header is the beginning of the present line, and bulk is how many bytes of a string are still to come.
	header []byte
	bulk   int
	// open has, for each array around the present value, how many elements it still lacks.
	open []int
	cost int
}

func (r *replies) scan(data []byte, allowance *memory.Allowance) error {
	for len(data) > 0 {
		if r.bulk > 0 {
			n := min(r.bulk, len(data))
			if r.bulk, data = r.bulk-n, data[n:]; r.bulk == 0 {
				r.ended()
			}
			continue
		}
		line, rest, whole := bytes.Cut(data, []byte("\n"))
		r.header, data = append(r.header, line[:min(len(line), longestHeader+1-len(r.header))]...), rest
		if err := r.spend(len(line), allowance); err != nil || !whole {
			return err
		}
		if err := r.begin(allowance); err != nil {
			return err
		}
		r.header = r.header[:0]
	}
	return nil
}

// begin takes a whole line.
func (r *replies) begin(allowance *memory.Allowance) error {
	if len(r.header) == 0 || !bytes.ContainsAny(r.header[:1], "$!=*~>%|") {
		r.ended()
		return nil
	}
	n, err := strconv.Atoi(string(bytes.TrimSuffix(r.header[1:], []byte("\r"))))
	switch {
	case err != nil, len(r.header) > longestHeader:
		return errLength
	case n > maxReply:
		return errTooLong
	case n < 0: // nil
		r.ended()
		return nil
	}
	switch r.header[0] {
	case '$', '!', '=':
		r.bulk = n + len("\r\n")
		return r.spend(n, allowance)
	case '%':
		n *= 2
	case '|': // attributes, and then the value that they are about
		n = 2*n + 1
	}
	if n == 0 {
		r.ended()
		return nil
	}
	if r.open = append(r.open, n); len(r.open) > maxDepth {
		return errTooDeep
	}
	return r.spend(n*costOfElement, allowance)
}

// ended notes the end of a value, which may be that of the arrays around it, and of the reply.
func (r *replies) ended() {
	for last := len(r.open) - 1; last >= 0; last-- {
		if r.open[last]--; r.open[last] > 0 {
			return
		}
		r.open = r.open[:last]
	}
	r.cost = 0
}

func (r *replies) spend(bytes int, allowance *memory.Allowance) error {
	if r.cost += bytes; r.cost > maxReply {
		return errTooLong
	}
	return allowance.Spend(bytes)
}

// charging tells a client's connections, which outlive a collection, whose allowance they spend.
type charging struct {
	discreet
	allowance atomic.Pointer[memory.Allowance]
	// command is the context of the latest one. The library dials with another.
	command atomic.Pointer[context.Context]
}

// ProcessHook notes the allowance of the command's collection.
func (c *charging) ProcessHook(next goredis.ProcessHook) goredis.ProcessHook {
	return func(ctx context.Context, command goredis.Cmder) error {
		c.allowance.Store(memory.AllowanceOf(ctx))
		c.command.Store(&ctx)
		return c.discreet.ProcessHook(next)(ctx, command)
	}
}

// textOf is a command's reply that will be split into lines and words.
func textOf(ctx context.Context, command *goredis.StringCmd) (string, error) {
	reply, err := command.Result()
	if err != nil {
		return "", err
	}
	return reply, bound.SpendOnText(ctx, reply)
}
