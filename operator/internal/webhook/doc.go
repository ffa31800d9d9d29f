// Package webhook answers the API server before it stores a LiStatefulSet and before it evicts a pod. Every replica answers, from its
// caches. Kubernetes goes on without any of these webhooks: what must always hold is in the CRDs' validation rules and in
// config/guards. So an error here lets a request pass rather than refuse what may be right.
//
// Only the API server may call them: see Gate, and docs/contributing/decisions.md.
//
// Writes: the annotations for requests to evict or delete, on StatefulPods. Pods are created and changed in dry runs only.
package webhook
