//go:build integration

package bench

import (
	"context"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/test/bench/fleet"
	"assent.dev/assent/test/bench/rollout"
	"assent.dev/assent/test/bench/testbed"
)

// TestTheBenchmarksAtTinySizes checks counts, never times. The subtests share a folder, in which the first one builds the
// programs. The others mostly wait, so they run side by side.
func TestTheBenchmarksAtTinySizes(t *testing.T) {
	root, err := filepath.Abs("../..")
	require.NoError(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Minute)
	t.Cleanup(cancel)
	dir := t.TempDir()
	run := func(t *testing.T, o rollout.Options) []rollout.Sample {
		o.Dir, o.Root, o.Out, o.Rounds = dir, root, t.Output(), 1
		report, err := rollout.Run(ctx, o)
		t.Log(report)
		require.NoError(t, err)
		require.NoError(t, report.Err())
		for _, s := range report.Samples {
			require.GreaterOrEqual(t, s.Requests.Own(testbed.Write), s.Pods, "%s: every pod takes a write at least", s.Job)
		}
		return report.Samples
	}

	t.Run("the operator keeps its budget in few writes", func(t *testing.T) {
		samples := run(t, rollout.Options{Peers: "listatefulset", Pods: 60})
		require.Len(t, samples, 4)
		for _, s := range samples {
			require.Positive(t, s.CPU[testbed.Operator]+s.CPU[testbed.ACM], s.Job)
		}
	})

	t.Run("a fleet at rest takes no write after a restart", func(t *testing.T) {
		t.Parallel()
		report, err := fleet.Run(ctx, fleet.Options{
			Options: testbed.Options{Dir: dir, Root: root, Out: t.Output()}, Pods: 10, Sets: 20, Rolled: 50, Fleets: "many-sets", Sizes: "tenth",
		})
		require.NoError(t, err)
		require.NoError(t, report.Err())
		rows := map[string]fleet.Row{}
		for _, row := range report.Rows {
			rows[row.Job] = row
		}
		require.Len(t, rows, 6)
		require.Equal(t, 20, rows["create"].Requests[own("create", "statefulpods")])
		require.Equal(t, 10, rows["roll"].Pods)
		require.GreaterOrEqual(t, rows["roll"].Requests[own("delete", "pods")], rows["roll"].Pods)
		require.Positive(t, rows["zone"].Pods)
		require.GreaterOrEqual(t, rows["zone"].Requests[own("create", "pods/eviction")], rows["zone"].Pods, "a drained pod is evicted")
		require.LessOrEqual(t, rows["restart"].Requests.Own(testbed.DryRun), 1, "only the probe of the admission policy")
		require.Positive(t, rows["restart"].Requests.Own(testbed.Lease), "the new operator's requests are counted")
	})

	t.Run("a labeled rollout takes no write for its labels", func(t *testing.T) {
		t.Parallel()
		samples := run(t, rollout.Options{Peers: "labeled", Pods: 10, Jobs: "roll"})
		require.Len(t, samples, 1)
		require.Equal(t, 10, samples[0].Requests[own("create", "pods")])
		require.Zero(t, samples[0].Requests[own("patch", "pods")])
	})
	t.Run("the floor only writes", func(t *testing.T) {
		t.Parallel()
		samples := run(t, rollout.Options{Peers: "floor", Pods: 10, Jobs: "create,roll,in-place"})
		require.Len(t, samples, 3)
		for i, verb := range []string{"create", "delete", "patch"} {
			s := samples[i]
			require.Equal(t, 10, s.Requests[own(verb, "pods")], s.Job)
			require.Equal(t, 10, s.Requests[own("update", "statefulpods/status")], s.Job)
			require.Zero(t, s.Requests.Own(testbed.Read), s.Job)
			require.LessOrEqual(t, s.Unavailable, s.Allowed, s.Job)
			require.NotContains(t, s.CPU, testbed.Operator)
		}
	})

	t.Run("the floor without statuses takes three writes a pod", func(t *testing.T) {
		t.Parallel()
		samples := run(t, rollout.Options{Peers: "floor-no-status", Pods: 10, Jobs: "roll"})
		require.Len(t, samples, 1)
		require.Equal(t, 30, samples[0].Requests.Own(testbed.Write))
	})

	t.Run("StatefulSet is measured and profiled", func(t *testing.T) {
		t.Parallel()
		samples := run(t, rollout.Options{Peers: "statefulset", Pods: 10, Jobs: "in-place", Options: testbed.Options{Profile: true}})
		require.Len(t, samples, 1)
		require.Equal(t, "roll", samples[0].Job, "it cannot update in place")
		require.Positive(t, samples[0].Memory[testbed.Peer])
		require.FileExists(t, filepath.Join(dir, "statefulset-1-roll-apiserver.pprof"))
	})
}

func own(verb, kind string) testbed.Request {
	return testbed.Request{Own: true, Verb: verb, Kind: kind}
}
