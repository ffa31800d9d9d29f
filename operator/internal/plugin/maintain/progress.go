package maintain

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/utils/clock"
)

// repeatAfter is when a wait is told again, with the time that is left then.
const repeatAfter = 30 * time.Second

// progress prints a line for each change, so that it reads the same in a terminal and in a pipeline's log. Safe for concurrent use.
type progress struct {
	mu       sync.Mutex
	out      io.Writer
	clock    clock.PassiveClock
	began    time.Time
	all      int
	finished int
	told     map[string]told
}

type told struct {
	text string
	at   time.Time
}

func newProgress(out io.Writer, c clock.PassiveClock, nodes int) *progress {
	return &progress{out: out, clock: c, began: c.Now(), all: nodes, told: map[string]told{}}
}

func (p *progress) print(text string) {
	fmt.Fprintf(p.out, "%s  %s\n", p.clock.Now().Format(time.TimeOnly), strings.ReplaceAll(strings.TrimSpace(text), "\n", `\n`))
}

// tell says what is new about a node. left is until its deadline; 0 for none.
func (p *progress) tell(node, text string, left time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if last := p.told[node]; last.text == text && p.clock.Since(last.at) < repeatAfter {
		return
	}
	if p.told[node] = (told{text, p.clock.Now()}); left > 0 {
		text += fmt.Sprintf(" (%s left)", duration.HumanDuration(left))
	}
	p.print(node + " " + text)
}

// remind is tell for what changes every moment in an upgrade that goes well. It only breaks a long silence.
func (p *progress) remind(node, text string, left time.Duration) {
	p.mu.Lock()
	silent := p.clock.Since(p.told[node].at) >= repeatAfter
	p.mu.Unlock()
	if silent {
		p.tell(node, text, left)
	}
}

// quote prints a line of a node's command.
func (p *progress) quote(node, line string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.print(node + " | " + line)
}

// done tells of a node's end, and estimates the rest from the pace so far.
func (p *progress) done(node, text string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.finished++
	text = fmt.Sprintf("%s %s: %d of %d nodes are done", node, text, p.finished, p.all)
	if rest := p.all - p.finished; rest > 0 && p.clock.Since(p.began) > repeatAfter/2 { // a node that an earlier run has emptied says nothing of the pace
		text += ", about " + duration.HumanDuration(p.clock.Since(p.began)/time.Duration(p.finished)*time.Duration(rest)) + " to go"
	}
	p.print(text)
}
