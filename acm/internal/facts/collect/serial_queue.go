package collect

import "sync"

// inbox runs functions in order, and keeps nobody waiting who adds one. One watch delivers the pods of all applications.
// It must not wait for an application whose store is busy with a huge reply or request.
type inbox struct {
	mu      sync.Mutex
	waiting []func()
	working bool
	workers sync.WaitGroup
}

func (in *inbox) add(do func()) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.waiting = append(in.waiting, do); !in.working {
		in.working = true
		in.workers.Go(in.work)
	}
}

func (in *inbox) work() {
	for {
		in.mu.Lock()
		batch := in.waiting
		in.waiting, in.working = nil, len(batch) > 0
		in.mu.Unlock()
		if len(batch) == 0 {
			return
		}
		for _, do := range batch {
			do()
		}
	}
}

// flush returns when all that was added before has run.
func (in *inbox) flush() {
	done := make(chan struct{})
	in.add(func() { close(done) })
	<-done
}
