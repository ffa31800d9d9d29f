package collecttest

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/collectorapi"
)

// Application is the one that these tests collect for. Its pods are db-0, db-1 and so on.
var Application = decision.ApplicationRef{Namespace: "default", Name: "db"}

// Recorder is a collector that remembers the last answers, to compare them with the recordings.
type Recorder[T any] struct {
	*ask.Each[T]
	recordings Recordings
	pods       *facts.Snapshot
	last       map[string]ask.Answer[T]
}

// Recorder returns a new collector for the real servers.
func (r Replay[T]) Recorder(t *testing.T) *Recorder[T] {
	each := r.Kind(Application, nil).(*ask.Each[T])
	t.Cleanup(each.Close)
	return &Recorder[T]{Each: each, recordings: r.Recordings}
}

// Collect queries all pods, remembers their answers, and returns the facts.
func (r *Recorder[T]) Collect(ctx context.Context, s *facts.Snapshot, now time.Time) (*facts.Facts, error) {
	r.pods = s
	r.last = ask.Pods(ctx, s, r.Query)
	return r.Facts(s, r.last, now), nil
}

// Keep compares the pods of the last collection with the recorded case: see Recordings.Check. It returns that collection's answers.
func (r *Recorder[T]) Keep(t *testing.T, name string) map[string]ask.Answer[T] {
	t.Helper()
	first := true // some states last only seconds
	r.recordings.Check(t, name, func() any {
		if first {
			first = false
			return r.last
		}
		return ask.Pods(t.Context(), r.pods, r.Query)
	})
	return r.last
}

// Replay is the recordings of a collector that is an ask.Each.
type Replay[T any] struct {
	Recordings
	Kind collectorapi.Kind
	// Network is that of the Cluster that was recorded.
	Network string
}

// Check compares the pods' answers with the recorded case: see Recordings.Check.
func (r Replay[T]) Check(t *testing.T, name string, pods *facts.Snapshot) {
	t.Helper()
	query := r.Recorder(t).Query
	r.Recordings.Check(t, name, func() any { return ask.Pods(t.Context(), pods, query) })
}

// ReplayedAt is when replayed facts are collected, in Unix seconds.
const ReplayedAt = 1_764_547_200

// Facts returns the facts of one recorded case. The function change may edit the answers first, and may be nil.
func (r Replay[T]) Facts(t *testing.T, name string, change func(map[string]ask.Answer[T])) *facts.Facts {
	t.Helper()
	var answers map[string]ask.Answer[T]
	r.Read(t, name, &answers)
	if change != nil {
		change(answers)
	}
	pods := map[string]*facts.Pod{}
	for pod := range answers {
		pods[pod] = podOf(t, pod, r.Network)
	}
	return r.Recorder(t).Facts(facts.NewStore(nil).Apply(facts.Changes{Pods: pods}), answers, time.Unix(ReplayedAt, 0))
}

// podOf returns a ready pod with the index that its name ends in.
func podOf(t *testing.T, name, network string) *facts.Pod {
	index, err := strconv.Atoi(name[strings.LastIndex(name, "-")+1:])
	require.NoError(t, err)
	return &facts.Pod{
		Set: Application.Name, Index: index, Revision: "r1", Node: fmt.Sprint("node-", index), Groups: map[string]string{},
		Phase: "Running", Ready: true, Available: true, Since: ReplayedAt - 3600, IP: fmt.Sprintf("%s.%d", network, index+1),
	}
}

// ForBundle compares the facts of all cases with those that the bundle's tests evaluate: see Recorded. Ready stands for
// the sample's readiness probe.
func (r Replay[T]) ForBundle(t *testing.T, bundle string, ready func(*facts.Member) bool) {
	t.Helper()
	files, err := filepath.Glob(r.casePath("*"))
	require.NoError(t, err)
	found := map[string]*facts.Facts{}
	pods := map[string]map[string]*facts.Pod{}
	for _, file := range files {
		name := strings.TrimSuffix(filepath.Base(file), ".json")
		found[name] = r.Facts(t, name, nil)
		pods[name] = podsFor(t, found[name], r.Network, ready)
	}
	Recorded(t, bundle, pods, found, ReplayedAt)
}

// podsFor returns a pod for each member. A pod that is not ready has been so for half a minute.
func podsFor(t *testing.T, f *facts.Facts, network string, ready func(*facts.Member) bool) map[string]*facts.Pod {
	pods := map[string]*facts.Pod{}
	for pod, m := range f.Members {
		p := podOf(t, pod, network)
		if !ready(m) {
			p.Ready = false
			p.Available = false
			p.Since = ReplayedAt - 30
		}
		pods[pod] = p
	}
	return pods
}

// Is reports whether a fact is known to be true.
func Is(fact *bool) bool { return fact != nil && *fact }

// IsNot reports whether a fact is known to be false.
func IsNot(fact *bool) bool { return fact != nil && !*fact }

// CaughtUp counts the members that are known to be caught up.
func CaughtUp(f *facts.Facts) int {
	n := 0
	for _, m := range f.Members {
		if Is(m.CaughtUp) {
			n++
		}
	}
	return n
}

// Voters counts the members that are known to vote.
func Voters(f *facts.Facts) int {
	n := 0
	for _, m := range f.Members {
		if Is(m.Voter) {
			n++
		}
	}
	return n
}

// Roles counts the members of each role.
func Roles(f *facts.Facts) map[facts.Role]int {
	roles := map[facts.Role]int{}
	for _, m := range f.Members {
		roles[m.Role]++
	}
	return roles
}

// Leader returns the pod that leads, or "" if none does or the leader is unknown.
func Leader(f *facts.Facts) string {
	if f.Election == nil {
		return ""
	}
	return f.Election.Leader
}

// Raw returns the value of a key in the raw facts.
func Raw(f *facts.Facts, key string) any { return f.Raw.(map[string]any)[key] }

// Position returns the lowest position of any member.
func Position(f *facts.Facts) int64 {
	var all []int64
	for _, m := range f.Members {
		all = append(all, m.Position)
	}
	return slices.Min(all)
}
