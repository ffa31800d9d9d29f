package replicastest

import (
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	ct "assent.dev/assent/acm/internal/systems/common/collecttest"
)

// situations has, for each recorded case, the condition that its facts must meet.
var situations = map[string]func(*facts.Facts) bool{
	"single": func(f *facts.Facts) bool { return len(f.Members) == 1 && hasCopies(f, "db-0") },
	"steady": func(f *facts.Facts) bool {
		return len(f.Members) == 3 && hasCopies(f, "db-0", "db-1", "db-2") && ct.Voters(f) == 0 && ct.Raw(f, "needed") == 0.0
	},
	"synchronous": func(f *facts.Facts) bool {
		acknowledging, _ := ct.Raw(f, "acknowledging").([]any)
		return ct.Raw(f, "needed") == 1.0 && ct.Raw(f, "falls_back") == false && slices.Equal(acknowledging, []any{"db-1", "db-2"})
	},
	"on_its_way": func(f *facts.Facts) bool {
		return len(f.Members) == 3 && hasCopies(f, "db-0", "db-1") && ct.Healthy(f) == 3 && ct.CaughtUp(f) == 2
	},
	"delayed": func(f *facts.Facts) bool {
		lag := f.Members["db-2"].Lag
		return hasCopies(f, "db-0", "db-1") && ct.CaughtUp(f) == 3 && lag != nil && *lag > 1<<20
	},
	"two_clusters": func(f *facts.Facts) bool {
		return ct.Leader(f) == "" && slices.Equal(ct.Raw(f, "primaries").([]any), []any{"db-0", "db-3"})
	},
	// Nobody takes over, and the replicas do not count as broken.
	"primary_down": func(f *facts.Facts) bool {
		return ct.Leader(f) == "" && ct.Raw(f, "primary") == "db-0" && ct.IsNot(f.Members["db-0"].Healthy) && ct.Healthy(f) == 2 && ct.CaughtUp(f) == 0
	},
}

// hasCopies reports whether db-0 leads, and exactly these rows are in sync.
func hasCopies(f *facts.Facts, rows ...string) bool {
	return ct.Leader(f) == "db-0" && slices.Equal(inSync(f), rows)
}

func inSync(f *facts.Facts) []string {
	if f.Shards == nil {
		return nil
	}
	return f.Shards["data"].InSync
}

// Replayed checks the facts of each recorded case, except for the cases in without, which the system does not have.
func Replayed[T any](t *testing.T, replay ct.Replay[T], without ...string) {
	for _, name := range slices.Sorted(maps.Keys(situations)) {
		if !slices.Contains(without, name) {
			f := replay.Facts(t, name, nil)
			require.True(t, situations[name](f), "%s: %s", name, ct.Text(f))
		}
	}
	f := replay.Facts(t, "steady", func(a map[string]ask.Answer[T]) { delete(a, "db-2") })
	require.Len(t, inSync(f), 3, "a replica without a pod")
	f = replay.Facts(t, "steady", func(a map[string]ask.Answer[T]) { delete(a, "db-0") })
	require.Equal(t, []string{replay.Network + ".1", "db-1", "db-2"}, inSync(f), "a primary without a pod")
}

// Ready stands for a readiness probe that only logs in.
func Ready(m *facts.Member) bool { return m.Unknown["role"] != ask.NotListening }
