// Package redis asks Redis servers for INFO, and their Sentinels for the master. A server's port is 6379, the
// manifest's "port", or the pod's annotation assent.dev/redis-port. A Sentinel's port is 26379, or
// assent.dev/sentinel-port. Write "none" as the port of a process that a pod does not have. That is not needed
// where the Sentinels have a set of their own, and its containers' images, names or commands say so.
//
// Only the Sentinels know the master. A master that was killed, frozen or cut off still calls itself master when it is
// back. It accepts writes, which are lost when a Sentinel makes it a replica seconds later. So a server is the master
// only if:
//
//   - a majority of all Sentinels names it, at the highest epoch,
//   - no Sentinel is replacing it, and
//   - it answers and calls itself master.
//
// Sentinels may report a host name. The name must begin with the pod's name, as with a headless Service, or be the name
// that the server announces.
//
// While Sentinels of two groups answer, the master and the voters are unknown. A replica without a pod is no copy.
//
// Facts, and where they come from:
//
//   - role: leader is the master, follower a replica, arbiter a pod with only a Sentinel. The role of a second master
//     is unknown.
//   - voter: the pod's Sentinel watches the master. A known Sentinel without a pod is a voter that is down, in the row
//     "sentinel-<ID>". SENTINEL RESET makes the others forget it.
//   - healthy: all of the pod's processes answer. False when the pod does not run, or is unready and refuses
//     connections. A time-out is unknown.
//   - lag: bytes that the master has written and the server has not received.
//   - caught_up: the server follows the master, and has what that had max_lag_seconds ago. The pod's Sentinel names
//     the same master and knows all its replicas. A replica on an empty volume has written its first append-only file.
//   - requests_per_second, connections: from INFO.
//   - election: in progress during a failover, while the named master does not answer as master, and while there are
//     two masters. Enough Sentinels for a failover must answer.
//   - shards: one, called redis. in_sync are the servers that are caught up, the master included. min_in_sync is
//     min-replicas-to-write + 1. Without a master the shard keeps its last state.
//   - raw.redis.masters: the pods whose servers call themselves master.
//   - raw.redis.volatile: the masters that write nothing to disk.
//   - raw.redis.irreplaceable: the master, if all its replicas in sync have replica-priority 0, or if a Sentinel lists
//     replicas and could promote none, or if a replica with a disk error has another priority; absent otherwise.
//   - raw.redis.name: the name that the Sentinels have for the master.
//   - raw.redis.servers: some fields of INFO, by pod.
//   - raw.redis.quorum: how many Sentinels a failover needs. Present only when their "quorum" is more than a majority.
//
// Sources: the Redis documentation of replication and of Sentinel, and runs against 7.0.15.
package redis

// Misleading answers, besides those above. Each test fails if the answer is believed.
//
//   - The Sentinels name a dead master for seconds. In truth nobody leads.
//     (sentinel_test.go "TestNobodyLeadsWhileTheMasterIsReplaced")
//   - Replicas of a frozen master say that their link is up. In truth nobody leads. (sentinel_test.go "it is frozen")
//   - The last Sentinel of three calls everything well. In truth nobody could take over.
//     (sentinel_test.go "TestWithoutAMajorityOfTheSentinelsNobodyLeadsAndNobodyIsElected")
//   - A Sentinel counts replicas that are gone (num-slaves). In truth it may not know a new replica, and could not let
//     it take over. (sentinel_real_test.go "a killed master that comes back takes itself for the master")
//   - A Sentinel calls everything well. In truth it has not heard of a new replica yet.
//     (sentinel_test.go "TestASentinelThatAloneSeesItOtherwiseStopsOnlyTheOthers")
//   - After SENTINEL RESET a Sentinel knows no other Sentinel, and no replica. In truth the others do.
//     (sentinel_test.go "TestASentinelThatWasResetKnowsNobodyAndTheOthersAreBelieved")
//   - The only server in a pod is a master, and well. In truth its replica has no pod and is down, so nobody could take
//     over. (sentinel_test.go "TestSentinelMembership")
//   - The master's Sentinels do not know a pod's Sentinel. In truth it votes in another group.
//     (sentinel_test.go "TestSentinelMembership")
//   - A replica answers PONG and serves data, at its master's offset. In truth it is cut off, or receives a full copy.
//     (client/server_test.go "TestAServerThatAnswersIsNotAlwaysInSync")
//   - Offsets differ though nobody writes. In truth the replica is in sync.
//     (client/server_test.go "a replica that has not heard the last ping")
//   - A server that reads its log says aof_enabled:0. In truth it does write to disk.
//     (client/server_test.go "TestAServerThatReadsItsLogHasOne")
//   - A master that writes nothing to disk is back at once, empty, and all replicas are in sync with it. In truth the
//     data is gone, so it must not be stopped while it leads.
//     (sentinel_real_test.go "a master that writes nothing to disk is named")
//   - SENTINEL FAILOVER answers OK. In truth it has only begun, and the old master goes on taking writes.
//     (agent/sentinel_real_test.go "TestTheMasterMovesBeforeItIsStoppedAndNoWriteIsLost")
//   - A Sentinel lists a replica that could take over. In truth it could, ten seconds ago.
//     (agent/sentinel_real_test.go "TestTheMasterStaysWhileAReplicaIsNotInSync")

// The six questions of docs/contributing/adding-a-system.md, and the situations that are tested on real servers.
//
//   - Who votes: no majority (sentinel_real_test.go "with one Sentinel left nobody leads")
//   - Who can take over: priority 0 (sentinel_real_test.go "replicas with priority 0 cannot take over")
//   - What is on its way: full copy (sentinel_real_test.go "TestThreeRealServersLiveThroughEverythingThatIsCollected")
//   - Members without a pod: Sentinel, replica (membership_real_test.go "TestRealSentinelMembership")
//   - Two clusters: one name (membership_real_test.go "two groups")
//   - Who lags on purpose: does not apply
