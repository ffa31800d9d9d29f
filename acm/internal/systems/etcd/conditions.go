package etcd

import (
	"slices"
	"strings"
	"time"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/election"
)

// The conditions of a member, from etcd's guides on maintenance and on data corruption, and its design of learners.
var (
	corrupted = facts.Condition{
		Name: "corrupt", Message: "has other data than the majority, so the alarm CORRUPT stops all reads and writes", Ends: facts.EndsWithCommand,
		Repair:     "remove or replace that member, and only then disarm the alarm; see " + guide + "data_corruption/",
		CopyCounts: new(false), VoteCounts: new(false),
	}
	// Removing a member leaves its alarms (server, v3alarm/alarms.go).
	corruptionLeftArmed = facts.Condition{
		Name: "corrupt_removed", Message: "refuses reads and writes with the alarm CORRUPT, although that member has been removed", Ends: facts.EndsWithCommand,
		Repair:  alarmLeftArmed.Repair,
		Command: alarmLeftArmed.Command,
		Serves:  new(false),
	}
	// The leader raises the alarm for member 0 if no majority has the same hash (server, corrupt.go, checkPeerHashes).
	diverged = facts.Condition{
		Name: "diverged", Message: "has the alarm CORRUPT, and etcd cannot tell which member's data is wrong", Ends: facts.EndsWithCommand,
		Repair: "save a snapshot of each member, and restore the cluster from the one that you trust",
	}
	cutOff = facts.Condition{
		Name: "cut_off", Message: "does not hear from the leader", Ends: facts.EndsWithCommand,
		Repair: "let the members reach each other at their peer URLs, with valid certificates",
	}
	// Without a leader all writes are refused. A restart loses none that was acknowledged: they are in the write-ahead logs of a majority.
	noLeader = facts.Condition{
		Name: "no_leader", Message: "has had no leader for two minutes, although most voters run", Ends: facts.EndsWithConfiguration,
		Repair: "correct what its log names, such as the peer URLs, the peer certificates or a NetworkPolicy",
		Serves: new(false),
	}
	joining    = facts.Condition{Name: "joining", Message: "is a learner, and is copying the leader's log", Ends: facts.EndsByItself}
	catchingUp = facts.Condition{Name: "catching_up", Message: "is catching up with the leader", Ends: facts.EndsByItself}

	// With the alarm NOSPACE of any member, all members refuse every put and new lease (server, apply/capped.go). They still vote and have
	// all data. The alarm stays until it is disarmed, so it has one repair after another.
	quotaReached = facts.Condition{
		Name: "no_space", Message: "refuses writes with the alarm NOSPACE, since a database has reached its quota", Ends: facts.EndsWithConfiguration,
		Repair: "raise --quota-backend-bytes, or compact the history and run etcdctl defrag; then run etcdctl alarm disarm",
		Serves: new(false),
	}
	quotaReachedByFreePages = facts.Condition{
		Name: "no_space", Message: "refuses writes with the alarm NOSPACE, and defragmenting would make room", Ends: facts.EndsWithCommand,
		Repair:  "defragment the members, which pauses one after another; see " + guide + "maintenance/",
		Command: []string{"etcdctl", "defrag", "--cluster", "--command-timeout=5m"},
		Serves:  new(false),
	}
	// etcdctl alarm disarm clears every alarm (client/v3, AlarmDisarm), so the corrupt member would serve its data again.
	quotaBesideCorruption = facts.Condition{
		Name: "no_space", Message: "refuses writes with the alarm NOSPACE, and the cluster also has the alarm CORRUPT", Ends: facts.EndsWithCommand,
		Repair: "replace the corrupt member first; see " + guide + "data_corruption/",
		Serves: new(false),
	}
	alarmLeftArmed = facts.Condition{
		Name: "no_space", Message: "refuses writes with the alarm NOSPACE, although the databases have room again", Ends: facts.EndsWithCommand,
		Repair:  "disarm the alarm; see " + guide + "maintenance/",
		Command: []string{"etcdctl", "alarm", "disarm"},
		Serves:  new(false),
	}
)

const (
	guide = "https://etcd.io/docs/v3.6/op-guide/"
	// cutOffAfter is longer than a start or an election, after which a member does not know the leader either.
	cutOffAfter = 15 * time.Second
	// roomyShare is the share of its quota up to which a database has room. A write that would pass the quota raises the alarm.
	roomyShare = 0.9
)

