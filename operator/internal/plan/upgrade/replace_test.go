package upgrade

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/nodestate"
)

// resumeWith starts another run of the same upgrade.
func (f *fixture) resumeWith(r Request) {
	r.Now = f.Now
	text, err := json.Marshal(f.State)
	require.NoError(f, err)
	var stored State
	require.NoError(f, json.Unmarshal(text, &stored))
	state, resumed, err := Begin(&stored, f.Nodes, r)
	require.NoError(f, err)
	require.True(f, resumed)
	f.State = state
	f.Memory = Memory{}
	f.started = nil
	clear(f.Jobs)
	f.settle()
}

func TestReplaceObstacles(t *testing.T) {
	onlyCopy := map[string][]string{"n0": {"an only copy"}}
	taken := func(t *testing.T, r Request) *fixture {
		f := newFixture(t, readyNodes(1), 1, r)
		f.settle()
		f.requireMarked("n0")
		return f
	}
	t.Run("a failed command is resumed with the flag", func(t *testing.T) {
		f := taken(t, Request{})
		f.answerClear("n0")
		f.endJob("n0", "exit status 1")
		f.obstacles = onlyCopy
		f.resumeWith(Request{Replaces: true})
		f.answerClear("n0")
		require.Empty(t, f.started)
		require.Contains(t, f.result.Failures[0], "an only copy")
		require.Equal(t, nodestate.Temporary, f.node("n0").Annotations[v1alpha1.AnnotationMaintenance])

		f.obstacles = nil
		f.resumeWith(Request{})
		f.answerClear("n0")
		require.Equal(t, []string{"command n0"}, f.started)
	})
	t.Run("a drain is resumed with the flag", func(t *testing.T) {
		f := taken(t, Request{})
		f.obstacles = onlyCopy
		f.resumeWith(Request{Replaces: true})
		f.requireMarked()
		require.Contains(t, f.result.LeftOut["n0"], "an only copy")
	})
	t.Run("an obstacle appears during the drain", func(t *testing.T) {
		f := taken(t, Request{Replaces: true})
		f.obstacles = onlyCopy
		f.answerClear("n0")
		f.settle()
		require.Empty(t, f.started)
		f.requireMarked()
		require.Contains(t, f.result.LeftOut["n0"], "an only copy")
	})
	t.Run("an obstacle passes soon after the drain", func(t *testing.T) {
		f := taken(t, Request{Replaces: true})
		f.obstacles = onlyCopy
		f.answerClear("n0")
		require.Empty(t, f.started)
		f.obstacles = nil
		f.settle()
		require.Equal(t, []string{"command n0"}, f.started)
	})
}

func TestAnswerToAnotherMode(t *testing.T) {
	for _, state := range []nodestate.State{nodestate.Clear, nodestate.Denied} {
		t.Run(string(state), func(t *testing.T) {
			f := newFixture(t, readyNodes(1), 1, Request{Replaces: true})
			f.settle()
			id := f.node("n0").Annotations[v1alpha1.AnnotationMaintenanceID]
			f.annotate("n0", v1alpha1.AnnotationMaintenanceStatus, nodestate.Answer{RequestID: id, State: state, Mode: nodestate.Temporary})
			require.Empty(t, f.started)
			f.requireMarked("n0")

			f.answerClear("n0")
			require.Equal(t, []string{"command n0"}, f.started)
		})
	}
}
