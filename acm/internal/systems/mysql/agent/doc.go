// Package agent is the agent beside a member of a MySQL replication group. MySQL cannot begin a group by itself, and
// does not know whom to join. While its server is outside the group, the agent does this:
//
//	a peer is in a group with a majority                   it joins that group
//	a peer is in a group without a majority                it waits until that peer has left
//	a peer has more transactions                           it waits for that peer
//	the pod's annotation does not name its position        it evicts its own Pod, which asks the policy
//	the annotation names it, and no peer can be in a group it begins the group
//
// The agent sees only the pods that run. The policy knows all pods, and sets the annotation assent.dev/mysql-bootstrap
// only when each has reported its position.
//
// The agent also moves the primary before that is stopped, and answers the readiness probe.
//
// Source of the rules: MySQL's manual, "Restarting a Group" and "Changing the Primary".
package agent
