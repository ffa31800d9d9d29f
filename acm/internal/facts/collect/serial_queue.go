package collect

import "sync"

// serialQueue runs functions in order, in a goroutine of its own, so adding one never blocks.
// One watch delivers the pods of all applications, and must not wait for an application whose store is busy with a huge reply or request.
type serialQueue struct {
	mu      sync.Mutex
	waiting []func()
	working bool
	workers sync.WaitGroup
}

// enqueueCall queues a function, and starts the worker unless it runs.
func (in *serialQueue) enqueueCall(do func()) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.waiting = append(in.waiting, do)
	if !in.working {
		in.working = true
		in.workers.Go(in.runUntilEmpty)
	}
}

// runUntilEmpty calls the queued functions, and returns when none are left.
func (in *serialQueue) runUntilEmpty() {
	for {
		in.mu.Lock()
		batch := in.waiting
		in.waiting = nil
		in.working = len(batch) > 0
		in.mu.Unlock()
		if len(batch) == 0 {
			return
		}
		for _, do := range batch {
			do()
		}
	}
}

// flush returns once all functions that were queued before have run.
func (in *serialQueue) flush() {
	done := make(chan struct{})
	in.enqueueCall(func() { close(done) })
	<-done
}
