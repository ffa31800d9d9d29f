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
package operation
