package engine

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/decision"
	"assent.dev/assent/acm/internal/facts"
)

func TestAtLimit(t *testing.T) {
	t.Run("answer", func(t *testing.T) {
		// The message is the pod's name. rest is more than all else in the answer.
		const rest = 256
		p := ungated(t, "package apps.etcd\n\ndeny contains {\"code\": \"a.b\", \"message\": input.operation.pod}\n\ndefer := set()\n\napprove if input.x\n", time.Minute)
		answer := func(bytes int) *decision.SystemError {
			return p.Evaluate(t.Context(), question(strings.Repeat("x", bytes)), facts.NewStore(nil).Snapshot()).Err
		}
		require.Nil(t, answer(maxAnswerBytes-rest))
		fault := answer(maxAnswerBytes)
		require.NotNil(t, fault)
		require.Contains(t, fault.Message, "the answer is larger than 1024 KiB")
	})
}
