package engine

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
)

func TestAtLimit(t *testing.T) {
	t.Run("lent facts", func(t *testing.T) {
		p, path := ungated(t, "package apps.etcd\n\ndeny := set()\n\ndefer := set()\n\napprove if input.x\n", time.Minute), []string{"pods", "db-0", "node"}
		read := func(bytes int) error {
			pod := &facts.Pod{Set: "db", Node: strings.Repeat("x", bytes-len(`""`+contract.Pointer(path)))}
			s := facts.NewStore(nil).Apply(facts.Changes{Pods: map[string]*facts.Pod{"db-0": pod}})
			_, err := Outline{p}.Lend(question("db-0"), s, &contract.Reads{})(path)
			return err
		}
		require.NoError(t, read(maxLentBytes))
		require.ErrorContains(t, read(maxLentBytes+1), "more than 8 MiB of facts")
	})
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
