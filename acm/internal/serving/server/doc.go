// Package server answers the operator over gRPC. It knows no Rego: it turns requests into decision.State, lets the
// application's evaluator decide, and turns the answer back.
//
// This package approves nothing. A request that cannot be evaluated gets a defer with a reason code. A request that comes before
// bundles and caches are loaded gets Unavailable.
package server
