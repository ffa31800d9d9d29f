package operation

import (
	"fmt"
	"hash/fnv"
	"slices"
	"strconv"
	"time"

	"assent.dev/assent/operator/internal/model/acmrequest"
)

const (
	// Heartbeat is how often the state is reported while anything is open; the protocol wants 5 s at most.
	Heartbeat = 4 * time.Second
	// notificationGap is the least time before a request that only a notification causes. It protects against an ACM
	// that notifies without end.
	notificationGap = 20 * time.Millisecond
	// firstRetry and maxRetry bound the back-off after a request without a usable answer.
	firstRetry = 200 * time.Millisecond
	maxRetry   = 5 * time.Second
	// refusedRetry is the pause after a refusal, which only a person can end.
	refusedRetry = time.Minute
)

// RequestState tracks the requests about one application. The zero value has asked nothing.
type RequestState struct {
	// Number of the last request.
	Number uint64
	// Outstanding is true while the last request has neither an answer nor a timeout.
	Outstanding bool
	Sent        SentRequest
	// Fails counts requests in a row without a usable answer; RetryAt is when to ask again after one.
	Fails   int
	RetryAt time.Time
	// Unreachable: the last request found no ACM.
	Unreachable bool
	// Fingerprint of what was asked last.
	Fingerprint uint64
	// Notified is true if the ACM's Watch stream has reported a change since the last request.
	Notified bool
	// Wanted is true if the ACM needs a request even though nothing is open, for a preview.
	Wanted bool
}

// Receive ends the outstanding request, and returns the answer to use. It returns nil if the answer is for another request.
// An answer that comes later than timeout after its request is replaced by a timeout, whatever it says.
func (state *RequestState) Receive(a acmrequest.Answer, now time.Time, timeout time.Duration) *acmrequest.Answer {
	if !state.Outstanding || a.Number != state.Number || a.Session != state.Sent.Request.Session {
		return nil
	}
	state.Outstanding = false
	if now.After(state.Sent.SentAt.Add(timeout)) && a.Failure == "" {
		a = acmrequest.Answer{Failure: acmrequest.CodeTimeout, Message: timeoutText(timeout)}
	}
	state.Unreachable = a.Failure == acmrequest.CodeUnavailable
	if a.Failure != "" || a.NotDeciding() {
		state.Fails++
		state.RetryAt = now.Add(retryDelay(state.Fails))
		if a.Failure == acmrequest.CodeRefused {
			state.RetryAt = now.Add(refusedRetry)
		}
	} else {
		state.Fails = 0
	}
	return &a
}

// GiveUp ends an overdue request, and returns a timeout as its answer. It returns nil if no request is overdue.
func (state *RequestState) GiveUp(now time.Time, timeout time.Duration) *acmrequest.Answer {
	if !state.Outstanding || !now.After(state.Sent.SentAt.Add(timeout)) {
		return nil
	}
	state.Outstanding = false
	state.Fails++
	state.RetryAt = now.Add(retryDelay(state.Fails))
	return &acmrequest.Answer{Failure: acmrequest.CodeTimeout, Message: timeoutText(timeout)}
}

func timeoutText(timeout time.Duration) string {
	return fmt.Sprintf("the ACM did not answer within %s; the request is retried, and a late answer is ignored", timeout)
}

// retryDelay returns the exponential back-off after that many failed requests in a row.
func retryDelay(fails int) time.Duration {
	return min(firstRetry<<min(fails-1, 10), maxRetry)
}

// Due reports whether to send a request now, and otherwise when to reconcile again. A request is due at once after a change, soon after a
// notification, and else with the heartbeat. After a failure it is due only when the back-off has passed. None is due while one is outstanding.
func (state *RequestState) Due(q acmrequest.Question, now time.Time, timeout time.Duration) (bool, time.Time) {
	if state.Outstanding {
		return false, state.Sent.SentAt.Add(timeout + time.Millisecond)
	}
	if state.Unreachable && state.Notified { // the ACM is back
		state.RetryAt = state.Sent.SentAt.Add(firstRetry)
	}
	if state.Fails > 0 {
		return !now.Before(state.RetryAt), state.RetryAt
	}
	if state.Number == 0 || state.Fingerprint != fingerprintOf(q) {
		return true, time.Time{}
	}
	next := state.Sent.SentAt.Add(Heartbeat)
	if state.Notified || state.Wanted {
		next = state.Sent.SentAt.Add(notificationGap)
	}
	return !now.Before(next), next
}

// EndReported reports whether an application with nothing open needs no further request: the last request said the same, or the ACM is
// unreachable and will forget by itself.
func (state *RequestState) EndReported(q acmrequest.Question) bool {
	if state.Wanted {
		return false
	}
	if state.Number == 0 {
		return true
	}
	if state.Outstanding {
		return false
	}
	return state.Fails > 0 || state.Fingerprint == fingerprintOf(q)
}

// Ask numbers the request and notes it as sent.
func (state *RequestState) Ask(q acmrequest.Question, about map[Ref]About, now time.Time) acmrequest.Question {
	state.Number++
	state.Fingerprint = fingerprintOf(q)
	q.Number = state.Number
	state.Outstanding = true
	state.Notified = false
	state.Wanted = false
	state.Unreachable = false
	state.Sent = SentRequest{Request: q, Pods: about, SentAt: now}
	return q
}

// fingerprintOf hashes the parts of a request that may change the answer. It leaves out ages, and Pod versions that do
// not change readiness.
func fingerprintOf(q acmrequest.Question) uint64 {
	h := fnv.New64a()
	fmt.Fprintln(h, q.Application, q.Policy, q.State.GetApplicationMaxUnavailable(), q.State.GetOmitted().GetDigest())
	for _, s := range q.State.GetSets() {
		fmt.Fprintln(h, s.Name, s.MaxUnavailable, s.Revision, s.CanariesDoneAt.GetSeconds(), len(s.Wanted))
		for _, r := range slices.Concat(s.Wanted, s.EverAvailable) {
			fmt.Fprintln(h, r.First, r.Last)
		}
	}
	for _, x := range q.State.GetDisabled() {
		fmt.Fprintln(h, x.Set, x.Name, x.Until.GetSeconds())
		for _, r := range x.Indices {
			fmt.Fprintln(h, r.First, r.Last)
		}
	}
	for _, c := range q.State.GetCaps() {
		fmt.Fprintln(h, len(c.Taken))
	}
	for _, x := range q.State.GetHolding() {
		fmt.Fprintln(h, x.DecisionId, x.OutcomeUnknown)
	}
	for _, x := range q.State.GetInstances() {
		fmt.Fprintf(h, "%s %s %d %d %s %s %t %s\n", x.Operation, x.Pod, x.Stage, x.State, x.DecisionId, x.Key, x.CapExempt, q.State.GetZones()[x.Pod])
		if called := countCalledNeeds(x); called > 0 {
			fmt.Fprintln(h, called)
		}
	}
	for _, x := range q.State.GetPreparing() {
		fmt.Fprintln(h, x.Pod)
	}
	line := make([]byte, 0, 128)
	for _, p := range q.State.GetPods() {
		line = append(append(line[:0], p.Name...), ' ')
		line = strconv.AppendBool(append(line, p.Uid...), p.Ready)
		h.Write(line)
	}
	return h.Sum64()
}
