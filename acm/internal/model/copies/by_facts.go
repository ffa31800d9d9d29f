package copies

import (
	"cmp"
	"math"
	"slices"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
)

// subject is the member that a statement is about.
type subject struct {
	name string
	pod  *facts.Pod
	// member is empty if no collector reports it.
	member *facts.Member
	// sharded is true if the members' data differs by their shards, whether or not those are known now.
	sharded bool
	// needsLeader is true if the members copy a leader. Otherwise they are peers, as in Galera.
	needsLeader bool
	// maxLag is the policy's own limit for a member's lag, or +Inf. Some collectors call each member caught up that is connected.
	maxLag float64
	// failoverKeepsWrites is true if no member that lacks an acknowledged write can take over.
	failoverKeepsWrites bool
	// isAboutToStop is true for an approval, and false for the operator's poll.
	isAboutToStop bool
}

func (p *Prover) subjectOf(name string, pod *facts.Pod, options *decision.Options) subject {
	has := func(check string) bool { return options.Checks[check] != nil }
	return subject{
		name: name, pod: pod, member: cmp.Or(p.snapshot.Members().Get(name), &facts.Member{}),
		sharded:     has("shards") || has("drained") || p.manifest.MapsShards || p.snapshot.Shards() != nil,
		needsLeader: has("leader") || has("primary") || p.findLeaders().hasRoles,
		maxLag:      maxLagOf(options),
	}
}

// maxLagOf returns the threshold by which the bundles for MongoDB, Patroni and CloudNativePG call a replica lagging.
func maxLagOf(options *decision.Options) float64 {
	for _, name := range []string{"max_lag_seconds", "max_lag_bytes"} {
		if limit, isSet := options.OwnNumber(name); isSet {
			return limit
		}
	}
	return math.Inf(1)
}

// byFacts returns the statement about a member of a policy that reads the members' progress.
func (p *Prover) byFacts(s subject) *decision.Copies {
	c := p.judge(s)
	if c == nil {
		return nil
	}
	if c.Ahead {
		c.Term = s.member.Term
	}
	if !p.isBehind(s) {
		c.History = historyOf(s.member)
	}
	// A replica that replays its log after a restart has less than before, and so has one that is seeded from a backup.
	if s.member.Role == facts.RoleLeader || isTrue(s.member.CaughtUp) {
		c.Position = s.member.Position
	}
	return c
}

// isBehind reports whether the member's history says nothing about its data yet: one that was emptied or restored from a backup has its
// ID before it has copied anything. With that ID, the operator would count it as the copy that it was.
func (p *Prover) isBehind(s subject) bool {
	m := s.member
	lacksLog := m.Role != facts.RoleLeader && (isFalse(m.CaughtUp) || m.Unknown["caught_up"] != "")
	lacksShard := func(class *facts.Class) bool { return !slices.Contains(class.InSync, s.name) }
	return (lacksLog || slices.ContainsFunc(p.classesOf(s.name), lacksShard)) && !p.findLeaders().hasOtherHistory(m)
}

func (p *Prover) judge(s subject) *decision.Copies {
	m := s.member
	switch {
	case m.Role == facts.RoleArbiter:
		return &decision.Copies{Proven: true}
	case m.Unshared != "":
		return unproven(s.name + " " + m.Unshared)
	case p.findLeaders().hasOtherHistory(m):
		return unproven(s.name + " has another history than the leader")
	case !isTrue(m.Healthy) || !follows(m):
		return p.judgeSick(s)
	case s.sharded && (p.snapshot.Shards() == nil || m.Unknown["shards"] != ""):
		return unproven("the shards of " + s.name + " are unknown")
	}
	return p.prove(s)
}

// follows reports whether a member's data is known to be the application's: it has caught up, leads, or lags by a known amount.
// A collector that reports only shards says that in their lists.
func follows(m *facts.Member) bool {
	if counts, declared := m.CopyCounts(); declared && !counts {
		return false
	}
	onlyShards := m.CaughtUp == nil && m.Unknown["caught_up"] == ""
	return isTrue(m.CaughtUp) || m.Role == facts.RoleLeader || m.Lag != nil || onlyShards
}

// judgeSick returns the statement about a member that is down, unhealthy, silent or outside its cluster. While others take the writes,
// such a member gets no new data, so its last record is still true. Silence is no fact, so a poll never overwrites a record for it.
func (p *Prover) judgeSick(s subject) *decision.Copies {
	for _, class := range p.classesOf(s.name) {
		isLast := slices.Equal(class.InSync, []string{s.name}) || len(class.Replicas) == 1
		if isLast {
			return unproven(s.name + " has the only current copy of shard " + class.Example)
		}
	}
	m := s.member
	isUnread := m.Healthy == nil || (!*m.Healthy && m.DirectoryID == "" && len(m.History) == 0)
	switch {
	case !s.pod.Ready && (isUnread || !s.pod.Runs()):
		return p.judgeStopped(s)
	case isUnread && !s.isAboutToStop:
		return nil // a pod stays Ready for a while after its server or its node has died
	case m.Role == facts.RoleLeader:
		return unproven(s.name + " leads, and is not known to be healthy")
	case p.othersTakeWrites(s):
		return nil
	}
	return mayBeNewest(s)
}

