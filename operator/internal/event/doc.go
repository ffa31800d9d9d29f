// Package event holds every event that the operator emits. Events are emitted at the write or the
// transition that they report, never once a reconcile, so that "kubectl describe" reads as a story.
package event
