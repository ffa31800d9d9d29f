// Package mysql asks each member of a MySQL replication group (Group Replication, 8.0.17 and newer) for its view of the
// group, over SQL. The port is 3306, the manifest's "port", or the pod's annotation assent.dev/mysql-port.
//
// Facts, and where they come from:
//
//   - role: leader is the primary that names itself, and that more members with a majority name than any other. Other
//     members of the group are followers.
//   - voter: every pod, even one that left cleanly and that the group no longer counts.
//   - healthy: the member is ONLINE or RECOVERING, reaches a majority, and the primary sees it so. False when the pod
//     does not run or refuses connections. A time-out is unknown.
//   - caught_up: the member is healthy and ONLINE.
//   - lag: transactions that the member has received and not applied.
//   - A member without a pod is the row "member-<UUID>". It votes, may lead, and is as well as the pods see it. Once the
//     group has forgotten it, it counts as down for ten minutes, or until the ACM restarts.
//   - raw.mysql.members: {state, lag} of the pods that answer, and of the members without a pod.
//   - raw.mysql.group: the pods that are in a group, with or without a majority; absent when no pod answers.
//   - raw.mysql.split: there are two groups. raw.mysql.single_primary: no member allows several primaries.
//   - raw.mysql.positions: how far the data of each member outside the group is, by pod. A position is the number of
//     transactions and a digest of the GTID set, or "new" for none.
//   - raw.mysql.untold: the pods that report no position.
//   - raw.mysql.first: the pod whose position contains all other positions; of equal ones, that with the lowest
//     server_id. Absent when there is none.
//
// The user needs SELECT on the tables replication_group_members, replication_group_member_stats and
// replication_connection_status of performance_schema.
//
// Sources: MySQL's manual, chapter "Group Replication", and runs against MySQL 9.6.
package mysql
