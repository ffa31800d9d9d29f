package client

import (
	"io"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/process/memory"
	"assent.dev/assent/acm/internal/systems/common/bound"
	bt "assent.dev/assent/acm/internal/systems/common/bound/boundtest"
)

// answering is the address of a server that sends the text to whoever connects.
func answering(t *testing.T, text string) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go func() {
				defer conn.Close()
				_, _ = io.WriteString(conn, text) //nolint:errcheck // the client hangs up on what is too long
				_, _ = io.Copy(io.Discard, conn)  //nolint:errcheck // until the client hangs up
			}()
		}
	}()
	return l.Addr().String()
}

func TestBounds(t *testing.T) {
	for name, c := range map[string]struct{ reply, want string }{
		"a declared string":       {"$99999999999999\r\n", "more than 8 MiB"},
		"a declared array":        {"*8000000\r\n", "more than 8 MiB"},
		"a declared map":          {"%99999999999999\r\n", "more than 8 MiB"},
		"a length behind zeros":   {"$" + strings.Repeat("0", 40) + "99999999999999\r\n", "no number"},
		"a line without an end":   {"+" + strings.Repeat("x", maxReply), "more than 8 MiB"},
		"strings that add up":     {"*2\r\n" + strings.Repeat("$5000000\r\n"+strings.Repeat("x", 5000000)+"\r\n", 2), "more than 8 MiB"},
		"arrays within arrays":    {strings.Repeat("*1\r\n", 1000), "nested more than 16 deep"},
		"attributes without ends": {strings.Repeat("|0\r\n", 1000), "nested more than 16 deep"},
	} {
		t.Run(name, func(t *testing.T) {
			client := Secrets{}.Server(answering(t, c.reply))
			defer client.Close()
			require.ErrorContains(t, client.Do(t.Context(), "info").Err(), c.want)
		})
	}
	t.Run("size", func(t *testing.T) {
		require.NoError(t, (&replyScanner{}).scan([]byte("+"+strings.Repeat("x", maxReply-2)+"\r\n"), nil))
		require.ErrorIs(t, (&replyScanner{}).scan([]byte("+"+strings.Repeat("x", maxReply-1)+"\r\n"), nil), errTooLong)
	})
	t.Run("nesting", func(t *testing.T) {
		require.NoError(t, (&replyScanner{}).scan([]byte(strings.Repeat("*1\r\n", maxDepth)+":1\r\n"), nil))
		require.ErrorIs(t, (&replyScanner{}).scan([]byte(strings.Repeat("*1\r\n", maxDepth+1)), nil), errTooDeep)
	})
	t.Run("lists", func(t *testing.T) {
		view := func(nodes, ranges int) error {
			const node = "a :1@2 myself - 0 0 1 connected"
			_, err := ReadView("cluster_current_epoch:1\ncluster_slots_assigned:1", strings.Repeat(node+"\n", nodes-1)+node+strings.Repeat(" 1", ranges))
			return err
		}
		require.NoError(t, view(bound.MaxMembers, AllSlots))
		require.ErrorContains(t, view(bound.MaxMembers+1, 1), "more than 2000 members")
		require.ErrorContains(t, view(1, AllSlots+1), "more than 16384 ranges")
	})
	t.Run("a Sentinel's flags", func(t *testing.T) {
		ctx, flags := memory.Allow(t.Context()), "*1\r\n*2\r\n+flags\r\n+"+strings.Repeat(",", 10_000)+"\r\n"
		require.NoError(t, memory.AllowanceOf(ctx).Spend(memory.MaxBytes-100_000))
		client := Secrets{}.Sentinel(bt.Serve(t, bt.Steps(bt.Answers("-ERR no HELLO\r\n"), bt.Answers("+id\r\n"), bt.Answers(flags))))
		defer client.Close()
		_, err := AskSentinel(ctx, client, "db")
		require.ErrorContains(t, err, "in one collection")
	})
	t.Run("the replies of one collection add up", func(t *testing.T) {
		ctx := memory.Allow(t.Context())
		require.NoError(t, memory.AllowanceOf(ctx).Spend(memory.MaxBytes-100))
		client := Secrets{}.Server(answering(t, "$1000\r\n"))
		defer client.Close()
		require.ErrorContains(t, client.Do(ctx, "info").Err(), "in one collection")
	})
	t.Run("a connection has any number of replies", func(t *testing.T) {
		r, reply := &replyScanner{}, "*3\r\n$-1\r\n*0\r\n*2\r\n:1\r\n$1000000\r\n"+strings.Repeat("*\n", 500000)+"\r\n"
		require.NoError(t, r.scan([]byte(strings.Repeat(reply, 20)), nil))
		require.Empty(t, r.open)
	})
}

// However the network cuts a stream, it is judged alike.
func FuzzReplies(f *testing.F) {
	for _, seed := range []string{"*2\r\n$1\r\na\r\n%1\r\n+k\r\n:1\r\n", "|1\r\n+a\r\n+b\r\n$-1\r\n", "$9999999999\r\n", "*x\r\n\n"} {
		f.Add([]byte(seed), uint8(3))
	}
	f.Fuzz(func(t *testing.T, stream []byte, size uint8) {
		whole, cut := &replyScanner{}, &replyScanner{}
		want := whole.scan(stream, nil)
		var got error
		for part := range slices.Chunk(stream, int(size)+1) {
			if got = cut.scan(part, nil); got != nil {
				break
			}
		}
		require.Equal(t, want, got)
		if want == nil {
			require.Equal(t, []int{whole.cost, whole.bulk, len(whole.open)}, []int{cut.cost, cut.bulk, len(cut.open)})
		}
	})
}

func FuzzView(f *testing.F) {
	f.Add("cluster_state:ok\ncluster_slots_assigned:16384\ncluster_current_epoch:9\nrole:master\nmaster_replid:a\nmaster_repl_offset:1",
		"aa fd00::1:6379@16379,db-0 myself,master - 0 0 7 connected 0-99999999999 [5->-bb]\nbb :0@0 slave aa 0 0 7 connected\n")
	f.Fuzz(func(t *testing.T, info, nodes string) {
		if s, err := ReadServer(info); err == nil {
			lag, _ := s.Lag(s)
			require.Zero(t, lag)
		}
		if v, err := ReadView(info, nodes); err == nil {
			require.Contains(t, v.Nodes, v.Self)
			require.Subset(t, v.Nodes, v.Masters())
		}
	})
}
