// Package agent is the agent that starts a member of a Galera cluster. It precedes the server in the container's
// command and ends by executing the server, so it runs at every start, also after a crash in place.
//
// A plain start is unsafe after a crash: the server does not know the position of its data. It takes a full copy of another
// member's, or forms a cluster with others that do not know theirs either, and rows are lost. So the agent first lets the
// server recover its position (--wsrep-recover); the number in grastate.dat may be an old one. The recovered position is in doubt
// only if that file names no history. If sst_in_progress exists too, a copy of another member's data was interrupted, and what is
// there counts as no data. Otherwise the position is unknown, as after a crash during DDL: the member can only join. Then:
//
//   - Another member runs: the member joins it, from its position on. Several join one after another.
//   - None runs: the agent waits, and serves its position over HTTP. The policy compares all positions and lets the most advanced
//     member begin the cluster: its new Pod has the annotation assent.dev/galera-bootstrap with that very position.
//     The agent of the most advanced member requests this by evicting its own Pod, which Assent passes on to the policy.
//   - The annotation names the position that the member has, and every other member is known not to run: it begins the cluster.
//
// Source of the rules: the Galera documentation of restarting a cluster, and runs against MariaDB 10.11 with Galera
// 26.4.
package agent
