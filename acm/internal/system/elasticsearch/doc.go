// Package elasticsearch asks each pod of Elasticsearch or OpenSearch for its node and its master. The port is 9200, the
// manifest's "port", or the pod's annotation assent.dev/elasticsearch-port. Only the master is asked for the shards,
// since other nodes may be out of date.
//
// Facts, and where they come from:
//
//   - role: leader is the master that names itself and that most nodes name. Other master-eligible nodes are followers.
//     The rest are observers.
//   - voter: the node is master-eligible.
//   - healthy: the node answers. False when the pod does not run or refuses connections. A time-out is unknown.
//   - caught_up: the master lists the node, and the node names that master.
//   - shards: one for each shard of an index, called <index>[<number>]. in_sync are the started copies, and the leader
//     has the primary. Unassigned copies are replicas called unassigned-<n>, unless no other pod could take them, as
//     with a single data node. min_in_sync is 1, since the primary alone accepts writes.
//   - raw.elasticsearch.health: the answer of /_cluster/health; absent without a master.
//   - raw.elasticsearch.excluded: the pods that allocation filtering excludes by name; absent without a master.
//   - raw.elasticsearch.nodes: the node's name and its list of roles, by pod.
//
// The user needs the cluster privilege monitor. The cluster state then has all shards, whatever the user's rights on
// single indices.
//
// Sources: Elasticsearch's REST API reference, on the cluster state and on cluster-level shard allocation filtering; and
// runs against OpenSearch 3.5.
package elasticsearch
