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

// Handler runs a job in a sandbox.
type Handler func(c *Call, request json.RawMessage) (any, error)

// Call is a running job.
type Call struct {
	in  chan message
	out *json.Encoder
	// allowed is the CPU time that the job may use. until is the process's CPU time at which that is used up.
	allowed, until atomic.Int64
	// factor multiplies the limits. It is above 1 under the race detector, which needs that much more CPU and memory.
	factor time.Duration
}

// Allow lets the job use so much CPU time from now on. Waiting on a busy node does not count.
func (c *Call) Allow(cpu time.Duration) {
	c.allowed.Store(int64(cpu))
	c.until.Store(int64(cpuTime() + c.factor*cpu))
}

// Ask sends a query to the job's Answer in the ACM, and waits for the reply.
func (c *Call) Ask(query any) (json.RawMessage, error) {
	m := messageOf(query, nil)
	m.Asks = true
	c.sendToParent(m)
	answer := <-c.in
	return answer.Body, answer.asError()
}

// sendToParent writes one message to the ACM, or exits if it cannot.
func (c *Call) sendToParent(m message) {
	if err := c.out.Encode(m); err != nil {
		exitWithError("%v", err)
	}
}

// exitWithError prints why the sandbox stops, and exits. The ACM reports that line as the cause.
func exitWithError(format string, args ...any) {
	fmt.Fprintf(os.Stderr, format+"\n", args...)
	os.Exit(1) //nolint:forbidigo // a job cannot be stopped in any other way
}

// Serve returns at once, unless this process is a sandbox. Then it runs jobs until the ACM kills it or exits.
func Serve(handlers map[string]Handler) {
	if os.Getenv(sandboxEnv) == "" {
		return
	}
	c := &Call{in: make(chan message), out: json.NewEncoder(os.Stdout), factor: 1}
	if info, ok := debug.ReadBuildInfo(); ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		c.factor = 8
	}
	debug.SetMaxStack(maxStack)
	debug.SetGCPercent(300)
	debug.SetMemoryLimit(Memory * 2 / 3)
	lowPriority := os.Getenv(sandboxEnv) == "true"
	if err := limitProcess(Memory*uint64(c.factor), lowPriority); err != nil {
		exitWithError("the sandbox cannot limit itself: %v", err)
	}
	go c.readFromParent()
	for job := range c.in {
		began := cpuTime()
		done := make(chan struct{})
		c.Allow(jobCPU)
		go c.enforceCPULimit(done)
		reply := messageOf(handlers[job.Handler](c, job.Body))
		close(done)
		reply.CPU = (cpuTime() - began) / c.factor
		c.sendToParent(reply)
	}
}

// readFromParent passes the ACM's messages to c.in. It exits the process when the ACM is gone.
func (c *Call) readFromParent() {
	in := json.NewDecoder(openStdin())
	for {
		var m message
		if err := in.Decode(&m); err != nil {
			exitWithError("the ACM has gone: %v", err)
		}
		c.in <- m
	}
}

// enforceCPULimit exits the process if the job exceeds its CPU time before done is closed.
func (c *Call) enforceCPULimit(done <-chan struct{}) {
	tick := system.NewTicker(watchEvery)
	defer tick.Stop()
	for {
		select {
		case <-done:
			return
		case <-tick.C():
			if int64(cpuTime()) > c.until.Load() {
				exitWithError("it takes more than %s of CPU time", time.Duration(c.allowed.Load()))
			}
		}
	}
}
