// Package webhook answers the API server before it stores a LiStatefulSet and before it evicts a pod. Every replica
// answers, from its caches. All webhooks are such that Kubernetes goes on without them: what must hold at any time is in the
// rules of the kinds and in config/guards, so an error here lets a request pass rather than refuse what may be right.
//
// Only the API server is believed: see Gate, and docs/contributing/decisions.md.
//
// Writes: the annotations for wishes to evict or delete, on StatefulPods. Pods are created and changed in dry runs only.
package webhook
