// Package kubernetes models what Kubernetes does to a StatefulSet's pods: the StatefulSet controller, the status of PDBs,
// the Eviction API, and Assent's admission policies. TestModel holds the models to the real ones.
//
// Each call is one whole sync on live reads. Left out are adoption, minReadySeconds, a maxUnavailable above 1, the strategy
// Recreate, and PVCs that have other controllers. Comments name the functions of Kubernetes that have each rule.
//
// PVC protection is not modeled either.
//
// TestModel gives the same histories of 50 steps to the models and to a real control plane. After each step, both must return the
// same HTTP status and settle with the same objects. The models follow the API server's release, since the StatefulSet
// controller differs in 1.37 and in 1.38.
//
//	ASSENT_HISTORIES=200 ASSENT_KUBERNETES=next go test ./test/simulation/kubernetes
package kubernetes