// judgeStopped objects to the last record of a stopped member while nobody has taken over, or one of its shards has no current copy.
// The members in that record may lack its last writes, or may have passed the shard on.
// An approval keeps the record, since its step may be the repair.
func (p *Prover) judgeStopped(s subject) *decision.Copies {
	if s.isAboutToStop {
		return nil
	}
	if p.findLeaders().isMissing() {
		return mayBeNewest(s)
	}
	isUp := func(name string) bool {
		pod := p.snapshot.Pods().Get(name)
		return pod != nil && pod.Ready
	}
	for _, class := range p.classesOf(s.name) {
		if !slices.ContainsFunc(class.InSync, isUp) {
			return unproven("no running member has a current copy of shard " + class.Example)
		}
	}
	return nil
}

func (p *Prover) othersTakeWrites(s subject) bool {
	if s.needsLeader {
		return p.findLeaders().count > 0
	}
	return len(p.groupOfLog(s, false, anyPlace)) > 0
}

// prove returns the statement about a healthy member whose data is the application's.
func (p *Prover) prove(s subject) *decision.Copies {
	// A copy in memory replaces only another copy in memory.
	onDisk := hasDisk(s.pod, s.member)
	hasData := func(other place) bool { return p.hasDataOf(s, other.name) }
	var groups [][]string
	for _, class := range p.classesOf(s.name) {
		group := p.ringOfClass(class, onDisk).after(s.name, s.pod, hasData)
		if len(group) == 0 {
			return unproven("no other member is known to have a current copy of shard " + class.Example + " on a PVC")
		}
		groups = append(groups, group)
	}
	if !s.sharded || hasLog(s.member) {
		if problem := p.whyLogIsUnled(s, groups); problem != "" {
			return unproven(problem)
		}
		if !slices.ContainsFunc(groups, p.allHaveLog) {
			group := p.groupOfLog(s, onDisk, hasData)
			if len(group) == 0 {
				return unproven("no other member is known to have caught up with " + s.name + ", and to keep the data on a PVC")
			}
			groups = append(groups, group)
		}
	}
	groups, fits := reduce(groups)
	if !fits {
		return unproven("the shards of " + s.name + " are spread over too many pods for one proof")
	}
	isAhead := s.member.Role == facts.RoleLeader && !s.failoverKeepsWrites && !s.isAboutToStop
	return &decision.Copies{Proven: true, Groups: groups, Ahead: isAhead}
}

// hasDataOf reports whether a member that is in sync shares the subject's history, and lags no more than the policy allows.
func (p *Prover) hasDataOf(s subject, name string) bool {
	m := p.snapshot.Members().Get(name)
	lags := m.Lag != nil && *m.Lag > s.maxLag && !m.KeepsUp
	// A member with a history has the data of a shard. If that shard does not list it, it may be delayed on purpose.
	isUnlisted := s.sharded && len(m.History) > 0 && len(p.classesOf(name)) == 0
	return !lags && !isUnlisted && continues(s.member.History, m.History)
}

// whyLogIsUnled returns why "caught up" does not say with whom, or "". Shards say that themselves, so their leaders may be many.
func (p *Prover) whyLogIsUnled(s subject, groupsOfShards [][]string) string {
	count := p.findLeaders().count
	knowsItsLeader := s.sharded && (len(groupsOfShards) > 0 || len(s.member.History) > 0)
	switch {
	case !s.needsLeader:
	case count == 0:
		return "no member is known to lead"
	case count > 1 && !knowsItsLeader:
		return "several members lead, so they may be of different clusters"
	}
	return ""
}

// hasLog reports whether a member of a sharded system has data besides its shards, such as the metadata of Kafka's controllers.
func hasLog(m *facts.Member) bool {
	takesPart := m.Role != "" || isTrue(m.Voter)
	return (replicatesLog(m) && takesPart) || len(m.History) > 0
}

// replicatesLog reports whether a member's "caught up" is about the leader's data. An observer may only have shards, or be delayed.
func replicatesLog(m *facts.Member) bool {
	return m.Role != facts.RoleObserver && m.Role != facts.RoleArbiter
}

func (p *Prover) allHaveLog(group []string) bool {
	return !slices.ContainsFunc(group, func(name string) bool { return !replicatesLog(p.snapshot.Members().Get(name)) })
}

func (p *Prover) classesOf(name string) []*facts.Class {
	if p.snapshot.Shards() == nil {
		return nil
	}
	return p.snapshot.Classes().OfPod(name)
}

func mayBeNewest(s subject) *decision.Copies {
	return unproven(s.name + " may have the newest writes, since no other member is known to lead")
}

func unproven(problem string) *decision.Copies { return &decision.Copies{Problem: problem} }

func isTrue(fact *bool) bool { return fact != nil && *fact }

func isFalse(fact *bool) bool { return fact != nil && !*fact }
