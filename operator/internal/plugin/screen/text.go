// Package screen prints the plugin's reports. Whatever comes from the cluster stays text: it cannot move the cursor, start a line or
// set a color.
package screen

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/duration"
)

// goEscape returns a character as Go escapes it, such as \x1b.
func goEscape(r rune) string { return strings.Trim(strconv.QuoteRuneToASCII(r), "'") }

// escapeLine returns the text on one line, with unprintable characters escaped.
func escapeLine(text string) string {
	return strings.ReplaceAll(escapeUnprintable(text, goEscape), "\n", `\n`)
}

// Cleaned returns a writer for messages that may quote the cluster. It escapes all control characters except line breaks.
func Cleaned(w io.Writer) io.Writer { return escapingWriter{w} }

type escapingWriter struct{ to io.Writer }

// Write escapes p and writes it. p must not end within a character.
func (c escapingWriter) Write(p []byte) (int, error) {
	_, err := io.WriteString(c.to, escapeUnprintable(strings.ReplaceAll(string(p), "\t", "  "), goEscape))
	return len(p), err
}

// Style is how a report is printed.
type Style struct {
	Color, Wide bool
	// Width at which sentences are wrapped; 0 for never. Commands are never wrapped.
	Width int
	// Limit is how many pods of a set are listed; 0 for all.
	Limit int
	Now   time.Time
}

// color is a parameter of ECMA-48's Select Graphic Rendition.
type color string

const (
	plain  color = ""
	bold   color = "1"
	faint  color = "2"
	red    color = "31"
	green  color = "32"
	yellow color = "33"
	cyan   color = "36"
)

func colorOf(word string) color {
	switch word {
	case "Stable", "Available", "approve":
		return green
	case "Denied", "deny", "Invalid", "Unavailable", "NotGuarded":
		return red
	case "Waiting", "defer", "Paused", "Restoring", "Holding", "Suspended":
		return yellow
	}
	return cyan
}

// span is text of one color. All text reaches a page as a span.
type span struct {
	text  string
	color color
}

func plainSpan(format string, args ...any) span { return span{fmt.Sprintf(format, args...), plain} }

// stateSpan returns a state or a verdict in its color.
func stateSpan(word string) span { return span{word, colorOf(word)} }

func (s span) width() int { return utf8.RuneCountInString(escapeLine(s.text)) }

// page collects the text of one report.
type page struct {
	Style
	strings.Builder
}

func (p *page) writeLine(spans ...span) {
	var line strings.Builder
	for _, s := range spans {
		if p.Color && s.color != plain && s.text != "" {
			line.WriteString("\x1b[" + string(s.color) + "m" + escapeLine(s.text) + "\x1b[0m")
		} else {
			line.WriteString(escapeLine(s.text))
		}
	}
	p.WriteString(strings.TrimRight(line.String(), " ") + "\n")
}

// writeWrapped writes a sentence after first, and wraps it at the page's width. Further lines begin with next.
func (p *page) writeWrapped(first span, next string, s span) {
	const narrowest = 30
	room := max(p.Width-first.width(), narrowest)
	line := span{color: s.color}
	for word := range strings.FieldsSeq(s.text) {
		longer := span{strings.TrimPrefix(line.text+" "+word, " "), s.color}
		if p.Width > 0 && line.text != "" && longer.width() > room {
			p.writeLine(first, line)
			first = span{next, first.color}
			longer.text = word
		}
		line = longer
	}
	p.writeLine(first, line)
}

// alignColumns pads the cells to the width of their columns. It omits a column that has only a heading, and shows other empty cells as a dash.
func alignColumns(rows [][]span) [][]span {
	lines := make([][]span, len(rows))
	for c := range rows[0] {
		width, used := 0, false
		for r, row := range rows {
			width = max(width, row[c].width())
			if r > 0 && row[c].text != "" {
				used = true
			}
		}
		if !used {
			continue
		}
		for r, row := range rows {
			cell := row[c]
			if cell.text == "" {
				cell = span{"-", faint}
			}
			lines[r] = append(lines[r], cell, span{text: strings.Repeat(" ", width-cell.width()+2)})
		}
	}
	return lines
}

func headingRow(names ...string) []span {
	var row []span
	for _, name := range names {
		row = append(row, span{name, faint})
	}
	return row
}

func (p *page) formatAge(t *metav1.Time) string {
	if t.IsZero() {
		return ""
	}
	return duration.HumanDuration(max(0, p.Now.Sub(t.Time)))
}

// formatSince returns a text such as " for 40s", or "" if the time is not known.
func (p *page) formatSince(t *metav1.Time) string {
	if t.IsZero() {
		return ""
	}
	return " for " + p.formatAge(t)
}

// writeMissing lists the information that could not be read.
func (p *page) writeMissing(lines []string) {
	if len(lines) > 0 {
		p.writeLine()
	}
	for _, l := range lines {
		p.writeWrapped(span{"Could not get ", yellow}, "  ", span{text: l})
	}
}

// countOf returns a text such as "1 pod" or "2 pods".
func countOf(n int, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return fmt.Sprintf("%d %ss", n, thing)
}

// truncate cuts a text to maxLength characters, and then appends "...".
func truncate(s string, maxLength int) string {
	if runes := []rune(s); len(runes) > maxLength {
		return string(runes[:maxLength]) + "..."
	}
	return s
}
