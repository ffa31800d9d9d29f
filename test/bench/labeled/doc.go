// Package labeled measures what labeled StatefulSets cost while nothing happens to them.
//
//	go run ./test/bench/cmd/labeled --sets 50 --beside 20 --rounds 1
//
// # At rest
//
// Each set has three pods and a Policy of its own, which changes a threshold. Every tenth Policy also has a rule in Rego.
// A namespace has ten sets. One minute is measured with a tenth of the sets, and another with all of them.
// Memory is the peak of that minute, and the ACM's includes its sandboxes. The run fails if Assent writes; Leases do not count.
//
// # Beside
//
// The API server evaluates an admission policy once for each labeled StatefulSet of a pod's namespace.
// Two namespaces have equally many sets without pods, labeled in one and plain in the other. In each, other pods are deleted:
// pods of a further StatefulSet, and pods of any other kind. Operator and ACM do not run.
package labeled
