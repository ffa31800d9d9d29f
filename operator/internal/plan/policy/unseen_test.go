package policy

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestUnseenSince(t *testing.T) {
	blind := seeing("", late, late)
	blind.NoneSeen = true
	// blinded returns a Look whose set has been unseen for a while, and since when.
	blinded := func(t *testing.T) (*MemberCheck, time.Time) {
		l := lookAtDB()
		l.after(blind)
		require.Nil(t, l.Sets[0].Status.UnseenSince, "one reconcile is no news")
		for range 4 {
			l.after(blind)
		}
		return &l, l.Sets[0].Status.UnseenSince.Time
	}
	for name, then := range map[string]func(*MemberCheck){
		"the ACM restarts":      func(l *MemberCheck) { l.after(Sight{Silent: true}) },
		"the operator restarts": func(l *MemberCheck) { *l = MemberCheck{Sets: l.Sets, Now: l.Now} },
		"no pod is Ready":       func(l *MemberCheck) { l.after(Sight{Asks: true, NoneSeen: true}) },
	} {
		t.Run("stays while "+name, func(t *testing.T) {
			l, since := blinded(t)
			then(l)
			l.after(blind)
			require.Equal(t, since, l.Sets[0].Status.UnseenSince.Time)
		})
	}
	for name, sight := range map[string]Sight{"one member is seen": seeing("", late, ""), "the flag is off": seeing("", late, late), "no member is asked": {}} {
		t.Run("ends when "+name, func(t *testing.T) {
			l, _ := blinded(t)
			l.after(sight)
			require.Nil(t, l.Sets[0].Status.UnseenSince)
		})
	}
	t.Run("begins with the last member", func(t *testing.T) {
		l := lookAtDB()
		for range 9 {
			l.after(seeing("", late, ""))
		}
		l.Now = l.Now.Add(time.Millisecond)
		l.after(blind)
		require.False(t, l.Sets[0].Status.UnseenSince.Time.Before(l.Now))
	})
	t.Run("too many pods at risk", func(t *testing.T) {
		l, _ := blinded(t)
		risky := blind
		for i := range maxDataAtRisk + 1 {
			risky.DataAtRisk = append(risky.DataAtRisk, fmt.Sprint("db-", i))
		}
		l.after(risky)
		l.after(blind)
		require.Nil(t, l.Sets[0].Status.UnseenSince)
		require.Len(t, l.Sets[0].Status.DataAtRisk, maxDataAtRisk)
	})
}

func TestDataAtRisk(t *testing.T) {
	l, fullDisk := lookAtDB(), seeing("", "", "")
	fullDisk.DataAtRisk = []string{"db-0"}
	for _, sight := range []Sight{fullDisk, fullDisk, seeing("", late, ""), {Silent: true}, {Asks: true}, seeing("", late, late)} {
		l.after(sight)
		require.Equal(t, []string{"db-0"}, l.Sets[0].Status.DataAtRisk)
	}
	l.after(seeing("", "", late))
	require.Empty(t, l.Sets[0].Status.DataAtRisk)
}
