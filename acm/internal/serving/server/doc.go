// Package server answers the operator over gRPC. It knows no Rego: it turns requests into decision.State, lets the
// application's evaluator decide, and turns the answer back.
//
// Nothing in here approves. A request that cannot be evaluated gets a defer with a code of its own; one that comes before
// bundles and caches are loaded gets Unavailable.
package server
