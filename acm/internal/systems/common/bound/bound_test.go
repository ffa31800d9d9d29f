package bound

import (
	"errors"
	"net"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestMembers(t *testing.T) {
	require.NoError(t, Members(1, MaxMembers))
	require.EqualError(t, Members(1, MaxMembers+1), "answers with more than 2000 members")
}

func TestNames(t *testing.T) {
	require.NoError(t, Names("a", strings.Repeat("x", MaxName)))
	require.EqualError(t, Names("a", strings.Repeat("x", MaxName+1)), "answers with a name of more than 255 bytes")
}

func TestReason(t *testing.T) {
	longest := strings.Repeat("x", MaxReason)
	require.Equal(t, longest, Reason(errors.New(longest)))
	require.Equal(t, longest+"...", Reason(errors.New(longest+"y")))
	require.Equal(t, longest[1:]+"...", Reason(errors.New(longest[1:]+"é")))
}

func TestConn(t *testing.T) {
	t.Run("the socket stays in sight", func(t *testing.T) {
		require.Implements(t, (*syscall.Conn)(nil), Conn(&net.TCPConn{}, nil))
	})
}

// However the network cuts a stream, the same messages are checked.
func FuzzFrames(f *testing.F) {
	f.Add([]byte("\x02...ab\x00...\x03...abc\x09...a"), uint8(2))
	f.Fuzz(func(t *testing.T, stream []byte, size uint8) {
		var want, got []string
		for rest := stream; len(rest) >= 4 && len(rest) >= 4+int(rest[0]); rest = rest[4+int(rest[0]):] {
			want = append(want, string(rest[:4+int(rest[0])]))
		}
		frames := &Frames{
			Length: func(h Header) (int, error) { return int(h[0]), nil },
			Check: func(h Header, body []byte) error {
				got = append(got, string(h[:])+string(body))
				return nil
			},
		}
		for part := range slices.Chunk(stream, int(size)+1) {
			require.NoError(t, frames.Scan(part))
		}
		require.Equal(t, want, got)
	})
}
