package simulation

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/util/sets"
)

// knownHistory has once lost a key, or needed a person without a cause.
type knownHistory struct {
	name string
	// setups are separated by commas. MODEL stands for a database with facts, and for declared replicas.
	setups, events string
	// servesAll requires that the running members have all surviving keys in the end, and clears that this node is Clear.
	servesAll bool
	clears    string
}

var knownHistories = []knownHistory{
	{name: "a pod with other keys is no copy", setups: "label distinct 2, LiStatefulSet distinct 2", events: "retire n1"},
	{name: "a pod with its own keys returns to its disk after an outage", setups: "LiStatefulSet distinct 2", events: "cut n1, return n1", servesAll: true},
	{
		name:   "a member that returns empty does not clear a retired node again",
		setups: "label MODEL 2", events: "retire n1, stop db-0, discard data-db-0",
	},
	{
		name:   "a replacement that has started empty is no copy of a stopped member",
		setups: "LiStatefulSet MODEL 2", events: "mark n0, lose n1, retire n0",
	},
	{
		name:   "a new node of the same name has no copy",
		setups: "LiStatefulSet MODEL 2 deletes", events: "mark n1, replace n0, retire n1",
	},
	{
		name:   "the old PV of a rebuild holds its node once the other disk is lost",
		setups: "label MODEL 2 rebuilds", events: "crowd, retire n0, lose n1, rebuild db-1, uncrowd, wait, unguard",
	},
	{
		name:   "a drained member is not rebuilt from one that has returned empty",
		setups: "label MODEL 2 rebuilds", events: "drain n0, discard data-db-1, retire n0",
	},
	{
		name:   "a drained member is not scaled in beside one that has returned empty",
		setups: "label MODEL 2 deletes", events: "drain n1, discard data-db-0, scale 1",
	},
	{
		name:   "a stopped only pod is not rebuilt from a later member of a recreated set",
		setups: "label MODEL 1", events: "mark n0, recreate, scale 2, rebuild db-0",
	},
	{
		name:   "a stopped only pod is not rebuilt from a later member of a set that was at zero",
		setups: "label MODEL 1", events: "mark n0, scale 0, scale 1, scale 2, rebuild db-0",
	},
	{
		name:   "a set that is recreated during a swap returns on its data",
		setups: "LiStatefulSet database 1", events: "stall, retire n0, recreate, reopen n0", servesAll: true,
	},
	{
		name:   "a kept PV is not freed, and does not expire, after both nodes are lost",
		setups: "label MODEL 2", events: "mark n1, rebuild db-1, vanish n0 +1, vanish n2, free db-1",
	},
	{
		name:   "a kept PV does not expire after the guard has ended and both nodes are lost",
		setups: "label MODEL 2", events: "mark n1, rebuild db-1, unguard, lose n0, lose n2",
	},
	{name: "a kept PV does not expire after its member is scaled in and the other is lost", setups: "label MODEL 2 deletes", events: "rebuild db-1, scale 1, lose n0"},
	{name: "a kept PV does not expire after a scale-in has deleted all PVCs", setups: "label MODEL 3 deletes", events: "rebuild db-0, scale 0"},
	{name: "a kept PV holds its node again after such a scale-in", setups: "label replicas 2 deletes rebuilds", events: "retire n0, restore db-0, scale 0"},
	{name: "a kept PV holds its Clear node again once both copies are lost", setups: "label MODEL 2 rebuilds", events: "retire n0, lose n1, lose n2"},
	{
		name:   "a kept PV keeps its proof while the policy says nothing",
		setups: "label replicas 2 deletes", events: "rebuild db-0, scale 1, discard data-db-0, discard data-db-0",
	},
	{name: "an emptied member that has rejoined is no copy yet", setups: "label database 3", events: "stall, retire n2, empty db-0, lose n1"},
	{
		name:   "a proof does not cover what was written without the guard",
		setups: "label MODEL 2", events: "mark n1, unguard, reopen n1, stop db-0, write, stop db-1, start db-0, guard, retire n1",
	},
	{
		name:   "a proof does not cover what was written in a suspension",
		setups: "label replicas 2", events: "mark n1, suspend, reopen n1, stop db-0, write, stop db-1, start db-0, resume, retire n1",
	},
	{
		name:   "a member that has stopped without the guard is not scaled in",
		setups: "label database 2 deletes", events: "unguard, stop db-0, write, stop db-1, start db-0, guard, scale 1",
	},
	{
		name:   "a member whose PVC is being deleted is no copy",
		setups: "label MODEL 2, LiStatefulSet MODEL 2", events: "delete-pvc data-db-1, retire n0",
	},
	{
		name:   "a proof does not cover what was written while the operator was down",
		setups: "label MODEL 2, LiStatefulSet database 2", events: "operator-down, stop db-0, write, stop db-1, start db-0, operator-up, retire n1",
	},
	{
		name:   "a member that was scaled in has run alone while the operator was down",
		setups: "label database 2", events: "scale 1, operator-down, scale 2, stop db-0, write, stop db-1, start db-0, operator-up, retire n1",
	},
	{
		name:   "a node that is lost while the operator or the ACM is down needs no person",
		setups: "LiStatefulSet MODEL 3", events: "operator-down, acm-down, lose n1, operator-up, acm-up", servesAll: true,
	},
	{
		name:   "a leader has crashed with a key that its successor lacks",
		setups: "label database 2, label database 2 rebuilds, LiStatefulSet database 2", events: "slip db-1, retire n0",
	},
	{name: "such a leader is not swapped while its node is out of service", setups: "LiStatefulSet database 2 deletes", events: "slip db-1, cut n0"},
	{name: "such a leader is swapped once its Node is deleted", setups: "LiStatefulSet database 2", events: "slip db-1, cut n0, unlag, lose n0", servesAll: true},
	{
		name:   "a copy without the ID of a history is emptied inside its PVC",
		setups: "label replicas 2, label database 2 no-ids", events: "retire n1, empty db-0",
	},
	{
		name:   "copies without such an ID restart in turn",
		setups: "label replicas 3, label database 3 no-ids", events: "retire n2, empty db-0, empty db-1", clears: "n2",
	},
	{
		name:   "a copy returns from a backup",
		setups: "label MODEL 2, label database 2 no-positions", events: "retire n1, stop db-0, revert db-0, start db-0",
	},
	{
		name:   "such a copy takes writes while the operator is down",
		setups: "label database 2", events: "retire n1, stop db-0, revert db-0, operator-down, start db-0, write, operator-up",
	},
	{name: "a copy that returns at its position holds no node", setups: "label database 2", events: "retire n1, stop db-0, start db-0", clears: "n1"},
	{
		name:   "copies without positions restart in turn",
		setups: "label database 3 no-positions", events: "retire n2, stop db-0, start db-0, stop db-1, start db-1", clears: "n2",
	},
	{
		name:   "a rollout keeps the proof of a kept PV with shards",
		setups: "label database 3 shards rebuilds", events: "retire n0, roll, idle", clears: "n0",
	},
	{
		name:   "a member that was drained earlier holds no node",
		setups: "label MODEL 2, label MODEL 3, label MODEL 3 rebuilds", events: "drain n1, write, retire n1", clears: "n1",
	},
	{name: "such a leader is not rebuilt", setups: "label database 2", events: "slip db-1, rebuild db-0"},
	{name: "such a leader holds no node once it has returned", setups: "label database 2", events: "slip db-1, start db-0, unlag, retire n0", clears: "n0"},
	{name: "a follower that has crashed is swapped", setups: "LiStatefulSet database 2", events: "stop db-1, retire n1", clears: "n1"},
	{
		name:   "a node is retired again while the operator is down",
		setups: "label MODEL 2", events: "retire n1, operator-down, reopen n1, stop db-0, write, retire n1, operator-up",
	},
	{name: "a copy has fallen behind while the ACM was down", setups: "label database 2", events: "acm-down, lag db-0, stop db-1, acm-up, retire n1"},
	{
		name:   "a member that the ACM has never seen is not scaled in",
		setups: "label MODEL 1 deletes", events: "scale 2 +1, acm-down, stop db-0, write, stop db-1, start db-0, acm-up, scale 1",
	},
	{
		name:   "a member that has got its PVC while the operator was down is not scaled in",
		setups: "label database 2 deletes", events: "operator-down, discard data-db-1, stop db-0, write, stop db-1, start db-0, operator-up, scale 1",
	},
	{name: "a scale-in does not leave an only copy to an autoscaler", setups: "label distinct 2 autoscaled", events: "consolidate n1, scale 1"},
	{name: "a copy has passed its shard on to a lost node", setups: "label database 3 shards", events: "scale 4, retire n0, move db-1 db-3, lose n3"},
	{name: "a shard that has moved holds no node", setups: "label database 3 shards", events: "scale 4, retire n0, move db-1 db-3, idle", clears: "n0"},
	{
		name:   "the PVC of a member that was scaled in holds no node",
		setups: "label MODEL 3, LiStatefulSet MODEL 3", events: "scale 2, write, retire n2", clears: "n2",
	},
}

