// Package simulation runs the whole chain in memory, one small step after another in an order that a seed decides: the
// operator's controllers and the ACM's own decision code with the shipped bundles, over an API server, nodes and an
// application that are models. Caches lag, answers are late or lost, writes are refused or their answers lost, processes
// die after any write. After every step the invariants are checked; when the faults end, everything must settle.
//
// Everything runs in one goroutine, and nothing sleeps. A failure prints the broken invariant, the end of the log and the seed.
// Add that seed to failedSeeds. testdata/*.golden are logs without faults, and -update rewrites them.
//
//	make simulate SEED=17 TESTFLAGS='-run TestGuardedSimulation'
//
// # Environment
//
//   - ASSENT_SEEDS (7) is the number of seeds, and ASSENT_FIRST_SEED (1) the first. ASSENT_SEED runs one seed alone.
//   - ASSENT_HISTORY makes TestHistorySearch replay that one history. Otherwise the number of seeds sets its share.
//   - ASSENT_EXTENT=STEPS:PART/PARTS says how much TestEveryHistory plays.
//   - ASSENT_LOG names a file for the whole log.
//   - ASSENT_MISFORTUNES=all tries every fault after each write. Otherwise the faults take turns. It also upgrades after each write
//     of the commits before the last release, retires every pair of nodes, and runs the twins with every policy and disk.
//
// # Faults
//
//   - Writes are refused, or succeed and lose their answer. Deletes land late, and watches stop for up to 40 s.
//   - The operator crashes after any write, or hands over. A replaced leader runs on beside the new one, which does not wait.
//   - The ACM restarts, and requests and answers are lost or doubled. The ACM in careless.go approves everything.
//   - Pods are killed, crash, or take 20 s to end. Nodes are marked, lose power, or are deleted.
//   - Users edit the set at any moment. The releases in releases.go crash at once, late, only on old data, or only in one zone.
//
// # Invariants
//
//   - A Pod is deleted only under an unexpired grant of the deleter's leadership term, for exactly that Operation, pod, stage and UID.
//   - One decision deletes at most one Pod, and never one that is already as desired.
//   - No more pods are down than allowed, and a majority of voters stays up. Pods that fail after the approval do not count.
//   - With atOnce, no pod is taken down while one of another zone is down.
//   - A grant replaces only one that has ended or was never acted on. A paused set gets no grant.
//   - The ACM approves no removal of a healthy pod beyond the cap, and none on facts older than another pod's last change.
//   - A StatefulPod outlives its Pod. A PVC is deleted only under an approval of its own.
//   - No two Revisions of a set are equal. No index has two reservations of one type.
//   - Every waiting step has a reason. No controller returns an error that the simulation did not cause.
//
// Random seeds rarely notice a broken rule that both the operator and the ACM enforce, or one that needs exact timing, such as
// a delete that lands after its approval expired. Such rules need tests of their own.
//
// # Twins
//
// TestTwins applies ordinary edits, alone and in pairs, to a LiStatefulSet and to a StatefulSet without Assent.
//
//   - Wherever the StatefulSet ends healthy, the LiStatefulSet ends too, or waits with all its members up and a way out.
//
// # Pools
//
// TestPool has several applications on shared nodes, labeled and not, with local, zonal or free volumes. Any of the nodes are marked or
// drained, in any order. Each comes back a while after it is empty. Beside the other invariants:
//
//   - Each node is cleared in the end, or names the pod that holds it. Such a node has no stopped pod, and holds no other node up.
//
// # Last copies
//
// TestLastCopySimulation tracks the data on volumes of every shape, while people drain, mark, reopen and delete nodes, and scale the set to zero.
// TestNodeRemovalTable crosses those shapes with both kinds of set, each way in which a node goes, and the states of the set.
//
//   - No last copy is deleted, and no node that has one is Clear, unless its owner has given it up.
//
// # Histories
//
// TestHistorySearch keeps the set of keys on each local disk, while people and faults do what search_events_test.go lists. It draws
// different histories of four steps for one to three members, and histories of thirty steps, some of which do not wait for the operator.
// Each ends with the retirement of all nodes that have a key. TestKnownHistories has those that once failed.
//
//   - Assent never deletes the last volume that has an acknowledged key, or its PVC, nor calls its node Clear, without a consent.
//   - A healthy replicated application gives up any node, and then any other, without a person (TestHealthyHistories).
//
// TestEveryHistory plays every sequence of the steps in exhaustiveVerbs, and goes on from each state only once. No two members are alike,
// since the first leads and the last is scaled in. A failure prints its shortest history, and a command that replays it.
//
// Only the drawn histories have outages of the ACM, lag, shards, backups that are restored inside a PVC, rollouts, autoscalers, overrides,
// and steps that do not wait for the operator. No history has several sets, a quorum, a hostPath, a PV that names several hosts, a takeover
// between two polls, a lost write of the operator, files that change under a running process, or a follower that drops keys for its leader.
//
// # Guarded StatefulSets
//
// The seed also chooses pod management, update strategy, retention and the Kubernetes release. Pods also end as Failed, clients
// evict them, and the webhook's answer is lost. The webhook does not wait for an approval here, so a single eviction from an open
// node is always refused. Further invariants hold:
//
//   - Neither the StatefulSet controller nor an eviction deletes a Pod that may run. The garbage collector deletes no PVC.
//   - A pod that the operator deleted comes back at the approved revision, or as it was, unless an edit or a failure follows.
//   - Once the faults end, every wanted pod comes back without an ACM. So does every member whose scale-in is not approved.
//     OrderedReady may leave a pod out above one that never gets Ready, unless Assent updated that one out of order.
package simulation
