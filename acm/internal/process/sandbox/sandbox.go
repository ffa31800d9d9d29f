// Package sandbox runs the code that teams write, Rego and jq, in child processes of the ACM. One line of either can allocate a
// terabyte or overflow the stack, and Go cannot recover from that. A sandbox limits memory and CPU; neither language can do any I/O.
//
// A process runs one job at a time, so it is known whose job ended it. That namespace becomes a suspect: for a while its jobs run in a
// separate process of low priority, which all suspects share.
package sandbox

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"sync"
	"time"

	"golang.org/x/time/rate"
	"k8s.io/utils/clock"

	"assent.dev/assent/acm/internal/process/await"
	"assent.dev/assent/proto/quota"
)

const (
	// A namespace also becomes a suspect if it exceeds a rate limit on CPU time: cpuShare of a CPU, with a burst of cpuBurst.
	cpuShare = 0.25
	cpuBurst = 10 * time.Second
	// suspectFor is how long a namespace stays a suspect.
	suspectFor = quota.Retention
	// refusedFor is how long all jobs of a namespace are refused after one of them has ended a process.
	refusedFor = 3 * time.Second
	// longestRefusal bounds the refusal of code that ends one process after another, which doubles each time. A new process and its
	// compilation cost CPU, and the namespace's other jobs wait meanwhile.
	longestRefusal = time.Minute
	// maxAlone is how many jobs have a process of their own at once.
	maxAlone = 2
	// idleFor is how long a process waits for its next job.
	idleFor = 10 * time.Minute
)

// system is the real clock. Processes take real time, even when the rest of the ACM has a fake clock.
var system = clock.RealClock{}

// Job is one call of a Handler.
type Job struct {
	// Handler is the handler's name. Each handler has a process of its own, so that quick jobs do not wait for a compiler.
	Handler string
	// CodeID identifies the code that the job runs, so that an edit is not refused for what its predecessor did. It may be empty.
	CodeID  string
	Request any
	// Answer replies to the handler's queries during the job. It may be called after a Run whose context has ended.
	Answer func(query json.RawMessage) (any, error)
}

// lane is a shared process. The goroutines that wait for token are its queue, since Go serves them in order.
type lane struct {
	token chan struct{}
	// low is true if the process runs at low priority.
	low bool
	// process and idle are guarded by token.
	process *process
	idle    clock.Timer
}

// team is one namespace's record.
type team struct {
	// queued lets one job for each handler wait in a lane.
	queued map[string]chan struct{}
	// cpu has one token for each microsecond of CPU time.
	cpu *rate.Limiter
	// suspectUntil is when the namespace may use the ordinary lanes again.
	suspectUntil time.Time
	// culprit is the CodeID of the last job that ended a process. stopped is when that happened, and why is the job's error.
	culprit string
	stopped time.Time
	why     error
	// refusal is for how long after stopped the culprit's jobs are refused.
	refusal time.Duration
}

var pool = struct {
	sync.Mutex
	lanes    map[string]*lane
	suspects *lane
	teams    quota.Table[team]
	alone    chan struct{}
}{lanes: map[string]*lane{}, suspects: &lane{token: make(chan struct{}, 1), low: true}, alone: make(chan struct{}, maxAlone)}

// Alone runs a long job in a process of its own, which ends with ctx. It also returns how much CPU time that took.
func Alone(ctx context.Context, job Job) (reply json.RawMessage, cpu time.Duration, err error) {
	if !await.Token(ctx, pool.alone) {
		return nil, 0, ctx.Err()
	}
	defer func() { <-pool.alone }()
	return Unqueued(ctx, job, false)
}

// Unqueued is Alone without the wait for a free place, for a caller that limits its processes by itself.
func Unqueued(ctx context.Context, job Job, lowPriority bool) (reply json.RawMessage, cpu time.Duration, err error) {
	p, err := startProcess(lowPriority)
	if err != nil {
		return nil, 0, err
	}
	defer context.AfterFunc(ctx, p.kill)()
	reply, _, err = p.runJob(job)
	cpu = p.stop()
	if ctx.Err() != nil {
		return nil, cpu, ctx.Err()
	}
	return reply, cpu, err
}

