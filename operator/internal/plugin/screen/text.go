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

// goEscape is such as \x1b.
func goEscape(r rune) string { return strings.Trim(strconv.QuoteRuneToASCII(r), "'") }

// clean is the text on one line, with escapes for what is not printable.
func clean(text string) string { return strings.ReplaceAll(escaped(text, goEscape), "\n", `\n`) }

// Cleaned is a writer for messages that may quote the cluster. Only line breaks pass.
func Cleaned(w io.Writer) io.Writer { return cleaned{w} }

type cleaned struct{ to io.Writer }

// Write takes whole characters.
func (c cleaned) Write(p []byte) (int, error) {
	_, err := io.WriteString(c.to, escaped(strings.ReplaceAll(string(p), "\t", "  "), goEscape))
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

func text(format string, args ...any) span { return span{fmt.Sprintf(format, args...), plain} }

func state(word string) span { return span{word, colorOf(word)} }

func (s span) width() int { return utf8.RuneCountInString(clean(s.text)) }

type page struct {
	Style
	strings.Builder
}

func (p *page) line(spans ...span) {
	var line strings.Builder
	for _, s := range spans {
		if p.Color && s.color != plain && s.text != "" {
			line.WriteString("\x1b[" + string(s.color) + "m" + clean(s.text) + "\x1b[0m")
		} else {
			line.WriteString(clean(s.text))
		}
	}
	p.WriteString(strings.TrimRight(line.String(), " ") + "\n")
}

// prose prints a sentence after first. Further lines begin with next.
func (p *page) prose(first span, next string, s span) {
	const narrowest = 30
	room, line := max(p.Width-first.width(), narrowest), span{color: s.color}
	for word := range strings.FieldsSeq(s.text) {
		longer := span{strings.TrimPrefix(line.text+" "+word, " "), s.color}
		if p.Width > 0 && line.text != "" && longer.width() > room {
			p.line(first, line)
			first, longer.text = span{next, first.color}, word
		}
		line = longer
	}
	p.line(first, line)
}

// aligned pads the cells to their columns. A column that has only a heading is left out; an empty cell of another is a dash.
func aligned(rows [][]span) [][]span {
	lines := make([][]span, len(rows))
	for c := range rows[0] {
		width, used := 0, false
		for r, row := range rows {
			width, used = max(width, row[c].width()), used || r > 0 && row[c].text != ""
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

func heading(names ...string) []span {
	var row []span
	for _, name := range names {
		row = append(row, span{name, faint})
	}
	return row
}

func (p *page) age(t *metav1.Time) string {
	if t.IsZero() {
		return ""
	}
	return duration.HumanDuration(max(0, p.Now.Sub(t.Time)))
}

// since is such as " for 40s"; empty when the time is not known.
func (p *page) since(t *metav1.Time) string {
	if t.IsZero() {
		return ""
	}
	return " for " + p.age(t)
}

func (p *page) lacks(lines []string) {
	if len(lines) > 0 {
		p.line()
	}
	for _, l := range lines {
		p.prose(span{"Could not get ", yellow}, "  ", span{text: l})
	}
}

func count(n int, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return fmt.Sprintf("%d %ss", n, thing)
}

// shortened cuts a text to so many characters.
func shortened(s string, most int) string {
	if runes := []rune(s); len(runes) > most {
		return string(runes[:most]) + "..."
	}
	return s
}
