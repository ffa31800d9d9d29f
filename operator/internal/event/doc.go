// Package event holds every event that the operator emits. Events are emitted at the write or the
// transition that they report, not at every reconcile, so that "kubectl describe" shows each change once.
package event
