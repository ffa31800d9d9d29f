package lag

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

var t0 = time.Unix(1764547200, 0)

// verdict is what one collection says of one member.
type verdict struct{ caughtUp, warmingUp bool }

// observe is one collection. The guess is that of a limit of 1,000.
func observe(m *Meter[int], after time.Duration, log string, leader, member int) verdict {
	m.Begin(t0.Add(after))
	goal := m.Goal(log, leader)
	caughtUp := goal.CaughtUp(member >= goal.Position, leader-member <= 1000)
	return verdict{caughtUp, m.WarmingUp()}
}

func TestMeter(t *testing.T) {
	const rate = 20_000_000 // bytes a second
	// steadily returns the verdicts of ten collections, one a second, about a member that is so far behind.
	steadily := func(m *Meter[int], behind time.Duration) (all []verdict) {
		for second := range 10 {
			leader := (100 + second) * rate
			all = append(all, observe(m, time.Duration(second)*time.Second, "", leader, leader-int(behind.Seconds()*rate)))
		}
		return all
	}
	t.Run("100 ms behind under heavy writes is caught up from the second look", func(t *testing.T) {
		all := steadily(&Meter[int]{}, 100*time.Millisecond)
		require.Equal(t, verdict{warmingUp: true}, all[0])
		for _, v := range all[1:] {
			require.Equal(t, verdict{caughtUp: true}, v)
		}
	})
	t.Run("5 s behind is a lag once the window has passed", func(t *testing.T) {
		all := steadily(&Meter[int]{}, 5*time.Second)
		require.Equal(t, verdict{warmingUp: true}, all[2])
		require.Equal(t, verdict{}, all[3])
		require.Equal(t, verdict{}, all[9])
	})
	t.Run("unless a team allows that", func(t *testing.T) {
		require.Equal(t, verdict{caughtUp: true}, steadily(&Meter[int]{Window: 6 * time.Second}, 5*time.Second)[9])
	})
	t.Run("a member that stands still a little behind a quiet leader lags", func(t *testing.T) {
		m := &Meter[int]{}
		for second := range 3 {
			require.Equal(t, verdict{caughtUp: true, warmingUp: true}, observe(m, time.Duration(second)*time.Second, "", 500, 490))
		}
		require.Equal(t, verdict{}, observe(m, 3*time.Second, "", 500, 490))
	})
	t.Run("a position from before a pause is no goal", func(t *testing.T) {
		m := &Meter[int]{}
		require.Equal(t, verdict{caughtUp: true}, observe(m, 0, "", rate, rate))
		require.Equal(t, verdict{warmingUp: true}, observe(m, time.Minute, "", 60*rate, 2*rate))
	})
	t.Run("collections that are slower than the window compare with the one before", func(t *testing.T) {
		for member, want := range map[int]verdict{10 * rate: {caughtUp: true}, 0: {}} {
			m := &Meter[int]{}
			require.Equal(t, verdict{warmingUp: true}, observe(m, 0, "", rate, 0))
			require.Equal(t, want, observe(m, 10*time.Second, "", 11*rate, member))
		}
	})
	t.Run("another log has other positions", func(t *testing.T) {
		m := &Meter[int]{}
		observe(m, 0, "old", 1, 1)
		require.Equal(t, verdict{warmingUp: true}, observe(m, time.Second, "new", rate, 2))
	})
	t.Run("a clock that is set back forgets", func(t *testing.T) {
		m := &Meter[int]{}
		observe(m, time.Hour, "", 1, 1)
		require.Equal(t, verdict{warmingUp: true}, observe(m, 0, "", rate, 2))
	})
}
