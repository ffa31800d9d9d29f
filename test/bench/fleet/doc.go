// Package fleet measures what many pods cost the operator and the ACM, in one large set and in many small ones, and how that
// cost grows with their number.
//
//	go run ./test/bench/cmd/fleet --fleets one-set --sizes tenth --jobs roll --profile
//
// Each fleet runs at full size and at a tenth, on a new control plane with fake nodes in twenty zones. The many sets share a namespace.
// Each job is timed to its own end:
//
//   - create: all pods are Ready.
//   - zone: the fullest zone's nodes, cordoned and marked temporary, are Clear, and their pods are Ready elsewhere.
//   - new-set: a new set has its ten pods while the fleet is idle. "new-set in roll" is the same during the roll.
//   - restart: a new operator has reconciled every object. A write or an Event fails the run; one dry run probes the admission policy.
//   - roll: a fifth of the pods is replaced. The one set goes a twentieth at a time and is then paused, which comes to about a quarter.
//     Of the many sets, a fifth roll at once, each pod by pod.
//   - one-by-one: 100 pods of the one set are replaced singly, while all others wait.
//
// Requests and CPU count until every status says that the job is done. Requests include failures, and memory is the peak.
// Kubernetes' PDB and Service controllers are listed apart, because they process a whole set when one pod changes.
// The last table divides each figure by that at a tenth of the size: a linear cost shows 10, or 1 per pod.
package fleet
