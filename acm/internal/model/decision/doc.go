// Package decision turns the operator's request and a snapshot of facts into the input of a policy (the type Question),
// and the policy's outcome into a decision. It is pure: no I/O, no clock, no context, no logger. The time is always an argument.
// The JSON forms are those of the policy contract.
package decision
