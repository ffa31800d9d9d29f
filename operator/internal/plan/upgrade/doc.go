// Package upgrade makes the decisions of kubectl assent maintain. Five rules always hold:
//
//   - No node is cordoned while it has a Hold, since a cordon already makes some operators move a primary.
//   - The user's command starts only on a node that is cordoned and empty, and never runs twice at once.
//   - No node is taken if the pool would then lack more nodes than --max-nodes, or more than half of them. One is always allowed.
//     A node is lacking if it is taken, not Ready, closed by somebody else, or deleted without a Ready successor.
//   - No node is taken while a workload whose pods have moved has fewer Ready pods than before, and than its owner wants,
//     or while a DaemonSet or a static pod is not back on an upgraded node.
//   - Each node ends upgraded, or is named as left out. An upgrade succeeds only once all moved pods are back.
//
// A member is one node of the pool. The upgrade takes a node in order to upgrade it, and then closes it: it cordons and marks the node.
// It opens the node by removing both. It gives a node back if it opens it before the command has begun.
//
// A pending node has a notice, by which leaders and pods prefer the other nodes. No rule depends on it. A run removes its notices when
// it ends, and the operator removes those of a run that has crashed.
//
// The State of an upgrade is on its Lease, because Nodes may be deleted. The caller stores a Plan's State before it carries out
// the Plan's actions. So a run that has lost the Lease does nothing, and the next run finds every node that may have been touched.
//
// TestUpgradeSimulation checks the rules under random faults. It reads ASSENT_SEEDS, ASSENT_FIRST_SEED and ASSENT_SEED, which make simulate sets.
package upgrade
