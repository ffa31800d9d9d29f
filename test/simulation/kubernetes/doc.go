// Package kubernetes models what Kubernetes does to a StatefulSet's pods: the StatefulSet controller, the status of PDBs,
// the Eviction API, and Assent's admission policies. TestModel holds the models to the real ones.
//
// Each call is one whole sync on live reads. Left out are adoption, minReadySeconds, a maxUnavailable above 1, the strategy
// Recreate, and PVCs that have other controllers. Comments name the functions of Kubernetes that have each rule.
package kubernetes
