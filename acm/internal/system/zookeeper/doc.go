// Package zookeeper asks each member of an ensemble the four-letter words srvr, mntr and conf. The port is 2181, the
// manifest's "port", or the pod's annotation assent.dev/zookeeper-port. By default ZooKeeper allows only srvr. The rest
// then comes from the AdminServer (8080, or assent.dev/zookeeper-admin-port). Without an AdminServer, set
// 4lw.commands.whitelist=srvr,mntr,conf.
//
// If the ACM has certificates for the application, it uses TLS on both ports. The port is then secureClientPort, and
// the AdminServer needs admin.portUnification.
//
// Facts, and where they come from:
//
//   - role: leader, follower or observer. The leader calls itself so, in the newest epoch, and has a majority of the
//     voters in sync. A leader that was frozen still calls itself leader for a moment, but has no majority.
//   - voter: by the ensemble's configuration; by the last known one while no member serves. The role does not tell,
//     since a removed member goes on as a follower. Without any configuration, every follower counts as a voter.
//     Unknown for a silent pod that was last seen in another ensemble.
//   - healthy: the member serves. False when the pod does not run or refuses connections. A time-out is unknown. So is
//     "not currently serving requests": members answer that during an election, without a majority and while joining.
//   - lag: transactions of the current epoch that the leader has and the member lacks.
//   - caught_up: the member serves, and lag is at most 1000. False for a member that does not serve while there is a
//     leader.
//   - connections: of clients. A member that tells no number is known in all else.
//   - A configured voter without a pod is down. Its row is "server-<id>".
//   - raw.zookeeper.members: {serving, mode?, zxid?} of each pod that answers.
//   - raw.zookeeper.unknown: which command was refused and which setting allows it, by pod.
//   - raw.zookeeper.split: another pod leads, too, or more pods follow than the leader has followers. Absent without a
//     leader.
//   - raw.zookeeper.groups: the weights of a hierarchical quorum, by group and member. Only conf tells them.
//   - raw.zookeeper.counted: {voters, in_step} as the leader counts them. Present only while no configuration is known.
//
// Sources: ZooKeeper's administrator's guide, and runs against 3.8.0.
package zookeeper
