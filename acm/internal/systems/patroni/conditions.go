package patroni

import (
	"cmp"
	"fmt"
	"time"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/lasting"
)

// The conditions of a member, from Patroni's documentation on its REST API, the pause mode and the failsafe mode, and from its
// PostgresqlState. Why PostgreSQL has stopped, or does not start, is only in its log.
var (
	copying    = facts.Condition{Name: "copying", Message: "is receiving a base backup", Ends: facts.EndsByItself}
	starting   = facts.Condition{Name: "starting", Message: "is starting PostgreSQL, which replays its WAL", Ends: facts.EndsByItself}
	catchingUp = facts.Condition{Name: "catching_up", Message: "is catching up with the leader", Ends: facts.EndsByItself}

	paused = facts.Condition{
		Name: "paused", Message: "has a paused Patroni, which neither starts PostgreSQL nor fails over", Ends: facts.EndsWithCommand,
		Repair: "resume Patroni, once the maintenance is over; see https://patroni.readthedocs.io/en/latest/pause.html",
	}
	// Unless it is paused itself, Patroni resumes the replay within loop_wait (handle_parameter_change).
	replayPaused = facts.Condition{
		Name: "replay_paused", Message: "has paused its replay of WAL, and Patroni is paused too", Ends: facts.EndsWithCommand, Repair: paused.Repair,
	}
	failsafe = facts.Condition{
		Name: "failsafe", Message: "cannot reach Patroni's DCS, and leads in failsafe mode", Ends: facts.EndsWithCommand,
		Repair: "repair the DCS, or the connection to it",
	}
	// patronictl reinit would delete the commits that only this replica has. A rebuild keeps its old volume.
	needsRebuild = facts.Condition{
		Name: "needs_rebuild", Message: "does not follow the leader's timeline, and must be rebuilt", Ends: facts.EndsWithCommand,
		Repair: "give it a new base backup of the leader", CopyCounts: new(false),
	}
	notStreaming = facts.Condition{
		Name: "not_streaming", Message: "does not stream from the leader, and replays nothing", Ends: facts.EndsWithCommand,
		Repair:     "remove the cause that its log names; if the WAL that it requests has been removed, rebuild it",
		CopyCounts: new(false),
	}
)

// resume takes the cluster's name from Patroni's configuration, which PATRONICTL_CONFIG_FILE names.
var resume = []string{"patronictl", "resume"}

// reconnectTime is how long a replica may stand still without a sender before that is a condition. After a switchover, Patroni needs up to
// three times the default loop_wait to notice it, and to rewind the replica.
const reconnectTime = 30 * time.Second

// conditionFinder names the conditions of one application's members.
type conditionFinder struct {
	standstill lasting.Timer
	// lags are those of the previous collection, by pod.
	lags map[string]float64
}

// setConditions gives each pod's member its most important condition.
func (c *conditionFinder) setConditions(k *cluster, members map[string]*facts.Member, now time.Time) {
	positions := map[string]string{}
	for pod, m := range k.members {
		if k.isDetached(pod) {
			positions[pod] = fmt.Sprint(k.leader, k.members[k.leader].Timeline, m.Timeline, *cmp.Or(m.Log.Replayed, new(0.0)))
		}
	}
	stoodStill := c.standstill.Observe(positions, now)
	lags := map[string]float64{}
	for pod := range k.members {
		if k.withoutPod[pod] {
			continue
		}
		m := members[pod]
		m.Condition = k.conditionOf(pod, stoodStill[pod] >= reconnectTime)
		if m.Condition == nil && m.Lag != nil && *m.Lag > usualLag && !k.keepsUp[pod] && !k.mayBeDelayed(pod) {
			lags[pod] = *m.Lag
			if *m.Lag < c.lags[pod] {
				m.Condition = catchingUp.With("")
			}
		}
	}
	c.lags = lags
}

// conditionOf returns the condition of a pod that has answered, or nil. isStuck is true for a detached replica that has stood still.
func (k *cluster) conditionOf(pod string, isStuck bool) *facts.Condition {
	m := k.members[pod]
	switch {
	case m.State == "creating replica":
		return copying.With("")
	case m.State == "starting":
		return starting.With("")
	case m.Paused && m.Log.Paused:
		return k.withResume(replayPaused)
	case m.Paused && (pod == k.leader || m.isDown() || isStuck):
		return k.withResume(paused)
	case m.Failsafe && pod == k.leader:
		return failsafe.With("")
	case !isStuck:
		return nil
	}
	leaders := k.members[k.leader].Timeline
	areKnown := m.Timeline != 0 && leaders != 0
	// A delayed replica stays on the old timeline until it has replayed the switchover.
	isDiverged := m.Timeline > leaders || (m.Timeline < leaders && !k.mayBeDelayed(pod))
	if areKnown && isDiverged {
		return needsRebuild.With(fmt.Sprintf("it is on timeline %d, and the leader on %d", m.Timeline, leaders))
	}
	return notStreaming.With("")
}

// withResume returns the condition for one member. It has the command only while PostgreSQL runs in all pods, under one leader. Otherwise
// somebody may be in the middle of an upgrade or a restore.
func (k *cluster) withResume(c facts.Condition) *facts.Condition {
	allRun := len(k.podsWhoseMember((*member).isRunning)) == len(k.answers)
	if allRun && k.leader != "" && len(k.podsWhoseMember((*member).acceptsWrites)) <= 1 {
		c.Command = resume
	}
	return c.With("")
}
