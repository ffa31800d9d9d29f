package etcd

import (
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"assent.dev/assent/acm/internal/model/facts"
	ct "assent.dev/assent/acm/internal/systems/common/collecttest"
)

func TestConditions(t *testing.T) {
	list := registered("a", "b", "c")
	besideTwo := func(c *Collector, now int64, third *answer) map[string]string {
		return ct.Conditions(factsOf(c, now, says(0, 1, 5, 9000, 9000, list), says(1, 1, 5, 9000, 9000, list), third))
	}

	t.Run("an idle member has none", func(t *testing.T) {
		require.Empty(t, besideTwo(collector(), 1, says(2, 1, 5, 9000, 9000, list)))
	})
	t.Run("only a lag that shrinks is progress", func(t *testing.T) {
		c := collector()
		require.Empty(t, besideTwo(c, 1, says(2, 1, 5, 10, 10, list)))
		require.Empty(t, besideTwo(c, 2, says(2, 1, 5, 10, 10, list)))
		require.Equal(t, map[string]string{"pod-2": "catching_up"}, besideTwo(c, 3, says(2, 1, 5, 20, 20, list)))
		learner := says(2, 1, 5, 30, 30, list)
		learner.status.IsLearner = true
		require.Equal(t, map[string]string{"pod-2": "joining"}, besideTwo(c, 4, learner))
	})
	t.Run("a member that has just started is not cut off", func(t *testing.T) {
		c := collector()
		require.Empty(t, besideTwo(c, 1, says(2, 0, 5, 10, 10, list)))
		require.Empty(t, besideTwo(c, 15, says(2, 0, 5, 10, 10, list)))
		require.Equal(t, map[string]string{"pod-2": "cut_off"}, besideTwo(c, 16, says(2, 0, 5, 10, 10, list)))
		require.Empty(t, besideTwo(c, 17, gone(2)))
		require.Empty(t, besideTwo(c, 18, says(2, 0, 5, 10, 10, list)))
	})
	t.Run("the alarm CORRUPT outlasts its member", func(t *testing.T) {
		alarm := &pb.AlarmMember{MemberID: 9, Alarm: pb.AlarmType_CORRUPT}
		f := factsOf(collector(), 1, says(0, 1, 5, 9000, 9000, list, alarm.String()))
		require.Equal(t, &corruptionLeftArmed, f.Members["pod-0"].Condition)

		other := &pb.AlarmMember{MemberID: 2, Alarm: pb.AlarmType_CORRUPT}
		require.Nil(t, factsOf(collector(), 1, says(0, 1, 5, 9000, 9000, list, alarm.String(), other.String())).Members["pod-0"].Condition)
		require.Nil(t, factsOf(collector(), 1, says(0, 1, 5, 9000, 9000, nil, alarm.String())).Members["pod-0"].Condition, "no member list")
	})
	t.Run("the alarm CORRUPT blames one member, or none", func(t *testing.T) {
		for member, want := range map[uint64]map[string]string{2: {"pod-1": "corrupt"}, 0: {"pod-2": "diverged"}} {
			alarm := &pb.AlarmMember{MemberID: member, Alarm: pb.AlarmType_CORRUPT}
			require.Equal(t, want, besideTwo(collector(), 1, says(2, 1, 5, 9000, 9000, list, alarm.String())))
		}
	})
}

func TestConditionWithoutLeader(t *testing.T) {
	list := registered("a", "b", "c")
	names := func(i int, leader uint64) *answer { return says(i, leader, 5, 10, 10, list) }
	for name, c := range map[string]struct {
		answers []*answer
		want    []string
	}{
		"all run":                      {[]*answer{names(0, 0), names(1, 0), names(2, 0)}, []string{"pod-0", "pod-1", "pod-2"}},
		"most run":                     {[]*answer{names(0, 0), names(1, 0), gone(2)}, []string{"pod-0", "pod-1"}},
		"most are down":                {[]*answer{names(0, 0), gone(1), gone(2)}, nil},
		"most are down, with no list":  {[]*answer{says(0, 0, 5, 10, 10, nil), gone(1), gone(2)}, nil},
		"the ACM only misses a leader": {[]*answer{names(0, 0), names(1, 3), silent(2)}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			etcd := collector()
			require.Empty(t, ct.Conditions(factsOf(etcd, 1, c.answers...)))
			require.Empty(t, ct.Conditions(factsOf(etcd, 120, c.answers...)))
			late := ct.Conditions(factsOf(etcd, 121, c.answers...))
			require.Len(t, late, len(c.want))
			for _, pod := range c.want {
				require.Equal(t, "no_leader", late[pod])
			}
			require.Empty(t, ct.Conditions(factsOf(etcd, 122, names(0, 1), names(1, 1), names(2, 1))))
			require.Empty(t, ct.Conditions(factsOf(etcd, 123, c.answers...)))
		})
	}
}

func TestConditionOfQuota(t *testing.T) {
	list := registered("a", "b", "c")
	full := func(i int, inUse, size, quota int64) *answer {
		a := says(i, 1, 5, 10, 10, list, (&pb.AlarmMember{MemberID: 2, Alarm: pb.AlarmType_NOSPACE}).String())
		a.status.DbSizeInUse = inUse
		a.status.DbSize = size
		a.status.DbSizeQuota = quota
		return a
	}
	for name, c := range map[string]struct {
		second *answer
		want   facts.Condition
	}{
		"another member is full":    {full(1, 95, 100, 100), quotaReached},
		"its quota is unknown":      {full(1, 10, 10, 0), quotaReached},
		"it has free pages":         {full(1, 10, 100, 100), quotaReachedByFreePages},
		"all have room":             {full(1, 95, 100, 200), alarmLeftArmed},
		"all that answer have room": {gone(1), alarmLeftArmed},
	} {
		t.Run(name, func(t *testing.T) {
			require.Equal(t, &c.want, factsOf(collector(), 1, full(0, 10, 10, 100), c.second, full(2, 10, 10, 100)).Members["pod-0"].Condition)
		})
	}
	for name, inUse := range map[string]int64{"with room": 10, "without room": 100} {
		t.Run("nobody is told to disarm beside a corrupt member, "+name, func(t *testing.T) {
			// Only the second member has applied the alarm so far.
			second := full(1, inUse, inUse, 100)
			second.status.Errors = append(second.status.Errors, (&pb.AlarmMember{MemberID: 3, Alarm: pb.AlarmType_CORRUPT}).String())
			condition := factsOf(collector(), 1, full(0, 10, 10, 100), second, full(2, 10, 10, 100)).Members["pod-0"].Condition
			require.Equal(t, "no_space", condition.Name)
			require.NotContains(t, condition.Repair, "disarm")
			require.Empty(t, condition.Command)
		})
	}
	t.Run("with authentication on, the command logs in", func(t *testing.T) {
		c := collector()
		c.hasLoggedIn.Store(true)
		require.Equal(t, []string{"etcdctl", "alarm", "disarm", "--user=root"}, factsOf(c, 1, full(0, 10, 10, 100)).Members["pod-0"].Condition.Command)
	})
}
