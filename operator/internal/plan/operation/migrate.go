package operation

import (
	"slices"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/rebuild"
	"assent.dev/assent/operator/internal/model/storage"
)

// This file has the migrations: it reads what versions before 0.1.0 have stored.

// recordsPVCOffNode reports whether a rebuild has recorded a PVC that outlives the node. Those versions recorded all PVCs for a retired
// node. Such a rebuild is canceled, and the next one records only the local PVCs.
func recordsPVCOffNode(s *v1alpha1.StatefulPod) bool {
	outlivesNode := func(pvc string) bool { return !slices.Contains(storage.LocalPVCs(s), pvc) }
	return slices.ContainsFunc(rebuild.RecordedPVCs(s), outlivesNode)
}
