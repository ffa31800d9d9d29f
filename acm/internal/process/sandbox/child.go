package sandbox

import (
	"encoding/json"
	"fmt"
	"os"
	"runtime/debug"
	"slices"
	"sync/atomic"
	"time"
)

const (
	// jobCPU is what a job may use until it calls Allow.
	jobCPU     = time.Second
	maxStack   = 64 << 20
	watchEvery = 50 * time.Millisecond
)

// Handler does a job in a sandbox.
type Handler func(c *Call, request json.RawMessage) (any, error)

// Call is a running job.
type Call struct {
	in  chan message
	out *json.Encoder
	// allowed is what the job may use, and until at which CPU time of the process that is spent.
	allowed, until atomic.Int64
	// factor is above 1 under the race detector, which needs that much more of everything.
	factor time.Duration
}

// Allow gives the job so much CPU time from now on. Waiting on a busy node does not count.
func (c *Call) Allow(cpu time.Duration) {
	c.allowed.Store(int64(cpu))
	c.until.Store(int64(cpuTime() + c.factor*cpu))
}

// Ask asks the job's Answer.
func (c *Call) Ask(question any) (json.RawMessage, error) {
	m := messageOf(question, nil)
	m.Asks = true
	c.say(m)
	answer := <-c.in
	return answer.Body, answer.err()
}

func (c *Call) say(m message) {
	if err := c.out.Encode(m); err != nil {
		end("%v", err)
	}
}

func end(format string, args ...any) {
	fmt.Fprintf(os.Stderr, format+"\n", args...)
	os.Exit(1) //nolint:forbidigo // a job cannot be stopped in any other way
}

// Serve returns at once, unless this process is a sandbox. Then it does jobs until the ACM ends it, or has ended.
func Serve(handlers map[string]Handler) {
	if os.Getenv(variable) == "" {
		return
	}
	c := &Call{in: make(chan message), out: json.NewEncoder(os.Stdout), factor: 1}
	if info, ok := debug.ReadBuildInfo(); ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		c.factor = 8
	}
	debug.SetMaxStack(maxStack)
	debug.SetGCPercent(300)
	debug.SetMemoryLimit(Memory * 2 / 3)
	if err := limit(Memory*uint64(c.factor), os.Getenv(variable) == "true"); err != nil {
		end("the sandbox cannot limit itself: %v", err)
	}
	go c.listen()
	for job := range c.in {
		began, done := cpuTime(), make(chan struct{})
		c.Allow(jobCPU)
		go c.watch(done)
		reply := messageOf(handlers[job.Handler](c, job.Body))
		close(done)
		reply.CPU = (cpuTime() - began) / c.factor
		c.say(reply)
	}
}

func (c *Call) listen() {
	for in := json.NewDecoder(input()); ; {
		var m message
		if err := in.Decode(&m); err != nil {
			end("the ACM has gone: %v", err)
		}
		c.in <- m
	}
}

func (c *Call) watch(done <-chan struct{}) {
	tick := system.NewTicker(watchEvery)
	defer tick.Stop()
	for {
		select {
		case <-done:
			return
		case <-tick.C():
			if int64(cpuTime()) > c.until.Load() {
				end("it takes more than %s of CPU time", time.Duration(c.allowed.Load()))
			}
		}
	}
}
