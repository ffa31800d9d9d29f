package screen

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/acm/inspect"
	"assent.dev/assent/operator/internal/diagnose/cause"
	"assent.dev/assent/operator/internal/plugin/report"
)

// How much is printed without -o wide, so that an answer fits a screen of 24 lines.
const (
	maxFacts    = 4
	maxOthers   = 2
	longestFact = 80
	longestLine = 240
)

const labelWidth = 13

// Why is a paragraph for the gravest cause, and a line for each other one. With Wide, each has a paragraph with all its reasons.
func Why(w *report.Why, style Style) string {
	p := &page{Style: style}
	p.suspension(w.Suspended)
	if w.Note != "" {
		p.prose(span{w.Subject + " ", bold}, "", span{text: w.Note})
	}
	more := w.More
	for i := range w.Causes {
		switch c := &w.Causes[i]; {
		case i == 0 || p.Wide:
			p.paragraph()
			p.cause(p.fitting(c))
		case i <= maxOthers:
			p.labeled(first(i-1, "Also"), shortened(c.Subject+in(c)+": "+causeLine(c.Root, c.Subject), longestLine/2))
		default:
			more += 1 + len(c.Alike)
		}
	}
	if more > 0 {
		p.labeled("", count(more, "more pod")+" with other causes; see -o wide, or kubectl assent status")
	}
	p.lacks(w.Lacks)
	return p.String()
}

// A terminal's usual size.
const screenRows, screenColumns = 24, 100

// fitting returns the cause without its details, its facts and its further repairs, as far as it would not fit a screen otherwise.
func (p *page) fitting(c *report.Cause) *report.Cause {
	if p.Wide || p.rowsOf(c) <= screenRows {
		return c
	}
	shorter := *c
	shorter.Details = nil
	if p.rowsOf(&shorter) > screenRows && c.Rule != nil {
		rule := *c.Rule
		rule.Facts = nil
		shorter.Rule = &rule
	}
	if p.rowsOf(&shorter) > screenRows {
		shorter.WaysOut = withOneRepair(c.WaysOut)
	}
	return &shorter
}

// withOneRepair keeps the first way, and those that go ahead or call the change off.
func withOneRepair(ways []cause.Way) (kept []cause.Way) {
	for i, w := range ways {
		if i == 0 || w.GoesAhead() || w.CallsOff {
			kept = append(kept, w)
		}
	}
	return kept
}

func (p *page) rowsOf(c *report.Cause) (rows int) {
	trial := &page{Style: p.Style}
	trial.Color = false
	trial.cause(c)
	for line := range strings.Lines(trial.String()) {
		rows += 1 + max(0, len(line)-2)/screenColumns
	}
	return rows
}

// causeLine leaves the subject out where it is the one that is spoken of.
func causeLine(c *v1alpha1.RootCause, spokenOf string) string {
	line := strings.Trim(c.Code+": "+c.Message, ": ")
	if c.Subject != spokenOf {
		line = c.Subject + ": " + line
	}
	return line
}

func in(c *report.Cause) string {
	if c.Namespace == "" {
		return ""
	}
	return " in " + c.Namespace
}

// short cuts what comes from outside and has no bound.
func (p *page) short(sentence string) string {
	if p.Wide {
		return sentence
	}
	return shortened(sentence, longestLine)
}

func label(name string) span { return span{fmt.Sprintf("  %-*s", labelWidth-2, name), faint} }

func (p *page) labeled(name, sentence string) {
	if sentence != "" {
		p.prose(label(name), label("").text, span{text: sentence})
	}
}

func (p *page) cause(c *report.Cause) {
	p.line(span{c.Subject, bold}, text("%s: ", in(c)), state(c.State), span{text: p.since(c.Since)})
	p.prose(label("Cause"), label("").text, span{causeLine(c.Root, c.Subject), bold})
	if c.Rule != nil {
		p.rule(*c.Rule)
	}
	for i, warning := range c.Warnings {
		p.labeled(first(i, "Kubernetes"), p.short(warning))
	}
	for i, call := range c.Calls {
		p.labeled(first(i, "Action"), call)
	}
	p.heldUp(c)
	p.labeled("Ends when", c.EndsWhen)
	for i, way := range c.WaysOut {
		p.labeled(first(i, "Way out"), way.Does+":")
		p.line(label(""), text("  "), span{way.Command, cyan})
		if way.Risk != "" {
			p.prose(text("%s  ", label("").text), label("").text+"  ", span{"risk: " + way.Risk, red})
		}
	}
	p.labeled("Ask", c.Ask)
	for i, w := range c.Withheld {
		p.labeled(first(i+len(c.Ask), "Ask"), "someone who may "+w.Needs+": "+w.Does)
	}
	for i, way := range c.Details {
		p.line(label(first(i, "Details")), span{way.Command, cyan})
	}
}

