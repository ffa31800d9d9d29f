package server

import (
	"assent.dev/assent/acm/internal/model/decision"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// StateOf converts a request for the evaluator. It is for callers that run the ACM without gRPC.
func StateOf(r *acmv1.EvaluateRequest) *decision.State { return stateOf(r) }

// ResponseOf converts an answer to its wire form. Problem says why the newest bundle is refused.
// It is for callers that run the ACM without gRPC.
func ResponseOf(a decision.Answer, problem string) *acmv1.EvaluateResponse {
	return responseOf(a, problem)
}
