package decision

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/facts"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

const expires = 30 * time.Second

var t0 = unix(1764547200)

func step(pod string) Step {
	return Step{Operation: "dep-" + pod, Type: Deployment, Stage: StageRemove, Set: "a", Pod: pod, Index: int(pod[len(pod)-1] - '0')}
}

func waitingFor(pod string) Instance {
	return Instance{Step: step(pod), State: Waiting, WaitingSince: t0, Key: "k"}
}

// request of session 1 with the pods waiting.
func request(number uint64, instances ...Instance) *State {
	return &State{
		Application: ApplicationRef{Name: "a", Namespace: "d", Policy: "a"}, Session: Session{ID: "s1", ExclusiveFor: time.Hour},
		RequestNumber: number, MaxUnavailable: 1, Instances: instances,
		Sets: []Set{{Name: "a", Wanted: []facts.Range{{First: 0, Last: 4}}, EverAvailable: []facts.Range{{First: 0, Last: 4}}, MaxUnavailable: 1}},
	}
}

func noFlight() *Flight { return NewFlight(&State{}, t0, expires) }

func TestWhatTheOperatorHoldsIsInFlight(t *testing.T) {
	granted := waitingFor("a-3")
	granted.State = Granted
	s := request(1, granted, waitingFor("a-4"))
	s.Holding = []Holding{{Step: step("a-1"), DecisionID: "d1", Cause: "rollout", ApprovedAt: t0}, {Step: step("a-2"), DecisionID: "d2", OutcomeUnknown: true}}
	f := NewFlight(s, t0.Add(time.Hour), expires)
	require.Len(t, f.Steps(), 3, "only the operator says when an approval has run out")
	require.Equal(t, Approved, f.byPod["a-1"].State)
	require.Equal(t, "rollout", f.byPod["a-1"].Cause)
	require.Equal(t, Unix(t0.Add(expires)), *f.byPod["a-1"].ExpiresAt)
	for _, pod := range []string{"a-2", "a-3"} {
		require.Equal(t, Running, f.byPod[pod].State)
		require.Nil(t, f.byPod[pod].ExpiresAt)
	}
}

func TestADenialsTokenChangesWithKeyRevisionAndOverrides(t *testing.T) {
	s, i := request(1), waitingFor("a-1")
	token := s.DenialToken(&i, "r1", t0)
	require.NotEqual(t, token, s.DenialToken(&i, "r2", t0))
	s.Disabled = []DisabledCheck{{Set: "b", Name: "quorum", Until: t0.Add(time.Hour)}}
	require.Equal(t, token, s.DenialToken(&i, "r1", t0), "an override of another set")
	s.Disabled[0].Set = "a"
	require.NotEqual(t, token, s.DenialToken(&i, "r1", t0))
	require.Equal(t, token, s.DenialToken(&i, "r1", t0.Add(time.Hour)), "the override has run out")
	i.Key = "k2"
	require.NotEqual(t, token, s.DenialToken(&i, "r1", t0.Add(time.Hour)))
}

func TestHistoryIsNewestFirstBoundedAndTellsFromWhenItIsComplete(t *testing.T) {
	h := &History{}
	for n := range acmv1.HistoryLimit + 5 {
		h = h.With(t0.Add(time.Duration(n) * time.Second))
	}
	now := t0.Add((acmv1.HistoryLimit + 5) * time.Second)
	require.Len(t, h.Approved, acmv1.HistoryLimit)
	require.Greater(t, h.Approved[0], h.Approved[1])
	require.Equal(t, h.Approved[acmv1.HistoryLimit-1], h.Since)
	later := h.At(now.Add(acmv1.HistoryLength - 3*time.Second))
	require.Len(t, later.Approved, 3)
	require.Equal(t, Unix(now.Add(-3*time.Second)), later.Since)
}
