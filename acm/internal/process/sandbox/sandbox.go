// Package sandbox runs the programs that teams write, Rego and jq, in child processes of the ACM. One line of either can allocate a
// terabyte or overflow the stack, and Go cannot recover from that. It limits memory and CPU; neither language can do any I/O.
//
// A process does one job at a time, so it is known whose job ended it. That namespace then has to use the process of the suspects.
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
	// A namespace that uses more than cpuShare of a CPU, after cpuBurst at once, is a suspect too.
	cpuShare = 0.25
	cpuBurst = 10 * time.Second
	// suspectFor is for how long. After its job has ended a process, its jobs are refused for refusedFor.
	suspectFor, refusedFor = quota.Retention, 3 * time.Second
	// longestRefusal is for a program that ends one process after another: its refusal doubles each time. A new process and its
	// compilation cost CPU, and the namespace's other programs wait meanwhile.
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
	// Handler is its name. Each has a process of its own, so that quick jobs do not wait for a compiler.
	Handler string
	// Program names what the job runs, so that an edit is not refused for what its predecessor did. It may be empty.
	Program string
	Request any
	// Answer answers what the handler asks meanwhile. It may be called after a Run whose context has ended.
	Answer func(question json.RawMessage) (any, error)
}

// lane is a process with its queue. Go serves those who wait for a channel in turn.
type lane struct {
	token chan struct{}
	low   bool
	// process and idle belong to whoever has the token.
	process *process
	idle    clock.Timer
}

// team is one namespace's record.
type team struct {
	// queued lets one job for each handler wait in a lane.
	queued  map[string]chan struct{}
	cpu     *rate.Limiter
	suspect time.Time
	why     error
	// culprit is the last program that ended a process, at stopped. It is refused for refusal.
	culprit string
	stopped time.Time
	refusal time.Duration
}

var pool = struct {
	sync.Mutex
	lanes    map[string]*lane
	suspects *lane
	teams    quota.Table[team]
	alone    chan struct{}
}{lanes: map[string]*lane{}, suspects: &lane{token: make(chan struct{}, 1), low: true}, alone: make(chan struct{}, maxAlone)}

// Alone does a long job in a process of its own, which ends with ctx. It also says how much CPU time that took.
func Alone(ctx context.Context, job Job) (reply json.RawMessage, cpu time.Duration, err error) {
	if !await.Token(ctx, pool.alone) {
		return nil, 0, ctx.Err()
	}
	defer func() { <-pool.alone }()
	return Unqueued(ctx, job, false)
}

// Unqueued is Alone for a caller that limits its processes by itself, and so never waits for a team.
func Unqueued(ctx context.Context, job Job, lowPriority bool) (reply json.RawMessage, cpu time.Duration, err error) {
	p, err := start(lowPriority)
	if err != nil {
		return nil, 0, err
	}
	defer context.AfterFunc(ctx, p.kill)()
	reply, _, err = p.do(job)
	if cpu = p.stop(); ctx.Err() != nil {
		return nil, cpu, ctx.Err()
	}
	return reply, cpu, err
}

// Run does a short job of a namespace. If ctx ends first the job goes on, since its process is that of others too.
func Run(ctx context.Context, namespace string, job Job) (json.RawMessage, error) {
	t, queued := teamOf(namespace, job.Handler)
	if !await.Token(ctx, queued) {
		return nil, ctx.Err()
	}
	l, err := t.lane(job)
	if err != nil || !await.Token(ctx, l.token) {
		<-queued
		return nil, cmp.Or(err, ctx.Err())
	}
	var reply json.RawMessage
	done := make(chan error, 1)
	go func() {
		defer func() { <-l.token; <-queued }()
		got, cpu, err := l.do(job)
		t.charge(job.Program, cpu, err)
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

// teamOf returns a record whose other fields belong to the pool's lock.
func teamOf(namespace, handler string) (t *team, queued chan struct{}) {
	pool.teams.Update(namespace, system.Now(), func(own *team) {
		if own.queued == nil {
			own.queued, own.cpu = map[string]chan struct{}{}, rate.NewLimiter(cpuShare*1e6, int(cpuBurst.Microseconds()))
		}
		if own.queued[handler] == nil {
			own.queued[handler] = make(chan struct{}, 1)
		}
		t, queued = own, own.queued[handler]
	})
	return t, queued
}

func (t *team) lane(job Job) (*lane, error) {
	pool.Lock()
	defer pool.Unlock()
	switch now := system.Now(); {
	case now.Sub(t.stopped) < refusedFor, job.Program != "" && job.Program == t.culprit && now.Sub(t.stopped) < t.refusal:
		return nil, t.why
	case now.Before(t.suspect):
		return pool.suspects, nil
	case pool.lanes[job.Handler] == nil:
		pool.lanes[job.Handler] = &lane{token: make(chan struct{}, 1)}
	}
	return pool.lanes[job.Handler], nil
}

func (t *team) charge(program string, cpu time.Duration, err error) {
	pool.Lock()
	defer pool.Unlock()
	now, stopped := system.Now(), errors.Is(err, ErrStopped)
	if stopped {
		if program != t.culprit {
			t.refusal = 0
		}
		t.culprit, t.stopped, t.why, t.refusal = program, now, err, min(max(refusedFor, 2*t.refusal), longestRefusal)
	}
	if stopped || !t.cpu.AllowN(now, int(cpu.Microseconds())) {
		t.suspect = now.Add(suspectFor)
	}
}

func (l *lane) do(job Job) (reply json.RawMessage, cpu time.Duration, err error) {
	if l.process == nil {
		if l.process, err = start(l.low); err != nil {
			return nil, 0, err
		}
	}
	if reply, cpu, err = l.process.do(job); errors.Is(err, ErrStopped) {
		l.process = nil
	}
	if l.idle == nil {
		l.idle = system.AfterFunc(idleFor, l.retire)
	}
	l.idle.Reset(idleFor)
	return reply, cpu, err
}

func (l *lane) retire() {
	l.token <- struct{}{}
	defer func() { <-l.token }()
	if l.process != nil {
		l.process.stop()
		l.process = nil
	}
}