// heldUp says what the cause holds up. Of other reasons than the cause it shows only the codes.
func (p *page) heldUp(c *report.Cause) {
	if c.Operation != "" {
		p.labeled("Operation", strings.TrimSuffix(fmt.Sprintf("%s: %s, stage %s", c.Operation, typeAndCause(c.Type, c.Cause, ""), c.Stage), ", stage "))
	}
	if len(c.Alike) > 0 {
		alike := strings.Join(c.Alike[:min(len(c.Alike), maxAlike)], ", ")
		if more := len(c.Alike) - maxAlike; more > 0 {
			alike += fmt.Sprintf(" and %d more", more)
		}
		p.labeled("Same cause", alike)
	}
	if c.Verdict != "" && (c.Rule != nil || p.Wide) {
		p.line(label("Decision"), state(c.Verdict), span{text: p.decided(c)})
	}
	var codes []string
	for _, r := range c.Reasons {
		switch {
		case r.Code == "", r.Code == c.Root.Code && (r.Message == c.Root.Message || !p.Wide):
		case p.Wide:
			p.labeled("Reason", strings.Trim(r.Code+": "+r.Message, ": "))
			p.rule(r)
		case !slices.Contains(codes, r.Code):
			codes = append(codes, r.Code)
		}
	}
	if len(codes) > 0 {
		p.labeled("More codes", strings.Join(codes, ", ")+" (-o wide)")
	}
	if p.Wide {
		for i, o := range c.InTheWay {
			p.labeled(first(i, "In the way"), o.Pod+": "+o.Message)
		}
	}
}

// first is the label of a list's first entry.
func first(i int, name string) string {
	if i > 0 {
		return ""
	}
	return name
}

func (p *page) decided(c *report.Cause) (more string) {
	if c.Policy != "" {
		more = " by policy " + c.Policy
	}
	if c.DecidedAt != nil {
		more += ", " + p.age(c.DecidedAt) + " ago"
	}
	if c.Decision != "" && p.Wide {
		more += ", id " + c.Decision
	}
	return more
}

func (p *page) rule(r inspect.Reason) {
	if r.Title != "" && r.Place != "" {
		r.Title += " (" + r.Place + ")"
	}
	p.labeled("Rule", cmp.Or(r.Title, r.Place))
	p.labeled("", p.short(r.Description))
	facts := r.Facts
	if !p.Wide {
		facts = facts[:min(len(facts), maxFacts)]
	}
	for i, f := range facts {
		value := "is absent"
		if f.Value != "" {
			value = "= " + f.Value
		}
		if !p.Wide {
			value = shortened(value, longestFact)
		}
		p.line(label(first(i, "Facts")), text("%s %s", f.Path, value), span{source(f), faint})
		if f.Absent != "" && (i == 0 || f.Absent != facts[i-1].Absent) {
			p.labeled("", "because: "+p.short(f.Absent))
		}
	}
	if more := len(r.Facts) - len(facts); more > 0 {
		p.labeled("", fmt.Sprintf("%d more with -o wide", more))
	}
}

// source is such as "  (etcd, 0.4s old)".
func source(f inspect.Fact) string {
	age := ""
	switch {
	case f.Age == nil:
	case f.Age.Duration < 10*time.Second:
		age = fmt.Sprintf("%.1fs old", max(0, f.Age.Seconds()))
	default:
		age = duration.HumanDuration(f.Age.Duration) + " old"
	}
	if about := strings.Trim(f.Collector+", "+age, ", "); about != "" {
		return "  (" + about + ")"
	}
	return ""
}
