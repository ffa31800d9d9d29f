// Package evaluator runs one application's decision loop. It takes the operator's request and orders the waiting instances. For each
// it checks the bundle and the facts, derives the input, evaluates the policy, reserves an approval and logs the decision.
//
// An application has one request at a time. Every path that is not an explicit approval ends in defer or deny.
package evaluator
