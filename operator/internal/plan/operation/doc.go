// Package operation plans for one application: the state of every instance of every Operation, which grants to record
// and which to revert, the next request to the ACM, and the statuses to write. An instance is one pod's part of an Operation.
// Start reading at Make in plan.go.
//
// Everything is derived from the API objects, the Pods and the leadership term's approvals, in one pass without memory,
// so that a crash after any write changes nothing but the time it takes.
//
// Each live state of an instance has a rule of its own, and a new state needs one too. The ACM decides Waiting on every request,
// and Denied only after a change or retry_after. Only in Granted can the grant be revoked. Acting never yields the lock; Holding and
// Verifying yield it to different Operations. The three final states differ only in what users see.
//
// Words of this package:
//
//   - An approval is the ACM's answer, which only this leadership term remembers. It becomes a grant when it is stored in a StatefulPod.
//   - An approval is void if it is dropped before that. A grant is reverted (Return) if it is taken back before it is acted on.
//   - A grant is overtaken if other pods have gone down since its approval, so that the caps no longer allow it.
//   - An obstacle is a reason of the operator's own why a step is neither sent to the ACM nor granted; see firstObstacle.
//   - A precondition is a need, as the Pods show it in the annotation assent.dev/needs.
//   - A precheck is a first request about a step whose approval is never granted; see precheck.go.
package operation
