package maintain

import (
	"bytes"
	"context"
	"io"
	"strings"
	"sync"
)

// longestLine is in bytes. A longer one is cut into several.
const longestLine = 4096

// job is a program that runs for one node.
type job struct {
	// command: it is the user's, and not the drain.
	command bool
	cancel  context.CancelFunc
	// err may be read once done is closed.
	done chan struct{}
	err  error

	mu      sync.Mutex
	partial []byte
	last    string
	say     func(line string)
}

// start runs a program beside the loop. say gets its lines; nil for the drain, of which only the last line is of interest.
func (r *run) start(ctx context.Context, name string, program func(context.Context, string, io.Writer) error, say func(string)) {
	ctx, cancel := context.WithCancel(ctx)
	j := &job{command: say != nil, cancel: cancel, done: make(chan struct{}), say: say}
	r.jobs[name] = j
	go func() {
		j.err = program(ctx, name, j)
		j.take([]byte("\n"))
		close(j.done)
		r.wake()
	}()
}

func (r *run) wake() {
	select {
	case r.ended <- struct{}{}:
	default:
	}
}

// stop ends a node's job, if it has one, and forgets it.
func (r *run) stop(name string) {
	if j := r.jobs[name]; j != nil {
		j.cancel()
		<-j.done
		delete(r.jobs, name)
	}
}

func (j *job) over() bool {
	select {
	case <-j.done:
		return true
	default:
		return false
	}
}

// Write takes the program's output.
func (j *job) Write(p []byte) (int, error) {
	j.take(p)
	return len(p), nil
}

func (j *job) take(p []byte) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for j.partial = append(j.partial, p...); ; {
		end := bytes.IndexByte(j.partial, '\n') + 1
		if end == 0 && len(j.partial) < longestLine {
			return
		}
		if end == 0 || end > longestLine {
			end = longestLine
		}
		line := strings.TrimSpace(string(j.partial[:end]))
		if j.partial = j.partial[end:]; line == "" {
			continue
		}
		// kubectl drain repeats "evicting pod" after each error.
		if !strings.HasPrefix(line, "evicting pod ") || j.last == "" {
			j.last = line
		}
		if j.say != nil {
			j.say(line)
		}
	}
}

func (j *job) lastLine() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.last
}
