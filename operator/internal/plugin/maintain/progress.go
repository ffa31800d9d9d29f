package maintain

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/utils/clock"

	"assent.dev/assent/operator/internal/plan/upgrade"
)

// repeatAfter is when a wait is reported again, with the time that is left then.
const repeatAfter = 30 * time.Second

// Kinds of event that do not come from the planner.
const (
	eventStarted upgrade.EventKind = "started"
	eventResumed upgrade.EventKind = "resumed"
	eventOutput  upgrade.EventKind = "output"
	eventEnded   upgrade.EventKind = "ended"
)

// progress prints a line for each change, so that it reads the same in a terminal and in a pipeline's log. Safe for concurrent use.
type progress struct {
	mu    sync.Mutex
	out   io.Writer
	json  bool
	clock clock.PassiveClock
	began time.Time
	// done of total nodes are upgraded, doneBefore of them by earlier runs.
	total, done, doneBefore int
	// last is the last line of each node.
	last map[string]line
}

// line is one line of the output as JSON.
type line struct {
	Time        time.Time         `json:"time"`
	Event       upgrade.EventKind `json:"event"`
	Node        string            `json:"node,omitempty"`
	Message     string            `json:"message"`
	SecondsLeft int64             `json:"secondsLeft,omitempty"`
	Done        int               `json:"done"`
	Total       int               `json:"total"`
}

func newProgress(u *Upgrade) *progress {
	return &progress{out: u.Out, json: u.JSON, clock: u.Clock, began: u.Clock.Now(), last: map[string]line{}}
}

// reportEvent prints an event, unless it repeats what was just printed.
func (p *progress) reportEvent(e upgrade.Event) {
	p.mu.Lock()
	defer p.mu.Unlock()
	last := p.last[e.Node]
	repeats := e.Routine || last.Message == e.Text
	if e.Kind != eventOutput && repeats && p.clock.Since(last.Time) < repeatAfter {
		return
	}
	if e.Kind == upgrade.EventDone {
		p.done++
	}
	l := line{Time: p.clock.Now(), Event: e.Kind, Node: e.Node, Message: e.Text, SecondsLeft: int64(e.Left.Seconds()), Done: p.done, Total: p.total}
	if e.Kind != eventOutput {
		p.last[e.Node] = l
	}
	if p.json {
		text, _ := json.Marshal(l) //nolint:errcheck // strings, numbers and the present time always encode
		fmt.Fprintf(p.out, "%s\n", text)
		return
	}
	text := strings.TrimSpace(e.Node + " " + p.textOf(e))
	fmt.Fprintf(p.out, "%s  %s\n", l.Time.Format(time.TimeOnly), strings.ReplaceAll(text, "\n", `\n`))
}

func (p *progress) textOf(e upgrade.Event) string {
	switch {
	case e.Kind == eventOutput:
		return "| " + e.Text
	case e.Kind == upgrade.EventDone:
		return fmt.Sprintf("%s: %d of %d nodes are done%s", e.Text, p.done, p.total, p.describeTimeLeft())
	case e.Left > 0:
		return fmt.Sprintf("%s (%s left)", e.Text, duration.HumanDuration(e.Left))
	}
	return e.Text
}

// describeTimeLeft estimates the remaining time from the pace so far, or returns "". Nodes of earlier runs do not count.
func (p *progress) describeTimeLeft() string {
	elapsed := p.clock.Since(p.began)
	if p.done >= p.total || elapsed <= repeatAfter/2 {
		return ""
	}
	perNode := elapsed / time.Duration(p.done-p.doneBefore)
	return ", about " + duration.HumanDuration(perNode*time.Duration(p.total-p.done)) + " to go"
}

// reportStart prints whether the run begins an upgrade, or resumes one. It is called before any job starts.
func (p *progress) reportStart(state upgrade.State, resumed, hadState bool) {
	p.began = p.clock.Now()
	p.total = len(state.Members)
	p.done = state.CountDone()
	p.doneBefore = p.done
	e := upgrade.Event{Kind: eventStarted, Text: fmt.Sprintf("Starting a new upgrade. Nodes: %d.", p.total)}
	if resumed {
		e = upgrade.Event{Kind: eventResumed, Text: fmt.Sprintf("Resuming an unfinished upgrade. Nodes left: %d.", p.total-p.done)}
	} else if hadState {
		e.Text += " It replaces an unfinished upgrade that had another --exec, or was idle for days."
	}
	p.reportEvent(e)
}

func (p *progress) reportPlan(plan upgrade.Plan) {
	for _, e := range plan.Events {
		p.reportEvent(e)
	}
}

func (p *progress) reportResult(result upgrade.Result) {
	for _, node := range slices.Sorted(maps.Keys(result.LeftOut)) {
		p.reportEvent(upgrade.Event{Kind: upgrade.EventLeftOut, Node: node, Text: "is not upgraded: " + result.LeftOut[node]})
	}
	text := "Run the same command again to resume. --cancel gives the nodes back."
	if result.Finished {
		text = "The upgrade has ended."
	}
	if len(result.Short) > 0 {
		text += " Still to check: " + strings.Join(result.Short, "; ")
	}
	p.reportEvent(upgrade.Event{Kind: eventEnded, Text: text})
}
