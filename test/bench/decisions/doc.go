// Package decisions measures the ACM side by side with what a team would use without it, in one run and on the same policy and
// facts: a plain gRPC call that decides nothing, and the stock OPA server.
//
// It calls the real evaluator and engine, with 1 and 16 callers, and while 1,000 facts change every second. OPA's server gets the
// facts in its data or in the input. The peers of the first two targets take ten turns each. A wrong answer fails the run.
// The applications stay healthy, which is the best case for the engine's reuse of rules that do not depend on the pod.
package decisions
