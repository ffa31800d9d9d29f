package sandbox

import (
	"context"
	"encoding/json"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

var kept []byte

func deep(n int) int {
	if n < 0 {
		return 0
	}
	return deep(n+1) + 1
}

// The handler does what its request says, and replies with its process id.
func init() {
	Serve(map[string]Handler{"test": func(c *Call, request json.RawMessage) (any, error) {
		if string(request) == `"allowed"` {
			return time.Duration(c.allowed.Load()).String(), nil
		}
		c.Allow(time.Minute)
		switch strings.Trim(string(request), `"`) {
		case "half":
			kept = make([]byte, Memory/2)
		case "memory":
			kept = make([]byte, int(c.factor)*(Memory+64<<20))
		case "stack":
			return deep(0), nil
		case "result":
			return strings.Repeat("x", maxMessage), nil
		case "CPU":
			for c.Allow(10 * time.Millisecond); ; {
				kept = make([]byte, 64) // under the race detector, a loop without a call is hardly ever preempted
			}
		case "ask":
			return c.Ask("question")
		}
		return os.Getpid(), nil
	}})
}

func TestAlone(t *testing.T) {
	_, cpu, err := Alone(t.Context(), Job{Handler: "test", Request: "half"})
	require.NoError(t, err)
	require.Positive(t, cpu)
	t.Run("allowed", func(t *testing.T) {
		reply, _, err := Alone(t.Context(), Job{Handler: "test", Request: "allowed"})
		require.NoError(t, err)
		require.Equal(t, `"1s"`, string(reply))
	})
	for name, want := range map[string]string{"memory": "384 MiB of memory", "stack": "nested too deeply", "result": "larger than 16 MiB", "CPU": "10ms of CPU time"} {
		t.Run(name, func(t *testing.T) {
			_, _, err := Alone(t.Context(), Job{Handler: "test", Request: name})
			require.ErrorIs(t, err, ErrStopped)
			require.ErrorContains(t, err, want)
		})
	}
}

func TestRun(t *testing.T) {
	pid := func(namespace string) string {
		reply, err := Run(t.Context(), namespace, Job{Handler: "test"})
		require.NoError(t, err)
		return string(reply)
	}
	t.Run("a namespace ends the shared process once", func(t *testing.T) {
		require.Equal(t, pid("good"), pid("bad"))
		crash := func() {
			_, err := Run(t.Context(), "bad", Job{Handler: "test", Request: "memory"})
			require.ErrorIs(t, err, ErrStopped)
			bad, _ := teamOf("bad", "test")
			bad.stopped = time.Time{}
		}
		crash()
		shared := pid("good")
		crash()
		require.Equal(t, shared, pid("good"))
		require.NotEqual(t, shared, pid("bad"))
	})
	t.Run("a program that ends one process after another waits longer, and its edit does not", func(t *testing.T) {
		again, _ := teamOf("again", "test")
		// refused says whether a program is refused so long after the last stop.
		refused := func(program string, after time.Duration) bool {
			again.stopped = system.Now().Add(-after)
			_, err := again.chooseLane(Job{Handler: "test", CodeID: program})
			return err != nil
		}
		for _, want := range []time.Duration{3, 6, 12, 24, 48, 60, 60} {
			again.recordJob("greedy", 0, ErrStopped)
			require.Equal(t, want*time.Second, again.refusal)
		}
		require.True(t, refused("greedy", refusedFor))
		require.False(t, refused("greedy", longestRefusal))
		require.False(t, refused("edited", refusedFor))
		again.recordJob("edited", 0, ErrStopped)
		require.Equal(t, refusedFor, again.refusal)
	})
	t.Run("a namespace that uses much CPU leaves it", func(t *testing.T) {
		shared := pid("busy")
		busy, _ := teamOf("busy", "test")
		busy.recordJob("", cpuBurst+time.Millisecond, nil)
		require.NotEqual(t, shared, pid("busy"))
	})
	t.Run("a job that is given up spoils no other", func(t *testing.T) {
		shared, answer := pid("good"), make(chan string)
		ctx, cancel := context.WithCancel(t.Context())
		_, err := Run(ctx, "good", Job{Handler: "test", Request: "ask", Answer: func(json.RawMessage) (any, error) {
			cancel()
			return <-answer, nil
		}})
		require.ErrorIs(t, err, context.Canceled)
		answer <- "late"
		require.Equal(t, shared, pid("good"))
	})
}