func TestKnownHistories(t *testing.T) {
	for _, known := range knownHistories {
		for _, s := range expandModels(known.setups) {
			t.Run(known.name+"/"+s, func(t *testing.T) {
				t.Parallel()
				r := mustReplay(t, fmt.Sprintf("1: %s: %s", s, known.events))
				if known.servesAll {
					r.expectAllKeysServed()
				}
				if known.clears != "" {
					r.expectClear(known.clears)
				}
				r.probe()
				r.requireNoFailure(t)
			})
		}
	}
}

// The copy stops at two moments, so that no timer of the operator can be in time for both.
func TestClearEndsAsSoonAsTheCopyIsDown(t *testing.T) {
	for _, delay := range []time.Duration{time.Second, 6 * time.Second} {
		r := mustReplay(t, "1: label database 2: retire n1")
		r.runUntil(delay, func() bool { return false })
		require.True(t, isClear(r.machine("n1")))
		r.nodes.crash(r.ctx, r.pod("db-0"), time.Hour)
		r.runUntil(noticeTakes, func() bool { return false })
		require.False(t, isClear(r.machine("n1")), "after %s", delay)
	}
}

// The new member's PVC is only seconds older than its StatefulPod.
func TestScaleInAfterAShortAbsenceOfTheOperator(t *testing.T) {
	r := mustReplay(t, "1: label database 1 deletes: operator-down")
	r.scaleSet("2")
	r.runUntil(maxRest, r.isHealthy)
	r.play(incident{verb: "stop", target: "db-0", haste: 1})
	r.db.write()
	r.play(incident{verb: "stop", target: "db-1", haste: 1})
	r.play(incident{verb: "start", target: "db-0", haste: 1})
	r.play(incident{verb: "operator-up"})
	r.play(incident{verb: "scale", target: "1"})
	r.requireNoFailure(t)
}

