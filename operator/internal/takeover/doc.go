// Package takeover moves running pods from a StatefulSet to a LiStatefulSet, and back.
//
// Both directions have the same three parts:
//
//  1. Convert the old owner, or refuse. Store the result in a ConfigMap, the journal. Hold all evictions.
//  2. Delete the old owner, on condition that it is still as it was converted. The pods stay.
//  3. Hand pods and PVCs to the new owner, as the journal says. Release the evictions, and delete the journal.
//
// Before that, give-back restarts each pod that a StatefulSet would not have created so: see restart.go and rename.go.
//
// Each write follows from a fresh read of the cluster. So a run that was killed is resumed by the next one.
package takeover
