package sandbox

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	// Memory is how much a process may take beyond the binary itself.
	Memory = 384 << 20
	// maxMessage bounds what a process says at once.
	maxMessage = 16 << 20
	// longestJob is for a process that gets no CPU at all.
	longestJob = 5 * time.Minute
	// variable tells the binary that it is a sandbox, and whether of low priority.
	variable = "ASSENT_SANDBOX"
)

// ErrStopped says that a job has ended its process.
var ErrStopped = errors.New("a rule or a mapping of this namespace was stopped")

// message is one line between the ACM and a process. Both are the same binary.
type message struct {
	// Handler begins a job. Asks is a question within it, and anything else an answer.
	Handler string          `json:",omitempty"`
	Asks    bool            `json:",omitempty"`
	Body    json.RawMessage `json:",omitempty"`
	Error   string          `json:",omitempty"`
	CPU     time.Duration   `json:",omitempty"`
}

func messageOf(body any, err error) (m message) {
	if err == nil {
		m.Body, err = json.Marshal(body)
	}
	if err != nil {
		m.Error = err.Error()
	}
	return m
}

func (m message) err() error {
	if m.Error == "" {
		return nil
	}
	return errors.New(m.Error)
}

type process struct {
	cmd       *exec.Cmd
	in        *json.Encoder
	out       *bufio.Scanner
	lastWords beginning
	// stop ends it, and gives its CPU time.
	stop func() time.Duration
}

// beginning keeps the first bytes that it gets.
type beginning []byte

// Write drops the rest.
func (b *beginning) Write(p []byte) (int, error) {
	*b = append(*b, p[:min(len(p), 300-len(*b))]...)
	return len(p), nil
}

func start(low bool) (*process, error) {
	p := &process{cmd: exec.Command(self())}
	// Few threads, and with cgo one arena of malloc, since the limit is on address space.
	p.cmd.Env = []string{variable + "=" + strconv.FormatBool(low), "GOMAXPROCS=1", "MALLOC_ARENA_MAX=1", "GOTRACEBACK=none", "TZ=" + os.Getenv("TZ")}
	p.cmd.Stderr = &p.lastWords
	in, err1 := p.cmd.StdinPipe()
	out, err2 := p.cmd.StdoutPipe()
	if err := errors.Join(err1, err2, p.cmd.Start()); err != nil {
		return nil, fmt.Errorf("starting a sandbox: %w", err)
	}
	p.in, p.out = json.NewEncoder(in), bufio.NewScanner(out)
	p.out.Buffer(nil, maxMessage)
	p.stop = sync.OnceValue(func() time.Duration {
		p.kill()
		if p.cmd.Wait() != nil && p.cmd.ProcessState == nil {
			return 0
		}
		return p.cmd.ProcessState.UserTime() + p.cmd.ProcessState.SystemTime()
	})
	return p, nil
}

func (p *process) kill() { _ = p.cmd.Process.Kill() } //nolint:errcheck // it has ended already

// do does one job. After ErrStopped the process is gone.
func (p *process) do(job Job) (json.RawMessage, time.Duration, error) {
	next := messageOf(job.Request, nil)
	if next.Handler = job.Handler; next.Error != "" {
		return nil, 0, next.err()
	}
	defer system.AfterFunc(longestJob, p.kill).Stop()
	for p.in.Encode(next) == nil && p.out.Scan() {
		var said message
		if json.Unmarshal(p.out.Bytes(), &said) != nil {
			break
		}
		if !said.Asks {
			return said.Body, said.CPU, said.err()
		}
		next = messageOf(job.Answer(said.Body))
	}
	p.stop()
	return nil, 0, fmt.Errorf("%w: %s", ErrStopped, p.cause())
}

// cause is in the same words each time.
func (p *process) cause() string {
	words := string(p.lastWords)
	first, _, _ := strings.Cut(words, "\n")
	switch {
	case errors.Is(p.out.Err(), bufio.ErrTooLong):
		return fmt.Sprintf("its result is larger than %d MiB", maxMessage>>20)
	case strings.Contains(words, "stack exceeds"):
		return "it is nested too deeply"
	case strings.Contains(words, "memory") || strings.Contains(words, "allocat") || strings.Contains(words, "address space"):
		return fmt.Sprintf("it takes more than %d MiB of memory", Memory>>20)
	case first == "":
		return p.cmd.ProcessState.String()
	}
	return first
}
