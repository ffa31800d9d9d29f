package turn

import (
	"bytes"
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/internal/model/nodestate"
	"assent.dev/assent/operator/internal/model/nodeturn"
	"assent.dev/assent/test/harness/released"
)

// The simulator finishes the recorded drains, but cannot import the types of these annotations.
func TestReleasedTurnsAndAnswersOpenWhole(t *testing.T) {
	turns, answers := 0, 0
	for _, commit := range released.CommitsWithLives(t) {
		for _, name := range released.Lives(t, commit) {
			for _, c := range released.Life(t, commit, name) {
				if !bytes.HasPrefix(c.Object, []byte(`{"kind":"Node"`)) {
					continue
				}
				n := &corev1.Node{}
				require.NoError(t, json.Unmarshal(c.Object, n))
				if text, has := n.Annotations["assent.dev/turn"]; has {
					released.RequireWhole(t, []byte(text), nodeturn.Of(n))
					turns++
				}
				if text, has := n.Annotations["assent.dev/maintenance-status"]; has {
					released.RequireWhole(t, []byte(text), nodestate.AnswerOf(n))
					answers++
				}
			}
		}
	}
	require.Positive(t, turns)
	require.Positive(t, answers)
}
