package chain

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"assent.dev/assent/operator/api/v1alpha1"
)

func TestANodeThatRefusesAPodEachTimeDoesNotGetOneEachSecond(t *testing.T) {
	w := newSmallWorld(t).threeUp()
	others := []types.UID{w.pod("db-1").UID, w.pod("db-2").UID}
	refused := map[types.UID]bool{}
	summary := func() v1alpha1.Summary {
		s := &v1alpha1.LiStatefulSet{}
		require.True(t, w.get("db", s))
		return s.Status.Summary
	}
	var since time.Time
	for round := 0; round < 200; round++ { // two minutes
		if p := w.pod("db-0"); p != nil && p.Status.Phase == corev1.PodRunning && round%3 == 0 { // it has served for a moment
			p.Status = corev1.PodStatus{Phase: corev1.PodFailed, Reason: "UnexpectedAdmissionError", Message: "no device"}
			require.NoError(t, w.Status().Update(t.Context(), p))
			refused[p.UID] = true
		}
		if round%20 == 19 {
			w.restart()
		}
		w.round()
		if len(refused) < 4 {
			continue
		}
		s := summary()
		require.Equal(t, "Restoring", s.State, "round %d", round)
		require.Contains(t, s.WaitingFor, "db-0: ")
		if since.IsZero() {
			since = s.Since.Time
		}
		require.Equal(t, since, s.Since.Time, "it is the same trouble with each Pod: %s", s.WaitingFor)
	}
	require.Greater(t, len(refused), 4)
	require.Less(t, len(refused), 10)
	require.Contains(t, summary().WaitingFor, "UnexpectedAdmissionError: no device")
	require.Equal(t, []types.UID{w.pod("db-1").UID, w.pod("db-2").UID}, others)
}
