// Package agent is the agent that runs beside each member of an etcd cluster and prepares what the policy asks for.
//
// The operator publishes on a Pod what would make a waiting step safe, as annotation assent.dev/needs. The agent reads
// it from a downward API file and does, through etcd's own API:
//
//   - member.add {name, peer_url}: announces the new member as a learner, and makes it a voter once it is caught up;
//   - member.remove {id}: removes the subject from the cluster, unless the others would lose their majority;
//   - leader.transfer: moves leadership away from the subject, to a member that is caught up. One of the need's successors comes first.
//
// It acts without a need only to update the peer URL of a renamed pod. Several agents may see the same need:
// each first checks whether the action is still to be done, and etcd applies each only once.
// A need that is gone is canceled: a member that was announced and has never run is removed again.
// A removed member does not come back by itself: its pod must be replaced, and is then announced again.
//
// Before a member starts, Init checks whether its data belongs to it.
//
// Source of the rules: etcd's documentation of runtime configuration and of learners, and its server 3.7.3.
package agent
