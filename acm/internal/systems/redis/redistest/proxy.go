package redistest

import (
	"bytes"
	"context"
	"io"
	"net"
	"regexp"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

// Relay intercepts one command, which is in lower case, with spaces between its words. It may call send to pass the command to the server,
// or write a reply to client in the server's place. The connection is closed if it returns false.
type Relay func(command string, send func(), client io.Writer) bool

// framing is what RESP puts around the words of a command.
var framing = regexp.MustCompile(`(^\*\d+)?\r\n(\$\d+\r\n)?`)

// Proxy forwards connections from one address to another until the test ends. With a nil relay it stands in for a Service.
func Proxy(t *testing.T, from, to string, relay Relay) {
	t.Helper()
	listener, err := net.Listen("tcp", from)
	require.NoError(t, err)
	var running sync.WaitGroup
	running.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			running.Go(func() { forwardConnection(t.Context(), client, to, relay) })
		}
	})
	t.Cleanup(func() {
		require.NoError(t, listener.Close())
		running.Wait()
	})
}

// forwardConnection passes one client's commands through the relay to the server. It ignores errors: either side may go at any time, and
// the other then sees its connection end.
func forwardConnection(ctx context.Context, client net.Conn, to string, relay Relay) {
	defer func() { _ = client.Close() }()
	defer context.AfterFunc(ctx, func() { _ = client.Close() })()
	server, err := new(net.Dialer).DialContext(ctx, "tcp", to)
	if err != nil {
		return
	}
	defer func() { _ = server.Close() }()
	go func() {
		_, _ = io.Copy(client, server) //nolint:errcheck // see above
		_ = client.Close()
	}()
	// A client waits for each reply, so one read is one command.
	for buffer := make([]byte, 1<<16); ; {
		n, err := client.Read(buffer)
		if err != nil {
			return
		}
		send := func() { _, _ = server.Write(buffer[:n]) } //nolint:errcheck // see above
		if relay == nil {
			send()
			continue
		}
		command := bytes.ToLower(bytes.TrimSpace(framing.ReplaceAll(buffer[:n], []byte(" "))))
		if !relay(string(command), send, client) {
			return
		}
	}
}
