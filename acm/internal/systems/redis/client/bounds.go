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

// limitReplies returns a connection that fails on a reply that is too large, before the library reads it. The library allocates whatever
// length a reply declares.
func limitReplies(conn net.Conn, allowance *atomic.Pointer[memory.Allowance]) net.Conn {
	r := &replyScanner{}
	return bound.Conn(conn, func(data []byte) error { return r.scan(data, allowance.Load()) })
}

// replyScanner tracks the position in a stream of RESP. Each value begins with a line, whose first byte is its type (Redis' protocol
// specification). RESP3's types count too: the library reads them whichever version was asked for.
type replyScanner struct {
	// header is the beginning of the present line, and bulk is how many bytes of a string are still to come.
	header []byte
	bulk   int
	// open has, for each array around the present value, how many elements it still lacks.
	open []int
	cost int
}

// scan consumes the next bytes from the server, and fails if the current reply exceeds a limit.
func (r *replyScanner) scan(data []byte, allowance *memory.Allowance) error {
	for len(data) > 0 {
		if r.bulk > 0 {
			n := min(r.bulk, len(data))
			r.bulk -= n
			data = data[n:]
			if r.bulk == 0 {
				r.endValue()
			}
			continue
		}
		line, afterLine, isWholeLine := bytes.Cut(data, []byte("\n"))
		data = afterLine
		room := longestHeader + 1 - len(r.header) // one byte more shows that the line is too long for a header
		r.header = append(r.header, line[:min(len(line), room)]...)
		if err := r.chargeBytes(len(line), allowance); err != nil {
			return err
		}
		if !isWholeLine {
			return nil
		}
		if err := r.beginValue(allowance); err != nil {
			return err
		}
		r.header = r.header[:0]
	}
	return nil
}

// beginValue handles the complete first line of a value, and charges for the length that it declares.
func (r *replyScanner) beginValue(allowance *memory.Allowance) error {
	if len(r.header) == 0 || !bytes.ContainsAny(r.header[:1], "$!=*~>%|") {
		r.endValue()
		return nil
	}
	n, err := strconv.Atoi(string(bytes.TrimSuffix(r.header[1:], []byte("\r"))))
	switch {
	case err != nil, len(r.header) > longestHeader:
		return errLength
	case n > maxReply:
		return errTooLong
	case n < 0: // nil
		r.endValue()
		return nil
	}
	switch r.header[0] {
	case '$', '!', '=':
		r.bulk = n + len("\r\n")
		return r.chargeBytes(n, allowance)
	case '%':
		n *= 2
	case '|': // attributes, and then the value that they are about
		n = 2*n + 1
	}
	if n == 0 {
		r.endValue()
		return nil
	}
	r.open = append(r.open, n)
	if len(r.open) > maxDepth {
		return errTooDeep
	}
	return r.chargeBytes(n*costOfElement, allowance)
}

// endValue records the end of a value. That may also end the arrays around it, and the reply.
func (r *replyScanner) endValue() {
	for last := len(r.open) - 1; last >= 0; last-- {
		r.open[last]--
		if r.open[last] > 0 {
			return
		}
		r.open = r.open[:last]
	}
	r.cost = 0
}

// chargeBytes adds to the cost of the current reply, and charges the collection's memory allowance.
func (r *replyScanner) chargeBytes(bytes int, allowance *memory.Allowance) error {
	r.cost += bytes
	if r.cost > maxReply {
		return errTooLong
	}
	return allowance.Spend(bytes)
}

// allowanceHook passes the current collection's memory allowance to a client's connections, which outlive a collection.
type allowanceHook struct {
	redactingHook
	allowance atomic.Pointer[memory.Allowance]
	// command is the context of the latest command. The library dials with another context.
	command atomic.Pointer[context.Context]
}

// ProcessHook notes the allowance of the command's collection.
func (c *allowanceHook) ProcessHook(next goredis.ProcessHook) goredis.ProcessHook {
	return func(ctx context.Context, command goredis.Cmder) error {
		c.allowance.Store(memory.AllowanceOf(ctx))
		c.command.Store(&ctx)
		return c.redactingHook.ProcessHook(next)(ctx, command)
	}
}

// textOf returns a command's reply, and charges the memory allowance for splitting it into lines and words.
func textOf(ctx context.Context, command *goredis.StringCmd) (string, error) {
	reply, err := command.Result()
	if err != nil {
		return "", err
	}
	return reply, bound.SpendOnText(ctx, reply)
}
