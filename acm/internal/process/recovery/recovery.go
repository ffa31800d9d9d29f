// Package recovery keeps a panic in one part from ending the process, on which all other applications rely. A restart would not help:
// the cause would still be there.
package recovery

import (
	"fmt"
	"runtime/debug"
	"sync"
	"sync/atomic"
)

// Panic is a recovered panic. Stack is that of the goroutine in which it happened.
type Panic struct {
	Value any
	Stack string
}

func (p *Panic) Error() string { return fmt.Sprintf("panic: %v", p.Value) }

// Catch recovers a panic, and passes it to the function. It must be deferred directly.
func Catch(then func(*Panic)) {
	if v := recover(); v != nil {
		then(asPanic(v))
	}
}

// asPanic wraps a recovered value with the current stack. A *Panic that Group.Wait passed on keeps its own.
func asPanic(v any) *Panic {
	if p, passedOn := v.(*Panic); passedOn {
		return p
	}
	return &Panic{Value: v, Stack: string(debug.Stack())}
}

// Group is a sync.WaitGroup whose functions may panic. Wait raises the first panic again, where the caller's Catch can recover it. A
// caller cannot recover a panic of another goroutine.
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
