// Package etcd asks each pod of an etcd cluster for its Status and a serializable MemberList. The port is 2379, the
// manifest's "port", or the pod's annotation assent.dev/etcd-port.
//
// Facts, and where they come from:
//
//   - role: leader, follower or learner. The leader calls itself so, at the highest term of all answers. Followers name
//     a dead leader for one to two seconds; that counts as a running election.
//   - voter: the member is registered and no learner. The leader's member list counts, or else the list of the member
//     that has applied most. Unknown for a silent pod that was last seen in another cluster.
//   - healthy: the member answers, follows the leader if there is one, and has no alarm CORRUPT. False when the pod
//     does not run or refuses connections. A time-out is unknown. While members of different clusters answer, nothing
//     is known of any of them.
//   - lag: entries of the raft log that the leader has committed and the member has not applied.
//   - caught_up: the member follows the leader, and lag is at most 500.
//   - A registered member without a pod is down. It has a row under its member name. A learner that has never run has
//     no row: its pod is still to be made.
//   - raw.etcd.members: {version, db_size, raft_term, errors} of each pod that answers.
//   - raw.etcd.registered: the member list, as {id, name, peer_urls, learner, started, pod}. id is hexadecimal, as in
//     etcdctl. started says whether the member has ever run; name is empty until then. pod is absent when no pod runs
//     the member. The list is absent while no member reports one.
//
// With authentication on, the collector needs any etcd user.
//
// Sources: etcd's documentation of the maintenance API, and runs against 3.7.3.
package etcd
