package screen

import (
	"encoding/json"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf16"

	"sigs.k8s.io/yaml"
)

// JSON returns a report as JSON. encoding/json escapes only the first 32 control characters; this escapes them all.
func JSON(report any) (string, error) {
	text, err := encodeJSON(report)
	return escapeUnprintable(text, func(r rune) string {
		if high, low := utf16.EncodeRune(r); high != unicode.ReplacementChar {
			return fmt.Sprintf(`\u%04x\u%04x`, high, low)
		}
		return fmt.Sprintf(`\u%04x`, r)
	}), err
}

// YAML returns a report as YAML, with the same fields as JSON. It escapes twice: the library refuses some control characters in its input, and
// leaves marks such as U+202E in its output.
func YAML(report any) (string, error) {
	asJSON, err := encodeJSON(report)
	if err != nil {
		return "", err
	}
	escape := func(r rune) string { return fmt.Sprintf(`\U%08x`, r) }
	raw, err := yaml.JSONToYAML([]byte(escapeUnprintable(asJSON, escape)))
	return escapeUnprintable(string(raw), escape), err
}

func encodeJSON(report any) (string, error) {
	var b strings.Builder
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	err := e.Encode(report)
	return b.String(), err
}

// escapeUnprintable replaces each unprintable character, except line breaks.
func escapeUnprintable(text string, escape func(rune) string) string {
	var b strings.Builder
	for _, r := range text { // an invalid byte arrives as U+FFFD
		if r == '\n' || unicode.IsGraphic(r) {
			b.WriteRune(r)
		} else {
			b.WriteString(escape(r))
		}
	}
	return b.String()
}

// Frame returns the escape sequences that redraw a terminal with the text. It cuts off what does not fit, since a screen that scrolls cannot
// be redrawn.
func Frame(text string, height int) string {
	const (
		home       = "\x1b[H"
		noWrap     = "\x1b[?7l"
		wrap       = "\x1b[?7h"
		eraseLine  = "\x1b[2K"
		eraseBelow = "\x1b[J"
	)
	lines := strings.Split(strings.TrimSuffix(text, "\n"), "\n")
	if room := height - 1; room > 0 && len(lines) > room {
		lines = append(lines[:room-1], fmt.Sprintf("... %d more lines than the terminal has", len(lines)-room+1))
	}
	return home + noWrap + eraseLine + strings.Join(lines, "\n"+eraseLine) + "\n" + eraseBelow + wrap
}
