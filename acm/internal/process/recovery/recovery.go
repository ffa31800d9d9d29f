// Package recovery keeps a fault in one part from ending the process, and with it what all other applications rely on: the cause
// would still be there when the next process starts.
package recovery

import (
	"fmt"
	"runtime/debug"
	"sync"
	"sync/atomic"
)

// Panic is one that was caught. Stack is that of the goroutine in which it happened.
type Panic struct {
	Value any
	Stack string
}

func (p *Panic) Error() string { return fmt.Sprintf("panic: %v", p.Value) }

// Catch is to be deferred. It calls the function only if there is a panic, which then ends there.
func Catch(then func(*Panic)) {
	if v := recover(); v != nil {
		then(of(v))
	}
}

func of(v any) *Panic {
	if p, passedOn := v.(*Panic); passedOn {
		return p
	}
	return &Panic{Value: v, Stack: string(debug.Stack())}
}

// Group is a sync.WaitGroup whose functions may panic: the first panic goes on in Wait, where the caller's Catch has it. Nobody can
// catch it in a goroutine of its own.
type Group struct {
	running sync.WaitGroup
	first   atomic.Pointer[Panic]
}

// Go runs the function in a goroutine.
func (g *Group) Go(f func()) {
	g.running.Go(func() {
		defer Catch(func(p *Panic) { g.first.CompareAndSwap(nil, p) })
		f()
	})
}

// Wait returns, or panics, when all functions have ended.
func (g *Group) Wait() {
	g.running.Wait()
	if p := g.first.Load(); p != nil {
		panic(p)
	}
}
