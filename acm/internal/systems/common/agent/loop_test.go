package agent

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/utils/clock"
)

// stepper calls a function in place of each wait.
type stepper struct {
	clock.RealClock
	step func()
}

func (s stepper) NewTimer(time.Duration) clock.Timer {
	s.step()
	return s.RealClock.NewTimer(0)
}

func TestARoundChangesOneThingAndUnreadableNeedsCancelNothing(t *testing.T) {
	const needs = `[{"action":"works","subject":"b"}, {"action":"unknown","subject":"a"}, {"action":"fails","subject":"a"},
		{"action":"works","subject":"a"}, {"action":"later","subject":"a"}]`
	rounds, file := []string{needs, "broken", needs, "[]"}, filepath.Join(t.TempDir(), "annotations")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	next := func() {
		if len(rounds) == 0 {
			cancel()
			return
		}
		require.NoError(t, os.WriteFile(file, fmt.Appendf(nil, "%sneeds=%q\n", Prefix, rounds[0]), 0o600))
		rounds = rounds[1:]
	}
	var calls []string
	actions := Actions{}
	for name, err := range map[string]error{"works": nil, "later": nil, "fails": errors.New("refused")} {
		actions[name] = func(context.Context) (string, error) {
			calls = append(calls, name)
			return "", err
		}
	}
	var log strings.Builder
	next()
	loop := Loop{PodInfo: file, Clock: stepper{step: next}, Log: slog.New(slog.NewTextHandler(&log, nil))}
	Run(ctx, loop, actions.For("a"), func(_ context.Context, open []Need[struct{}]) (string, error) {
		calls = append(calls, fmt.Sprint("upkeep ", len(open)))
		return "", nil
	})
	require.Equal(t, []string{"fails", "works", "upkeep 5", "fails", "works", "upkeep 5", "upkeep 0"}, calls)
	for _, once := range []string{"left to the agent", "does not support the action", "error=refused", "msg=done", "cannot read the pod's needs"} {
		require.Equal(t, 1, strings.Count(log.String(), once), once)
	}
}
