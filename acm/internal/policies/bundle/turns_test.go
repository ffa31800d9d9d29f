package bundle

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOnlyALoadThatReplacesASlowOneRests(t *testing.T) {
	for replaces, want := range map[bool]time.Duration{false: 0, true: longestRest} {
		rested, slow := time.Duration(0), false
		all := &turns{longest: time.Hour, patience: patience, sleep: func(d time.Duration) { rested += d }}
		load := all.join(func() { slow = true }, replaces)
		load.take(t.Context())
		load.since = load.since.Add(-patience)
		load.pause(t.Context())
		load.leave()
		require.True(t, slow)
		require.Equal(t, want, rested)
	}
}

func TestALoadRestsForItsCompilation(t *testing.T) {
	const compilation = 10 * slice
	var rested time.Duration
	all := &turns{longest: time.Hour, patience: patience, sleep: func(d time.Duration) { rested += d }}
	load := all.join(func() {}, true)
	load.take(t.Context())
	load.since = load.since.Add(-compilation)
	load.pause(t.Context())
	load.leave()
	require.GreaterOrEqual(t, rested, 9*compilation)
}