// Both PVCs are from before the guard, and db-1 has stopped with the last copy of a key.
func TestScaleInBeforeTheFirstRecord(t *testing.T) {
	for _, s := range expandModels("label MODEL 2 deletes") {
		t.Run(s, func(t *testing.T) {
			t.Parallel()
			r := mustReplay(t, "1: "+s+": unguard, discard data-db-0, discard data-db-1, stop db-0, write, stop db-1, start db-0")
			r.pollsFail = true
			r.play(incident{verb: "guard"})
			r.play(incident{verb: "scale", target: "1"})
			r.requireNoFailure(t)
		})
	}
}

func expandModels(setups string) (all []string) {
	for s := range strings.SplitSeq(setups, ", ") {
		all = append(all, strings.Replace(s, "MODEL", string(withFacts), 1))
		if strings.Contains(s, "MODEL") {
			all = append(all, strings.Replace(s, "MODEL", string(declaredReplicas), 1))
		}
	}
	return all
}

func (r *historyRun) expectClear(node string) {
	if r.failure == "" && !isClear(r.machine(node)) {
		r.failure = fmt.Sprintf("The node %s is held, although the other members have its keys: %s", node, r.machine(node).Annotations["assent.dev/maintenance-status"])
	}
}

func (r *historyRun) expectAllKeysServed() {
	missing := r.oracle.survivingKeys().Difference(r.db.servedKeys())
	if r.failure == "" && (len(missing) > 0 || !r.isHealthy()) {
		r.failure = fmt.Sprintf("The application has %d of %d members, and does not serve the keys %v", len(r.db.running), r.replicas, sets.List(missing))
	}
}

// quickPairs are the pairs of nodes that run by default, for each number of members. They have each way of giveUpTwoNodes once or more.
var quickPairs = map[int][]int{2: {0, 1}, 3: {2, 7}}

// A healthy replicated application gives up any node, and then any other, without a person.
func TestHealthyHistories(t *testing.T) {
	for _, model := range []dataModel{withFacts, declaredReplicas} {
		for members := 2; members <= 3; members++ {
			for _, s := range []setup{{labeledSet, model, members, []string{rebuildsLost}}, {ownSet, model, members, nil}} {
				for pair := range members * members {
					if os.Getenv("ASSENT_MISFORTUNES") != "all" && !slices.Contains(quickPairs[members], pair) {
						continue
					}
					t.Run(fmt.Sprintf("%s/nodes %d and %d", s, pair/members, pair%members), func(t *testing.T) {
						t.Parallel()
						giveUpTwoNodes(t, s, pair)
					})
				}
			}
		}
	}
}

// giveUpTwoNodes takes turns in how the first node goes: it stays Clear, is deleted once it is Clear, or is lost without a warning.
// Only a LiStatefulSet replaces a lost pod by itself.
func giveUpTwoNodes(t *testing.T, s setup, pair int) {
	r := beginHistory(t, s, 1)
	first := r.db.running[pair/s.members].node
	way := (pair + pair/s.members) % 3
	if way != 2 || s.kind == labeledSet {
		r.play(incident{verb: "retire", target: first})
		r.expectClear(first)
	}
	if way != 0 {
		r.play(incident{verb: "lose", target: first})
	}
	r.expectAllKeysServed()
	r.requireNoFailure(t)

	r.play(incident{verb: "write"})
	second := r.db.running[pair%s.members].node
	r.play(incident{verb: "retire", target: second})
	r.expectClear(second)
	if way == 0 {
		r.expectClear(first)
	}
	r.expectAllKeysServed()
	r.requireNoFailure(t)
	require.Len(t, r.db.servedKeys(), 2)
}
