// Package podindex plans which Operations a block of indices needs and keeps the ledger of those that live. It is
// pure: everything it knows is in Input, the time included.
//
// The ledger (PodIndex.status) is written before the Operation and describes it exactly. After a crash in between, the
// Operation is created from the ledger. An index has at most one live reservation of each type, so a stale cache cannot
// cause a second Operation.
//
// A reservation is the ledger's entry for one Operation; its API type is Claim. An incarnation, or replacement number,
// tells apart the StatefulPods that one index has had: each swap uses a higher one.
package podindex
