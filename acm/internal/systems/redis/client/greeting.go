package client

import (
	"bufio"
	"context"
	"errors"
	"io"
	"strings"
	"syscall"
	"time"
)

// tooManyClients is what a server writes before it closes a connection that it has no room for (networking.c, acceptCommonHandler).
const tooManyClients = "-ERR max number of clients"

// greetingLimit ends the wait for a server that has room, since such a server sends nothing first.
const greetingLimit = 500 * time.Millisecond

// withGreeting returns the server's "max number of clients" error for a connection that broke while the client still wrote. It reads that
// error on a new connection. In any other case it returns err.
func withGreeting(ctx context.Context, c *Client, err error) error {
	if !errors.Is(err, syscall.EPIPE) && !errors.Is(err, syscall.ECONNRESET) {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, greetingLimit)
	defer cancel()
	conn, failed := c.Options().Dialer(ctx, "tcp", c.Options().Addr)
	if failed != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })() // it was only read
	line, failed := bufio.NewReader(io.LimitReader(conn, 128)).ReadString('\n')
	if failed != nil || !strings.HasPrefix(line, tooManyClients) {
		return err
	}
	return errors.New(strings.TrimSpace(line[1:]))
}
