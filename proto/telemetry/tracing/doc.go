// Package tracing sends one OpenTelemetry trace for each change of a pod.
//
// A change lasts minutes or days, and one request to the ACM concerns many pods. So no trace context is passed on or stored.
// Each process derives the ids of the trace and of its root span from the Change, and sends spans that have already ended.
// All spans are children of the root. The operator sends the root when the change has ended.
//
// It serves this project's binaries, and is no public API.
package tracing