// Run runs a short job of a namespace in a shared process. If ctx ends first, Run returns and the job goes on, since other namespaces use
// that process too.
func Run(ctx context.Context, namespace string, job Job) (json.RawMessage, error) {
	t, queued := teamOf(namespace, job.Handler)
	if !await.Token(ctx, queued) {
		return nil, ctx.Err()
	}
	l, err := t.chooseLane(job)
	if err != nil || !await.Token(ctx, l.token) {
		<-queued
		return nil, cmp.Or(err, ctx.Err())
	}
	var reply json.RawMessage
	done := make(chan error, 1)
	go func() {
		defer func() {
			<-l.token
			<-queued
		}()
		got, cpu, err := l.runJob(job)
		t.recordJob(job.CodeID, cpu, err)
		reply = got
		done <- err
	}()
	select {
	case err := <-done:
		return reply, err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// teamOf returns a namespace's record, and its token for the handler. The pool's lock guards the record's other fields.
func teamOf(namespace, handler string) (t *team, queued chan struct{}) {
	pool.teams.Update(namespace, system.Now(), func(own *team) {
		if own.queued == nil {
			own.queued = map[string]chan struct{}{}
			own.cpu = rate.NewLimiter(cpuShare*1e6, int(cpuBurst.Microseconds()))
		}
		if own.queued[handler] == nil {
			own.queued[handler] = make(chan struct{}, 1)
		}
		t = own
		queued = own.queued[handler]
	})
	return t, queued
}

// chooseLane returns the lane for a job, or the error of the last stopped job while the namespace or that code is refused.
func (t *team) chooseLane(job Job) (*lane, error) {
	pool.Lock()
	defer pool.Unlock()
	now := system.Now()
	sinceStop := now.Sub(t.stopped)
	isCulprit := job.CodeID != "" && job.CodeID == t.culprit
	switch {
	case sinceStop < refusedFor, isCulprit && sinceStop < t.refusal:
		return nil, t.why
	case now.Before(t.suspectUntil):
		return pool.suspects, nil
	case pool.lanes[job.Handler] == nil:
		pool.lanes[job.Handler] = &lane{token: make(chan struct{}, 1)}
	}
	return pool.lanes[job.Handler], nil
}

// recordJob counts a job's CPU time. It makes the namespace a suspect if the job ended its process, or if the namespace exceeds its
// share.
func (t *team) recordJob(codeID string, cpu time.Duration, err error) {
	pool.Lock()
	defer pool.Unlock()
	now := system.Now()
	stopped := errors.Is(err, ErrStopped)
	if stopped {
		if codeID != t.culprit {
			t.refusal = 0
		}
		t.culprit = codeID
		t.stopped = now
		t.why = err
		t.refusal = min(max(refusedFor, 2*t.refusal), longestRefusal)
	}
	if stopped || !t.cpu.AllowN(now, int(cpu.Microseconds())) {
		t.suspectUntil = now.Add(suspectFor)
	}
}

// runJob runs a job in the lane's process, and starts one if there is none. The caller holds the token.
func (l *lane) runJob(job Job) (reply json.RawMessage, cpu time.Duration, err error) {
	if l.process == nil {
		l.process, err = startProcess(l.low)
		if err != nil {
			return nil, 0, err
		}
	}
	reply, cpu, err = l.process.runJob(job)
	if errors.Is(err, ErrStopped) {
		l.process = nil
	}
	if l.idle == nil {
		l.idle = system.AfterFunc(idleFor, l.stopIdleProcess)
	}
	l.idle.Reset(idleFor)
	return reply, cpu, err
}

// stopIdleProcess stops the lane's process once no job runs.
func (l *lane) stopIdleProcess() {
	l.token <- struct{}{}
	defer func() { <-l.token }()
	if l.process != nil {
		l.process.stop()
		l.process = nil
	}
}
