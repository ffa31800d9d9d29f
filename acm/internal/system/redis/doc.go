// Package redis asks Redis servers for INFO, and their Sentinels for the master. A server's port is 6379, the
// manifest's "port", or the pod's annotation assent.dev/redis-port. A Sentinel's port is 26379, or
// assent.dev/sentinel-port. Write "none" as the port of a process that a pod does not have.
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
//   - healthy: all of the pod's processes answer. False when the pod does not run or refuses connections. A time-out is
//     unknown.
//   - lag: bytes that the master has written and the server has not received.
//   - caught_up: the server follows the master, holds its data and is at most 1 MiB behind. The pod's Sentinel names
//     the same master and knows all its replicas.
//   - requests_per_second, connections: from INFO.
//   - election: in progress during a failover, while the named master does not answer as master, and while there are
//     two masters. Enough Sentinels for a failover must answer.
//   - shards: one, called redis. in_sync are the servers that are caught up, the master included. min_in_sync is
//     min-replicas-to-write + 1. Without a master the shard keeps its last state.
//   - raw.redis.masters: the pods whose servers call themselves master.
//   - raw.redis.volatile: the masters that write nothing to disk.
//   - raw.redis.irreplaceable: the master, if all its replicas in sync have replica-priority 0, or if a Sentinel lists
//     replicas and could promote none; absent otherwise.
//   - raw.redis.servers: some fields of INFO, by pod.
//   - raw.redis.quorum: how many Sentinels a failover needs. Present only when their "quorum" is more than a majority.
//
// Sources: the Redis documentation of replication and of Sentinel, and runs against 7.0.15.
package redis
