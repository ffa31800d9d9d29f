package simulation

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"assent.dev/assent/acm/inprocess"
)

// database moves keys between the disks of the running members.
//
// With facts, an empty member joins the history of a running peer, and copies its keys. If it starts alone, it begins a new history.
// Members of different histories exchange nothing. A write is acknowledged once each running member that has caught up has it.
// Declared replicas do what their team has declared: members that run side by side have the same keys.
type database struct {
	w      *World
	oracle *oracle
	model  dataModel
	// running are the members after the last step of the simulator.
	running []server
	// behindSince is when a running member was first seen to lack keys.
	behindSince map[*disk]time.Time
	// isStalled is true while no member catches up.
	isStalled bool
	// lagging is the running member that gets no keys, as an asynchronous replica whose link is down.
	lagging *disk
	// hidesHistory is true for a system without IDs of its histories, and hidesPosition for one that does not say how far a member is.
	hidesHistory, hidesPosition bool
	// shards is nil if each member has all keys.
	shards            []*shard
	lastKey, lineages int
}

// server is a member that runs.
type server struct {
	pod string
	*disk
}

// follow lets the members join and copy.
func (db *database) follow() {
	db.running = db.running[:0]
	for _, pod := range objects[*corev1.Pod](db.w, podKind) {
		if d := db.diskOfPod(pod); d != nil && containersReady(pod) && pod.DeletionTimestamp == nil && !db.w.nodes.dead(pod) {
			db.running = append(db.running, server{pod.Name, d})
		}
	}
	switch {
	case db.shards != nil:
		db.catchUp()
	case db.model == declaredReplicas:
		for _, s := range db.running {
			for _, peer := range db.running {
				if !s.keys.IsSuperset(peer.keys) {
					s.keys = s.keys.Union(peer.keys)
				}
			}
		}
	case db.model == withFacts:
		for _, s := range db.running {
			db.join(s)
		}
		db.catchUp()
	}
}

func (db *database) diskOfPod(pod *corev1.Pod) *disk {
	for _, name := range claimNamesOf(pod) {
		if pvc := db.w.claim(name); pvc != nil && templateOf(pvc) == "data" {
			return db.oracle.diskOf(pvc.Spec.VolumeName)
		}
	}
	return nil
}

func (db *database) join(s server) {
	if s.lineage != "" {
		return
	}
	if at := slices.IndexFunc(db.running, func(peer server) bool { return peer.isComplete }); at >= 0 {
		s.lineage = db.running[at].lineage
		return
	}
	db.lineages++
	s.lineage = fmt.Sprint("history-", db.lineages)
	s.isComplete = true
	db.w.note("%s starts empty and alone, and begins %s", s.pod, s.lineage)
}

func (db *database) catchUp() {
	behindSince := map[*disk]time.Time{}
	for _, s := range db.running {
		if db.hasCaughtUp(s) {
			continue
		}
		since, wasBehind := db.behindSince[s.disk]
		if !wasBehind || db.isStalled || db.lagging == s.disk {
			since = db.w.Clock.Now()
		}
		behindSince[s.disk] = since
		if db.w.Clock.Since(since) >= copyTakes {
			db.copyTo(s)
		}
	}
	db.behindSince = behindSince
}

func (db *database) copyTo(s server) {
	if db.shards != nil {
		db.copyShardsTo(s)
		return
	}
	for _, peer := range db.running {
		if peer.disk != s.disk && peer.lineage == s.lineage && peer.isComplete {
			s.keys = s.keys.Union(peer.keys)
			s.isComplete = true
			db.w.note("%s has copied the keys of %s", s.pod, peer.pod)
		}
	}
}

// hasCaughtUp compares the member with the running members of its history. It cannot know what a stopped one has.
func (db *database) hasCaughtUp(s server) bool {
	if db.shards != nil {
		return db.hasItsShards(s)
	}
	isAhead := func(peer server) bool {
		return peer.isComplete && peer.lineage == s.lineage && !s.keys.IsSuperset(peer.keys)
	}
	return s.isComplete && !slices.ContainsFunc(db.running, isAhead)
}

// write acknowledges a new key in each running group of members that share their keys.
func (db *database) write() {
	if db.shards != nil {
		db.writeToShards()
		return
	}
	groups := map[string]int{}
	missesIt := func(s server) bool { return db.model == withFacts && (!db.hasCaughtUp(s) || db.lagging == s.disk) }
	for _, s := range slices.DeleteFunc(slices.Clone(db.running), missesIt) {
		group := s.lineage
		if db.model == distinctKeys {
			group = s.pod
		}
		if groups[group] == 0 {
			db.lastKey++
			groups[group] = db.lastKey
		}
		s.keys.Insert(groups[group])
		db.w.note("%s has the key %d", s.pod, groups[group])
	}
}

// servedKeys returns the keys that the running members have.
func (db *database) servedKeys() sets.Set[int] {
	keys := sets.New[int]()
	for _, s := range db.running {
		keys = keys.Union(s.keys)
	}
	return keys
}

// leaderOf returns the first member of a running pod's history that has caught up, or "".
func (db *database) leaderOf(pod string) string {
	own := db.running[slices.IndexFunc(db.running, func(s server) bool { return s.pod == pod })]
	for _, s := range db.running {
		if s.lineage == own.lineage && db.hasCaughtUp(s) {
			return s.pod
		}
	}
	return ""
}

// collect returns what a collector finds now. The policy default has none.
func (db *database) collect() []inprocess.Report {
	if db.model != withFacts {
		return nil
	}
	db.follow()
	members := map[string]*inprocess.Member{}
	for _, name := range db.w.app.names() {
		members[name] = &inprocess.Member{Healthy: new(false), CaughtUp: new(false), Unknown: map[string]string{}}
	}
	for _, s := range db.running {
		member := &inprocess.Member{Role: "follower", Healthy: new(true), CaughtUp: new(db.hasCaughtUp(s)), Unknown: map[string]string{}}
		if !db.hidesHistory {
			member.History = []string{cmp.Or(s.lineage, "cluster")}
		}
		if !db.hidesHistory && !db.hidesPosition && db.shards == nil {
			member.Position = int64(1 + len(s.keys))
		}
		if db.leaderOf(s.pod) == s.pod {
			member.Role = "leader"
		}
		members[s.pod] = member
	}
	facts := &inprocess.Facts{Replace: true, Members: members, Shards: db.describeShards()}
	return []inprocess.Report{{Collector: "etcd", OK: true, AsOf: unix(db.w.Clock.Now()), Facts: facts}}
}