// conditionFinder names the conditions of one cluster's members.
type conditionFinder struct {
	// lags are those of the previous collection, by pod.
	lags map[string]float64
	// strays has the time since which a pod's member has not followed the leader.
	strays map[string]time.Time
	// leaderless are the members that fail to elect a leader.
	leaderless election.Outsiders
}

// setConditions gives each member that answers its most important condition. needsLogin is true if authentication is on.
func (c *conditionFinder) setConditions(f *facts.Facts, k *cluster, needsLogin bool, now time.Time) {
	previous := *c
	c.lags = map[string]float64{}
	c.strays = map[string]time.Time{}
	stuck := c.leaderless.Observe(k.podsInElection(f.Election), decision.Unix(now))
	for pod, a := range k.answers {
		m := f.Members[pod]
		switch {
		case a.status == nil:
		case k.corrupt[a.memberID()]:
			m.Condition = corrupted.With("")
		case len(k.corrupt) == 0 && a.reportsAlarm("CORRUPT"):
			m.Condition = diverged.With("")
		case stuck[pod]:
			m.Condition = noLeader.With("")
		case !k.followsLeader(a):
			since, known := previous.strays[pod]
			if !known {
				since = now
			}
			c.strays[pod] = since
			if now.Sub(since) >= cutOffAfter {
				m.Condition = cutOff.With("")
			}
		case m.Lag != nil && !*m.CaughtUp:
			c.lags[pod] = *m.Lag
			if *m.Lag < previous.lags[pod] {
				m.Condition = conditionOfProgress(a)
			}
		case k.hasRemovedAllCorrupt():
			m.Condition = corruptionLeftArmed.With("")
		case a.reportsAlarm("NOSPACE"):
			m.Condition = k.conditionOfQuota().With("")
		}
		if needsLogin && m.Condition != nil && len(m.Condition.Command) > 0 { // etcdctl then asks for the password
			m.Condition.Command = slices.Concat(m.Condition.Command, []string{"--user=root"})
		}
	}
}

// hasRemovedAllCorrupt reports whether there are alarms CORRUPT, and each names a member that is no longer in the member list.
func (k *cluster) hasRemovedAllCorrupt() bool {
	for id := range k.corrupt {
		if k.registered[id] != nil {
			return false
		}
	}
	return len(k.corrupt) > 0 && k.registered != nil
}

// podsInElection returns the pods whose members could elect a leader, and know none. e may be nil.
// While most voters are down, those are the cause. If any member names a leader, that leader may only be hidden from the ACM.
func (k *cluster) podsInElection(e *facts.Election) []string {
	if e == nil || !e.InProgress {
		return nil
	}
	var pods []string
	for pod, a := range k.answers {
		if a.status.GetLeader() != 0 {
			return nil
		}
		if a.status != nil {
			pods = append(pods, pod)
		}
	}
	if k.registered == nil && len(pods) <= len(k.answers)/2 { // without a member list, each pod stands for a voter
		return nil
	}
	return pods
}

// conditionOfProgress returns the condition of a member whose lag shrinks.
func conditionOfProgress(a *answer) *facts.Condition {
	if a.status.GetIsLearner() {
		return joining.With("")
	}
	return catchingUp.With("")
}

// conditionOfQuota returns the next repair for the alarm NOSPACE. Members before etcd 3.6 do not report their quota, and so have no room.
func (k *cluster) conditionOfQuota() facts.Condition {
	for _, a := range k.answers {
		if a.reportsAlarm("CORRUPT") {
			return quotaBesideCorruption
		}
	}
	next := alarmLeftArmed
	for _, a := range k.answers {
		room := roomyShare * float64(a.status.GetDbSizeQuota())
		switch {
		case a.status == nil:
		case float64(a.status.GetDbSizeInUse()) >= room:
			return quotaReached
		case float64(a.status.GetDbSize()) >= room:
			next = quotaReachedByFreePages
		}
	}
	return next
}

// reportsAlarm reports whether the member knows of such an alarm, whichever member has raised it.
func (a *answer) reportsAlarm(name string) bool {
	return slices.ContainsFunc(a.status.GetErrors(), func(text string) bool { return strings.Contains(text, "alarm:"+name) })
}
